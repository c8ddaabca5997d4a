// The formatting in a Word document that changes what its text means, and the styles that it can come from.
import type { Archive } from './archive.js'
import { type Script, scriptAt, scriptOf } from './notation.js'
import { integerIn } from './numerals.js'
import { type Attributes, walk } from './xml.js'

export interface Format {
  /** The style that the other properties override. */
  style?: string
  script?: Script
  font?: string
  /** The id of a paragraph's list, and its level there from 0. */
  list?: string
  level?: number
}

/** Formatting from before a tracked change. */
export const earlierFormats = ['rPrChange', 'pPrChange']

/** Adds to a format what an element says, if it is one of its properties. */
export function readProperty(format: Format, name: string, { val, ascii, asciiTheme }: Attributes): void {
  if (name === 'pStyle' || name === 'rStyle' || name === 'basedOn') format.style = val
  else if (name === 'vertAlign') format.script = scriptOf(val)
  else if (name === 'position' && scriptAt(Number(val)) !== '') format.script ??= scriptAt(Number(val))
  else if (name === 'rFonts' && (asciiTheme ?? ascii)) format.font = asciiTheme ?? ascii
  else if (name === 'numId') format.list = val
  else if (name === 'ilvl') format.level = integerIn(val)
}

/** Limits the depth of style inheritance, which also ends cycles. */
const maxAncestors = 20

/** @returns a function that completes a format by its style */
export async function stylesOf(archive: Archive, part?: string): Promise<(format: Format) => Format> {
  const styles = new Map<string | undefined, Format>()
  let current: Format = {}
  await walk(archive, part, {
    skip: earlierFormats,
    open(name, attributes) {
      if (name !== 'style') return readProperty(current, name, attributes)
      current = {}
      styles.set(attributes.styleId ?? '', current)
    },
  })
  const inherited = (format: Format, depth: number): Format => {
    const style = styles.get(format.style)
    return style === undefined || depth === maxAncestors
      ? format
      : { ...inherited(style, depth + 1), ...format }
  }
  return (format) => inherited(format, 0)
}
