// Detects the format of a file by its first bytes, and by its name if they are ambiguous.

import { TextDecoder } from 'node:util'
import { markedEncoding } from '../../base/node/text-encoding.js'
import { asJson } from '../chat/values.js'
import type { DataFile, FileFormat } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import { documentFormat, drawingOf } from '../documents/detect.js'
import { type Refusal, refusalOf, unknownBinary } from './binary-formats.js'
import { compressionOf, decompressedName, openBytes } from './bytes.js'
import { messengerOf } from './messengers.js'
import { isUnclosed } from './nesting.js'
import { isTokenFileName } from './token-files.js'

/** The further kinds of files to recognise, which only a local dataset can have. */
export interface Known {
  readonly documents?: boolean
  readonly drawings?: boolean
  /** Files of token ids, which only a streamed dataset can have. */
  readonly ids?: boolean
}

/** Enough to tell formats apart. */
const headBytes = 2 ** 16

/**
 * @param column the column with the text, which identifies a table whose file name does not
 * @throws UserError if the file is not text; the remedy says how to get text out of it
 */
export async function formatOf(file: DataFile, column: string, known?: Known): Promise<FileFormat> {
  const found = file.form ?? (await detectFormat(file, column, known))
  if ('remedy' in found) throw dataError(`${file.name} is ${found.what}, not text`, found.remedy)
  return found
}

/** The format of a file, or why it cannot be read as text. */
export async function detectFormat(
  file: DataFile,
  column: string,
  known: Known = {},
): Promise<FileFormat | Refusal> {
  if (known.ids && file.index !== undefined) return { kind: 'ids' }
  const start = await file.read(0, Math.min(file.bytes, headBytes))
  const magic = Buffer.from(start.subarray(0, 8)).toString('latin1')
  if (magic.startsWith('PAR1') || /\.parquet$/i.test(file.name)) return { kind: 'parquet' }
  if (magic.startsWith('ARROW1') || (magic.startsWith('\xff\xff\xff\xff') && /\.arrow$/i.test(file.name)))
    return { kind: 'arrow' }
  const head = compressionOf(start) === null ? start : await unpackedHead(file)
  const [name, raw] = [decompressedName(file.name), Buffer.from(head).toString('latin1')]
  const other =
    (known.documents && documentFormat(name, raw)) ||
    (known.drawings && drawingOf(name, raw)) ||
    refusalOf(head)
  const isRaw =
    other === null
      ? head.includes(0) && markedEncoding(head) === null
      : 'what' in other && other.what === unknownBinary
  if (known.ids && isTokenFileName(file.name) && isRaw) return { kind: 'ids' }
  if (other !== null) return other
  const text = textOf(head)
  const messenger = messengerOf(text)
  return { ...(await formOfText(file.name, text, column)), ...(messenger && { messenger }) }
}

async function unpackedHead(file: DataFile): Promise<Uint8Array> {
  for await (const piece of openBytes(file)) if (piece.length > 0) return piece.subarray(0, headBytes)
  return new Uint8Array(0)
}

/** The characters that matter here are the same in all encodings without a mark. */
const textOf = (head: Uint8Array): string => new TextDecoder(markedEncoding(head) ?? 'UTF-8').decode(head)

async function formOfText(path: string, text: string, column: string): Promise<FileFormat> {
  const name = decompressedName(path)
  if (/\.(csv|tsv|tab)$/i.test(name)) return (await import('./table-dialect.js')).detectDialect(text)
  if (/\.json$/i.test(name)) return jsonForm(text, true)
  if (/\.(jsonl|ndjson)$/i.test(name)) return jsonForm(text, false)
  if (isHtml(name, text)) return { kind: 'html' }
  // Names that other programs give to exported data of any format.
  const isNamedText = /\.(txt|text|data|dat)$/i.test(name) || !/\.[a-z]\w*$/i.test(name)
  if (isNamedText && /^\s*\{\s*"/.test(text) && hasRecords(text)) return jsonForm(text, false)
  if (isNamedText && /^\s*\[\s*\{\s*"/.test(text)) return { kind: 'json-list' }
  const table = isNamedText ? (await import('./table-dialect.js')).tableIn(text, column) : null
  return table ?? { kind: 'text' }
}

const isHtml = (name: string, text: string): boolean =>
  /^\s*(<\?xml[^>]*>\s*)?(<!--[\s\S]*?-->\s*)*<(!doctype\s+html|html|head|body)\b/i.test(text) ||
  (/\.x?html?$/i.test(name) && /<[a-z][^<>]*>/i.test(text))

/**
 * @param isOneDocument whether a list may be the whole file; otherwise a line may also be a list, which is
 * not a valid record
 */
function jsonForm(text: string, isOneDocument: boolean): FileFormat {
  const [line] = text.trimStart().split(/\r\n?|\n/, 1)
  const isList = line.startsWith('[')
  if (isList && (isOneDocument || isUnclosed(line) || text.trim() === line.trim()))
    return { kind: 'json-list' }
  // A first line longer than the sample counts as a line. So does invalid JSON, so that the error can give
  // the line number.
  const isCut = line.length === text.trimStart().length && text.length >= headBytes / 2
  return { kind: !isCut && /^[{[]/.test(line) && isUnclosed(line) ? 'json-values' : 'json-lines' }
}

/** Whether the first line is JSON, or opens a JSON value. Source code or a letter may also begin with a brace. */
function hasRecords(text: string): boolean {
  const [first] = text.trimStart().split(/\r\n?|\n/, 1)
  return isUnclosed(first) || Boolean(asJson(first))
}

/** Whether it can be read starting at any line. */
export const isLineBased = ({ kind }: FileFormat): boolean => kind === 'text' || kind === 'json-lines'
