// Reads the documents of a file in any supported format.
import type { ColumnPair } from '../../protocol/ports/corpus-summary.js'
import type { LearnedLayout } from '../../protocol/swarmfile/data-layout.js'
import { UnusableConversation } from '../chat/conversation.js'
import type { ChatRendering } from '../chat/documents.js'
import { conversationsOfChat } from '../chat/whatsapp.js'
import type { DataFile, FileFormat } from '../corpus/data-file.js'
import { CorpusStats } from '../corpus/stats.js'
import { dataError, isDamage, MissingColumn, noTextIn, skippedFor } from '../data-error.js'
import { textsOfDocument } from '../documents/read.js'
import { mentionsEndToken } from '../tokenizers/special-tokens.js'
import { type ByteStream, openBytes } from './bytes.js'
import { formatOf } from './detect-format.js'
import { type DocumentPart, type DocumentStream, type Row, type Rows, wholeDocument } from './document.js'
import { utf8Of } from './encoding.js'
import type { FilePart } from './file-part.js'
import { textsOfLines } from './json-lines.js'
import { textsOfJson } from './json-list.js'
import { withTreesJoined } from './message-trees.js'
import { messengerError, messengerWarning } from './messengers.js'
import { streamWithoutNoise, withoutEmbedded, withoutNoise } from './noise.js'
import { Records } from './records.js'
import type { Templates } from './selectors.js'

export interface Reading
  extends Partial<ChatRendering>,
    Pick<LearnedLayout, 'speaker' | 'noise' | 'classes'> {
  /** The column with the text, for tables, JSON, Parquet and Arrow. */
  readonly column: string
  /** The columns of prompts and answers, which are read instead. */
  readonly pair?: ColumnPair
  /** The part to read, if the file is Parquet. */
  readonly part?: FilePart
}

type CountedReading = Reading & Pick<ChatRendering, 'found'>

/** The name of each format. */
const names: Readonly<Record<FileFormat['kind'], string>> = {
  text: 'plain text',
  html: 'HTML',
  'json-lines': 'JSON Lines',
  'json-list': 'JSON',
  'json-values': 'JSON',
  table: 'CSV',
  parquet: 'Parquet',
  arrow: 'Arrow',
  ids: 'token ids',
  pdf: 'PDF',
  docx: 'Word',
  xlsx: 'Excel',
  epub: 'EPUB',
  rtf: 'RTF',
  mail: 'mail',
  mbox: 'mail',
  zip: 'ZIP',
}

/** @throws UserError that names the file and what is wrong with it */
export async function* documentsOf(file: DataFile, reading: Reading): DocumentStream {
  const since = () => file.since?.() ?? 'same'
  let hasBegun = false
  try {
    for await (const part of readFrom(file, reading)) {
      hasBegun = true
      yield part
    }
  } catch (error) {
    // A file that is still being written may end in the middle of a line or character.
    if (since() !== 'same') throw unfinished(file)
    if (hasBegun || !file.isOptional || !isDamage(error)) throw error
    reading.found?.skip(skippedFor(error, file.name, file.bytes))
  }
  if (since() === 'changed') throw unfinished(file)
  if (since() === 'grown') reading.found?.grown.push(file.name)
}

const unfinished = ({ name }: DataFile): Error =>
  dataError(`${name} changed while it was being read`, 'wait until it is complete, or name a copy of it')

async function* readFrom(file: DataFile, given: Reading): DocumentStream {
  const reading = { ...given, found: given.found ?? new CorpusStats() }
  const { column, found } = reading
  const form = await formatOf(file, column)
  const { messenger } = form
  found.readsAs(file.name, {
    form: form.kind === 'table' && form.separator === '\t' ? 'TSV' : names[form.kind],
  })
  const speaker = form.kind === 'text' && messenger?.speakers !== undefined ? reading.speaker : undefined
  if (speaker !== undefined) found.readsAs(file.name, { form: 'WhatsApp' })
  else if (messenger !== undefined) found.warn(messengerWarning(messenger))
  const bytes = () => bytesOf(file, found)
  if (form.kind === 'text' && speaker === undefined)
    return yield* textOf(dropsNoise(reading) ? streamWithoutNoise(bytes(), found) : bytes(), found)
  try {
    for await (const row of withTreesJoined(textsOf(file, form, bytes, reading), found))
      yield* await documentsIn(dropsNoise(reading) ? cleaned(row, found) : row, file, reading)
  } catch (error) {
    if (messenger === undefined || column === messenger.column || !(error instanceof MissingColumn))
      throw error
    throw messengerError(file.name, messenger, error)
  }
}

function bytesOf(file: DataFile, found: CorpusStats): ByteStream {
  const onEncoding = (encoding: string) => found.readsAs(file.name, { encoding })
  // Another section of the file may have shown its encoding already.
  onEncoding(found.files.get(file.name)?.encoding ?? 'UTF-8')
  return utf8Of({ name: file.name, bytes: openBytes(file), onEncoding })
}

/** The rows of a file before a template is applied, as `records` reads them. Plain text has none. @throws UserError */
export async function* rowsIn(file: DataFile, reading: Reading, records: Records): Rows {
  const { found = new CorpusStats(), column, speaker } = reading
  const form = await formatOf(file, column)
  if (form.kind === 'text' && speaker === undefined) return
  const rows = textsOf(file, form, () => bytesOf(file, found), { ...reading, found }, records)
  for await (const row of withTreesJoined(rows, found)) yield dropsNoise(reading) ? cleaned(row, found) : row
  if (file.since?.() === 'changed') throw unfinished(file)
}

export const dropsNoise = ({ noise }: Pick<Reading, 'noise'>): boolean => noise !== 'keep'

function cleaned(row: Row, found: CorpusStats): Row {
  if (typeof row === 'string') return withoutNoise(row.replace(/\r\n?/g, '\n'), found)
  return row instanceof UnusableConversation ? row : withoutEmbedded(row, found)
}

/** Loaded only when needed, because of its package, and kept, because importing it for each row is slow. */
let chat: typeof import('../chat/documents.js') | undefined

/** Converts a row to documents. A blank text or a skipped conversation gives none. */
async function documentsIn(row: Row, file: DataFile, reading: CountedReading): Promise<DocumentPart[]> {
  const { found, tokenizer } = reading
  if (typeof row === 'string') {
    const hasText = row.trim() !== ''
    found.row(hasText)
    if (!hasText) return []
    const quotesEnd = tokenizer && mentionsEndToken(tokenizer, row)
    return [{ ...wholeDocument(row.replace(/\r\n?/g, '\n')), ...(quotesEnd && { quotesEnd }) }]
  }
  if (row instanceof UnusableConversation) {
    found.leaveOut(row)
    return []
  }
  found.readsAs(file.name, { column: row.column })
  chat ??= await import('../chat/documents.js')
  const documents = chat.documentsOfChat(row, reading)
  if (documents.length > 0) found.row(true)
  return documents
}

async function* textOf(bytes: ByteStream, found: CorpusStats): DocumentStream {
  let starts = true
  for await (const piece of bytes) {
    if (piece.length === 0) continue
    if (starts) found.row(true)
    yield { starts, bytes: piece }
    starts = false
  }
}

async function* textsOf(
  file: DataFile,
  form: FileFormat,
  bytes: () => ByteStream,
  { column, pair, speaker, classes, part, found }: CountedReading,
  given?: Records,
): Rows {
  const onColumn = (name: string) => found.readsAs(file.name, { column: name })
  const templates = await templatesAmong([column, ...Object.values(pair ?? {})])
  const records = given ?? new Records(column, { pair, templates, classes, found, onColumn })
  switch (form.kind) {
    case 'text':
      return yield* conversationsOfChat(file.name, bytes(), speaker!, found)
    case 'ids':
      throw dataError(`${file.name} holds token ids, not text`, 'choose a dataset with text')
    case 'json-lines':
      onColumn(column)
      return yield* textsOfLines(file, bytes(), records)
    case 'json-list':
    case 'json-values':
      onColumn(column)
      return yield* textsOfJson(form.kind === 'json-list' ? 'element' : 'record', file, bytes(), records)
    // Loaded only when needed, because of their packages.
    case 'html':
      yield await (await import('./html.js')).textOfHtml(bytes(), { path: file.name })
      return
    case 'table':
      return yield* (await import('./table.js')).textsOfTable(file, bytes(), form, records)
    case 'parquet':
      return yield* (await import('./parquet.js')).textsOfParquet(file, records, part)
    case 'arrow':
      return yield* (await import('./arrow.js')).textsOfArrow(file, records)
    default:
      return yield* textsOfDocument(file, form.kind, records, found)
  }
}

/** Parses the options that are templates. @throws UserError if one is invalid */
export async function templatesAmong(options: readonly string[]): Promise<Templates> {
  const sources = options.filter((option) => /\{[{%]/.test(option))
  if (sources.length === 0) return new Map()
  // Loaded only when needed, because of its package.
  const { RecordTemplate } = await import('./record-template.js')
  return new Map(sources.map((source) => [source, new RecordTemplate(source)]))
}

/** The error for a corpus without any text. */
export function withoutText(source: string, { files, blank, dropped, skipped, account }: CorpusStats): Error {
  if (files.size === 0 && skipped.length > 0) return noTextIn(source, skipped)
  if (dropped.length > 0) {
    const reasons = dropped.slice(0, 3).map(({ why, count }) => `${why} (${count} of them)`)
    return dataError(
      `nothing can be learned from the conversations in ${source}: ${reasons.join('; ')}`,
      dropped[0].remedy,
    )
  }
  const [[path, { form, column }] = [source, { form: 'plain text' }]] = files
  if (form === 'HTML')
    return dataError(
      `${path} is HTML without text: its content is generated by scripts`,
      'open it in a browser, copy what it shows into a text file, and use that file',
    )
  if (account.noise !== undefined)
    return dataError(
      `${source} has only noise: ${account.noise.map(({ what }) => `${what}s`).join(', ')}`,
      'choose another dataset; --noise keep trains on base64, SVG and pasted headers as they are',
    )
  if (column === undefined)
    return dataError(`the corpus ${source} is empty`, 'choose a file or folder that contains text')
  return dataError(
    blank > 0
      ? `the corpus ${source} has no text in \`${column}\`: all of its ${blank} rows are blank there`
      : `the corpus ${source} is empty: it has no rows`,
    'say which column has the text, with --column or run.data.column, or choose another dataset',
  )
}
