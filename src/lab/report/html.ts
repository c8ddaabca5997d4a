// The pieces of HTML that the parts of a report share.
import type { tableColumns } from '../experiments/table.js'

/** Lets an element that may be wider than the screen scroll by itself, also by keyboard. */
export const scrolled = (label: string): string =>
  ` class="wide" tabindex="0" role="region" aria-label="${escaped(label)}"`

export function tableOf(label: string, columns: ReturnType<typeof tableColumns>): string {
  const cell = (tag: 'th' | 'td', isWords: boolean, text: string) =>
    `<${tag}${isWords ? ' class="words"' : ''}>${escaped(text)}</${tag}>`
  const head = columns.map(({ title, isWords }) => cell('th', isWords, title))
  const body = columns[0].cells.map((_, at) =>
    columns.map(({ cells, isWords }) => cell('td', isWords, cells[at])),
  )
  const lines = body.map((cells) => `<tr>${cells.join('')}</tr>`)
  const table = `<table><thead><tr>${head.join('')}</tr></thead><tbody>${lines.join('')}</tbody></table>`
  return `<div${scrolled(label)}>${table}</div>`
}

const entities: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' }

/** Escapes HTML, because names come from files written by others. */
export const escaped = (text: string): string => text.replace(/[&<>"]/g, (character) => entities[character])
