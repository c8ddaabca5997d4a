// Reads corpora by the legacy rules, so that runs started with them keep the same tokens.
import { stat } from 'node:fs/promises'
import { filesBelow, isPattern, placesOf } from './corpus-files.js'
import { dataError } from './data-error.js'
import { type DataFile, type FileFormat, localFile } from './data-file.js'
import { type ByteStream, continued, decompressedName, isCompressed, openBytes } from './formats/bytes.js'
import { type DocumentStream, type Rows, wholeDocument } from './formats/document.js'
import type { Reading } from './formats/documents.js'
import { strictUtf8 } from './formats/encoding.js'
import { textsOfLines } from './formats/json-lines.js'
import { textsOfList } from './formats/json-list.js'
import { Records } from './formats/records.js'
import { type ReaderVersion, readerOf } from './reader-versions.js'
import { overrideTokenizer, type Tokenizer } from './tokenizer.js'

/** All files except hidden and binary ones; all of them are for training. */
export async function legacyFiles(corpus: string): Promise<readonly DataFile[]> {
  const isFolder = !isPattern(corpus) && (await stat(corpus)).isDirectory()
  const paths = isFolder ? (await filesBelow(corpus)).files : placesOf(corpus)
  const files = await Promise.all(paths.map(localFile))
  if (!isFolder) return files
  const isText = await Promise.all(
    files.map(async (file) => isCompressed(file.name) || !(await isBinary(file))),
  )
  return files.filter((_, i) => isText[i])
}

const isBinary = async ({ name, bytes, read }: DataFile): Promise<boolean> =>
  !/\.parquet$/i.test(name) && (await read(0, Math.min(bytes, 8_000))).includes(0)

/** Encodes each piece of a long text as if it were a separate text. */
export const legacyTokenizer = (tokenizer: Tokenizer): Tokenizer =>
  overrideTokenizer(tokenizer, { encode: (text) => tokenizer.encode(text) })

/** Before version 3 of the rules, no text began with BOS. */
export const withoutBos = (tokenizer: Tokenizer): Tokenizer =>
  tokenizer.startOfText === undefined ? tokenizer : overrideTokenizer(tokenizer, { startOfText: undefined })

/** Goes by file names alone, and keeps plain text byte for byte, including carriage returns. */
export async function* legacyDocuments(file: DataFile, reading: Reading): DocumentStream {
  const texts = await rowsOf(file, reading)
  if (texts === null) yield* textOfFile(file)
  else
    for await (const text of texts) {
      if (typeof text !== 'string') throw notBefore(file)
      if (text.trim() !== '') yield wholeDocument(text)
    }
}

const notBefore = ({ name }: DataFile): Error =>
  dataError(
    `${name} contains conversations, but this run reads text by older rules, which do not support them`,
    'start a new run on it; with --from it begins with what this one has learned',
  )

/** Null for plain text. */
async function rowsOf(file: DataFile, { column, part }: Reading): Promise<Rows | null> {
  const { form } = await withLegacyForm(file)
  const records = new Records(column, { rules: 1 })
  switch (form.kind) {
    case 'parquet':
      return (await import('./formats/parquet.js')).textsOfParquet(file, records, part)
    case 'json-list':
      return textsOfList(file, openBytes(file), records, part)
    case 'json-lines':
      return textsOfLines(file, openBytes(file), records)
    default:
      return null
  }
}

/** Adds the format that the file's name implies. */
export async function withLegacyForm(file: DataFile): Promise<DataFile & { readonly form: FileFormat }> {
  const { form } = file
  if (form !== undefined) return { ...file, form }
  if (/\.parquet$/i.test(file.name)) return { ...file, form: { kind: 'parquet' } }
  const name = decompressedName(file.name)
  if (/\.json$/i.test(name) && (await isList(file))) return { ...file, form: { kind: 'json-list' } }
  return { ...file, form: { kind: /\.(json|jsonl|ndjson)$/i.test(name) ? 'json-lines' : 'text' } }
}

async function isList(file: DataFile): Promise<boolean> {
  for await (const bytes of openBytes(file)) {
    const text = Buffer.from(bytes).toString().trimStart()
    if (text !== '') return text.startsWith('[')
  }
  return false
}

async function* textOfFile({ name, ...file }: DataFile): DocumentStream {
  let starts = true
  for await (const bytes of strictUtf8(name, withoutMark(openBytes({ name, ...file })), 0)) {
    yield { starts, bytes }
    starts = false
  }
}

async function* withoutMark(bytes: ByteStream): ByteStream {
  const first = await bytes.next()
  if (first.done === true) return
  const isMarked = [0xef, 0xbb, 0xbf].every((byte, i) => first.value[i] === byte)
  yield* continued(isMarked ? first.value.subarray(3) : first.value, bytes)
}

/** The tokenizer as this version of the reader applies it to the parts of a conversation. */
export const asReadBy = (rules: ReaderVersion, tokenizer: Tokenizer): Tokenizer =>
  readerOf(rules).followsPrompts ? tokenizer : overrideTokenizer(tokenizer, { encodesPartsAlone: true })
