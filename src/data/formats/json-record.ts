// Extracts the texts of one JSON record: a line, an element of a list, or an object that spans several lines.
import { isUtf8 } from 'node:buffer'
import { isObject, mapValues } from '../../base/records.js'
import { type Fields, UnusableConversation } from '../chat/conversation.js'
import { hasUsualRoles, listIn } from '../chat/messages.js'
import type { DataFile } from '../corpus/data-file.js'
import { dataError, notTextError } from '../data-error.js'
import { fieldOf, listOf, usualColumn } from './columns.js'
import type { Row } from './document.js'
import { filledIn, type Records } from './records.js'

/** Longer than any document: a larger record means that the file is something else. */
const maxRecordBytes = 64 * 2 ** 20
const utf8 = new TextDecoder()

/** The position of a record, for error messages. */
export interface RecordLocation {
  readonly file: DataFile
  readonly of: 'line' | 'element' | 'record' | 'row'
  /** Counted from 1. */
  readonly number: number
}

export const nameOf = ({ file: { name, from = 0 }, of, number }: RecordLocation): string =>
  from === 0 ? `${of} ${number} of ${name}` : `${of} ${number} after byte ${from} of ${name}`

const areTexts = (values: readonly unknown[]): values is readonly string[] =>
  values.every((value) => typeof value === 'string')

/**
 * Usually one text; many if the record is a whole table, as pandas saves it.
 *
 * @throws UserError if it is neither an object with a text nor a conversation
 */
export function textsOfRecord(place: RecordLocation, record: Uint8Array, records: Records): readonly Row[] {
  if (!isUtf8(record)) throw notTextError(place.file.name, `invalid byte in ${nameOf(place)}`)
  const json = utf8.decode(record)
  if (place.of === 'line' && json.trim() === '') return []
  const parsed = parse(place, records.prepareJson(json))
  // A record may be just a string, or just the messages.
  if (typeof parsed === 'string') return [parsed]
  const isOfMessages = Array.isArray(parsed) && records.column === usualColumn
  const value = isOfMessages && listIn(parsed) !== null ? { messages: parsed } : parsed
  const fillsFile =
    place.of !== 'element' && 2 * record.length > place.file.bytes && /\.json\b/i.test(place.file.name)
  const texts = isObject(value)
    ? ((fillsFile ? computedRows(value, records) : null) ?? contentOf(value, records))
    : null
  if (texts === null) throw withoutText(place, isObject(value) ? value : {}, records)
  return texts
}

/** Applies a path or template to each row of an object of columns, which would otherwise count as a single row. */
function computedRows(fields: Fields, records: Records): readonly Row[] | null {
  if (!records.isComputed(Object.keys(fields)) || !isOfColumns(fields)) return null
  const rows = rowsOf(fields).map((row) => records.conversationIn(row) ?? '')
  return rows.some((row) => row !== '' && !(row instanceof UnusableConversation)) ? rows : null
}

function contentOf(fields: Fields, records: Records): readonly Row[] | null {
  return (
    (records.allowsText(Object.keys(fields)) ? textsOf(fields, records) : null) ??
    conversationsOf(fields, records)
  )
}

function textsOf(fields: Fields, records: Records): readonly Row[] | null {
  const { column } = records
  const found = fieldOf(fields, column)
  if (typeof found === 'string') return [records.textRow(found, column, fields)]
  if (found === null) return ['']
  if (found === undefined) return textsOfTable(fields, records)
  if (Array.isArray(found) && areTexts(found) && !isOfColumns(fields))
    return [records.textRow(found.join('\n'), column, fields)]
  if (typeof found !== 'object' || !isOfColumns(fields)) return null
  // pandas' to_json() writes each column as an object of its rows.
  const texts = Array.isArray(found) ? found : Object.values(found).map((row) => row ?? '')
  if (!areTexts(texts)) return null
  records.beside(column, Object.keys(fields), texts.length, firstRowOf(fields))
  return texts
}

/** The conversation in a record, or all conversations if the record is a table. */
function conversationsOf(fields: Fields, records: Records): readonly Row[] | null {
  const found = records.conversationIn(fields)
  if (found !== null && !(found instanceof UnusableConversation)) return [found]
  const all = (tableIn(fields) ?? []).map((row) => records.conversationIn(row))
  return all.length > 0 && all.every((one) => one !== null) ? all : found && [found]
}

function tableIn(fields: Fields): readonly Fields[] | undefined {
  const { columns, data } = fields
  if (Array.isArray(columns) && areTexts(columns) && Array.isArray(data))
    return data.map((row) => Object.fromEntries(columns.map((name, i) => [name, row?.[i]])))
  const values = Object.values(fields)
  if (values.length === 1 && areRecords(values[0])) return values[0]
  // pandas may also write an object of rows.
  if (values.every(isObject) && Object.keys(fields).every((key) => /^\d+$/.test(key))) return values
  return isOfColumns(fields) ? rowsOf(fields) : values.find(areRecords)
}

const areRecords = (value: unknown): value is readonly Fields[] =>
  Array.isArray(value) && value.every(isObject)

const firstRowOf = (fields: Fields): Fields => mapValues(fields, (all) => Object.values(all as object)[0])

/** Turns columns into rows. */
function rowsOf(fields: Fields): readonly Fields[] {
  const columns = Object.entries(fields).map(
    ([name, values]) => [name, Object.values(values as object)] as const,
  )
  return (columns[0]?.[1] ?? []).map((_, i) =>
    Object.fromEntries(columns.map(([name, values]) => [name, values[i]])),
  )
}

/** Whether all its values are columns of equal length. */
function isOfColumns(fields: Fields): boolean {
  const lengths = Object.values(fields).map((value) =>
    typeof value === 'object' && value !== null ? Object.keys(value).length : -1,
  )
  return lengths.every((length) => length >= 0 && length === lengths[0])
}

/**
 * Finds the texts of a table whose rows are nested more deeply, with column names stored separately or in
 * each row.
 */
function textsOfTable(fields: Fields, records: Records): readonly string[] | null {
  const { columns, data, ...others } = fields
  const { column } = records
  if (Array.isArray(columns) && areTexts(columns) && Array.isArray(data)) {
    const place = records.textColumn(columns)
    const cells = place === undefined ? [1] : data.flatMap((row) => row?.[place] ?? '')
    if (!areTexts(cells)) return null
    records.beside(column, columns, data.length)
    return cells
  }
  const hasText = (row: unknown) => isObject(row) && fieldOf(row, column) !== undefined
  const all = Object.values(others).filter((value) => Array.isArray(value) && value.some(hasText))
  const rows = Array.isArray(data) ? data : all.length === 1 ? (all[0] as unknown[]) : Object.values(others)
  if (!rows.every(isObject) || !rows.some(hasText) || !records.allowsText(Object.keys(rows[0]))) return null
  // A conversation may have `text` in its messages or beside them. Only the log of a messenger is a table.
  const isLog = rows === fields.messages && !hasUsualRoles(rows)
  if (!isLog && records.conversationIn(fields) !== null) return null
  const texts = rows.map((row) => unformatted(fieldOf(row, column) ?? ''))
  if (!areTexts(texts)) return null
  for (const row of rows) records.beside(column, filledIn(row), 1, row)
  return texts
}

/** Joins the parts into which Telegram splits a text with links or bold words. */
function unformatted(text: unknown): unknown {
  const parts = Array.isArray(text) ? text.map((part) => (isObject(part) ? part.text : part)) : null
  return parts !== null && areTexts(parts) ? parts.join('') : text
}

function withoutText(place: RecordLocation, fields: Fields, records: Records): Error {
  const { column } = records
  const message = `${nameOf(place)} has no \`${column}\` string`
  const asOne = `write each ${place.of} as a single text: {"${column}": "..."}`
  const texts = Object.entries(fields).filter(
    (field): field is [string, string] => typeof field[1] === 'string',
  )
  const names = texts.sort(([, a], [, b]) => b.length - a.length).map(([name]) => name)
  const [row = fields] = texts.length === 0 ? (tableIn(fields) ?? []) : []
  const others = Object.keys(row).filter((name) => name !== column)
  return records.missing(
    nameOf(place),
    Object.keys(row),
    {
      message: others.length > 1 ? `${message}; it has ${listOf(others)}` : message,
      remedy:
        names.length > 0
          ? `say which field has the text, with --column or run.data.column: ${names.slice(0, 8).join(', ')}`
          : asOne,
    },
    row,
  )
}

function parse(place: RecordLocation, json: string): unknown {
  try {
    return JSON.parse(json)
  } catch (cause) {
    const mended = withoutNaN(json)
    if (mended !== json) return parse(place, mended)
    throw dataError(
      `${nameOf(place)} is not JSON: ${(cause as Error).message}`,
      'write each document as {"text": "..."}, one per line or all in one list; if the file is plain text, rename it to .txt',
      cause,
    )
  }
}

/** Replaces NaN and Infinity, which Python writes but JSON does not allow, with null. */
const withoutNaN = (json: string): string =>
  json.replace(/"(?:[^"\\]|\\.)*"|-?\b(?:NaN|Infinity)\b/g, (one) => (one.startsWith('"') ? one : 'null'))

/** @throws UserError if a record is longer than a document may be */
export function checkLength(place: RecordLocation, bytes: number): void {
  if (bytes <= maxRecordBytes) return
  throw dataError(
    `${nameOf(place)} is longer than ${maxRecordBytes / 2 ** 20} MiB`,
    `put each document on its own line, as pandas does with to_json(PATH, orient="records", lines=True); if the file is plain text, rename it to .txt`,
  )
}
