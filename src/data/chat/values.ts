// Interprets the values in a record alike, whether its format has types or only text.
import { isObject, mapValues } from '../../base/records.js'
import type { Fields } from './conversation.js'

/** Whether there is nothing in it. Tables fill the fields that a row lacks with such values. */
export const isEmpty = (value: unknown): boolean =>
  value === undefined ||
  value === null ||
  Number.isNaN(value) ||
  (typeof value === 'string' && /^\s*(\[\s*\]\s*)?$/.test(value)) ||
  (typeof value === 'object' && Object.keys(value).length === 0)

export const fieldsOf = (value: unknown): Fields => (isObject(value) ? value : {})

/** Parses a boolean such as `yes`, `false` or 1; undefined for any other value. */
export function flagOf(value: unknown): boolean | undefined {
  const text = typeof value === 'object' ? '' : String(value).trim()
  const number = /^[\d.,+-]/.test(text) ? Number(text.replace(',', '.')) : Number.NaN
  // Spreadsheets write these words in their own language.
  if (number === 1 || /^(true|yes|wahr|vrai|verdadero|vero)$/i.test(text)) return true
  return number === 0 || /^(false|no|falsch|faux|falso)$/i.test(text) ? false : undefined
}

/** Tables contain lists and records as text: JSON, or as Python prints them. Other values stay as they are. */
export function unpacked(value: unknown): unknown {
  if (typeof value !== 'string' || !/^\s*[[{]/.test(value)) return value
  return asJson(value) ?? asJson(value.replace(pythonParts, jsonOfPython)) ?? value
}

export function asJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

/** An unclosed string matches too, so that no text is searched twice. NumPy puts no commas between elements. */
const pythonParts =
  /'[^'\\]*(?:\\.[^'\\]*)*'?|"[^"\\]*(?:\\.[^"\\]*)*"?|\b(?:True|False|None)\b|\}(?=\s+\{)/gs
const jsonWords: Readonly<Record<string, string>> = { True: 'true', False: 'false', None: 'null', '}': '},' }
const escaped: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' }

function jsonOfPython(part: string): string {
  if (!/^['"]/.test(part)) return jsonWords[part]
  const text = part
    .slice(1, -1)
    .replace(/\\(?:(x[\da-f]{2}|u[\da-f]{4}|U00(?:0[\da-f]|10)[\da-f]{4})|(.))/gs, (_, code, letter) =>
      code === undefined
        ? (escaped[letter] ?? letter)
        : String.fromCodePoint(Number.parseInt(code.slice(1), 16)),
    )
  return JSON.stringify(text)
}

/** Some libraries store a list of records as a record of lists. */
export function rowsOf(value: unknown): unknown {
  if (!isObject(value)) return value
  const columns = Object.entries(value)
  const [[, first] = ['', null]] = columns
  if (
    !Array.isArray(first) ||
    !columns.every(([, list]) => Array.isArray(list) && list.length === first.length)
  )
    return value
  return first.map((_, i) =>
    Object.fromEntries(columns.map(([name, list]) => [name, (list as unknown[])[i]])),
  )
}

/**
 * A row of Parquet or Arrow as it would be in JSON. There, all records in a column have the same fields, and
 * null stands for those that one lacks.
 */
export const plainRow = (row: Fields): Fields => mapValues(row, plain)

function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value)
  if (value instanceof Date) return value.toJSON()
  if (value instanceof Uint8Array) return `${value.length} bytes`
  if (Array.isArray(value) || ArrayBuffer.isView(value)) return Array.from(value as unknown[], plain)
  if (!isObject(value)) return value
  return plainRow(Object.fromEntries(Object.entries(value).filter(([, inner]) => inner != null)))
}

/** Fields that say where a record comes from, which nobody expects a model to learn. */
export const isBookkeeping = (name: string): boolean =>
  /^(|(.*[_ ])?(id|uuid)|idx|index|__index_level_\d+__|unnamed: 0|timestamp|(created|updated)_at)$/i.test(
    name.trim(),
  )

/** A name from the data, short enough for a message. */
export const quoted = (name: string): string => `\`${name.length > 40 ? `${name.slice(0, 40)}...` : name}\``
