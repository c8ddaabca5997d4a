// Formats numbers, times and texts for people, in the same way everywhere.
import { stripVTControlCharacters } from 'node:util'
import stringWidth from 'string-width'

export * from './numbers.js'

/** Removes control characters and line breaks. Names and reasons come from other machines and may contain anything. */
export const clean = (text: string): string =>
  // biome-ignore lint/suspicious/noControlCharactersInRegex: removing them is the purpose
  stripVTControlCharacters(text).replace(/[\u0000-\u001f\u007f-\u009f]+/g, ' ')

/** Removes control characters, but keeps line breaks. */
export const cleanLines = (text: string): string => text.split(/\r?\n/).map(clean).join('\n')

/** JSON on one line. `JSON.stringify` leaves the control characters from U+007F on, which some terminals obey. */
export const safeJson = (value: unknown): string => withoutControls(JSON.stringify(value))

export const withoutControls = (json: string): string =>
  json.replace(/[\u007f-\u009f]/g, (control) => `\\u00${control.charCodeAt(0).toString(16)}`)

/** The width of a text on a terminal, in columns, without colour codes. */
export const width = (text: string): number => stringWidth(text)

/** Cuts plain text to `columns`, with an ellipsis if anything is missing. */
export function cut(text: string, columns: number): string {
  if (width(text) <= columns) return text
  if (columns < 1) return ''
  const kept = [...text].slice(0, columns - 1)
  while (width(kept.join('')) >= columns) kept.pop()
  return `${kept.join('')}…`
}

/** Breaks a line at spaces, and inside a word only if that is longer than a line. */
export const wrap = (line: string, columns: number): string[] =>
  line.match(new RegExp(`\\S.{0,${columns - 1}}(?=\\s|$)|\\S{1,${columns}}`, 'gu')) ?? []
