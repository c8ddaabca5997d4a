// A panel of the page, with its title.
import type { ComponentChildren } from 'preact'

interface PartOptions {
  readonly title: string
  readonly children: ComponentChildren
}

export const Part = ({ title, children }: PartOptions) => (
  <section aria-label={title}>
    <h2>{title}</h2>
    {children}
  </section>
)
