// Reads Parquet, the format of most Hugging Face datasets: each row of one column is a document.
import { setImmediate } from 'node:timers/promises'
import {
  type AsyncBuffer,
  type FileMetaData,
  parquetMetadataAsync,
  parquetReadObjects,
  parquetSchema,
  type SchemaTree,
} from 'hyparquet'
import { compressors } from 'hyparquet-compressors'
import { sum } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import { featuresKey } from './class-names.js'
import type { Rows } from './document.js'
import { exactRows } from './parquet-values.js'
import type { Records } from './records.js'

/** A row group may hold the whole file, so reading pauses within it to show progress and answer the network. */
const rowsBetweenPauses = 1_000

/** A section in shares of all rows. */
export interface RowsPart {
  readonly from: number
  readonly to: number
  /** Whether to take the row groups that begin in the section, as a part of a group takes as long to read as all of it. */
  readonly inWholeGroups?: boolean
}

/**
 * The texts of one column. Only the footer and that column are read, one row group at a time.
 *
 * @throws UserError that lists the columns if none matches, or if the column has no text
 */
export async function* textsOfParquet(
  file: DataFile,
  records: Records,
  part: RowsPart = { from: 0, to: 1 },
): Rows {
  file.onRows?.(0)
  const buffer = bufferOf(file)
  const metadata = await orReadError(file, () => parquetMetadataAsync(buffer))
  records.useSchema(
    parquetSchema(metadata).children.flatMap(({ element, children }) =>
      children.length > 0 || element.converted_type === 'JSON' ? [element.name] : [],
    ),
    metadata.key_value_metadata?.find(({ key }) => key === featuresKey)?.value,
  )
  const { column, columns } = columnsOf(file, metadata, records)
  const unread = namesOf(metadata).filter((name) => !columns.includes(name))
  const kept = records.keptColumns(columns)
  if (column !== null) records.onColumn(column)
  const ranges = rangesOf(metadata, part)
  const total = sum(ranges.map(({ rowStart, rowEnd }) => rowEnd - rowStart))
  let done = 0
  for (const range of ranges) {
    const options = { file: buffer, metadata, columns: [...columns], ...range, compressors }
    const exact =
      kept.length === 0 ? [] : await orReadError(file, () => exactRows({ ...options, columns: [...kept] }))
    for (const [at, row] of (await orReadError(file, () => parquetReadObjects(options))).entries()) {
      if (column === null) yield records.chatRow(Object.assign(row, exact[at]), unread)
      else yield records.textRow(typeof row[column] === 'string' ? row[column] : '', column, row, unread)
      if (++done % rowsBetweenPauses !== 0) continue
      file.onRows?.(done / total)
      await setImmediate()
    }
  }
  file.onRows?.(1)
}

/** The rows of a section in each row group. */
function rangesOf(
  { num_rows: all, row_groups: groups }: FileMetaData,
  { from, to, inWholeGroups }: RowsPart,
) {
  const [first, end] = [from, to].map((share) => Math.floor(share * Number(all)))
  let groupEnd = 0
  return groups.flatMap(({ num_rows: rows }) => {
    const groupStart = groupEnd
    groupEnd += Number(rows)
    if (inWholeGroups)
      return groupStart >= first && groupStart < end ? { rowStart: groupStart, rowEnd: groupEnd } : []
    const [rowStart, rowEnd] = [Math.max(first, groupStart), Math.min(end, groupEnd)]
    return rowStart < rowEnd ? { rowStart, rowEnd } : []
  })
}

/** The column with token ids, if the user has named one, or if the file has `input_ids` and no text at all. */
export async function idColumnOf(file: DataFile, named: string | undefined): Promise<string | null> {
  const metadata = await orReadError(file, () => parquetMetadataAsync(bufferOf(file)))
  if (named === undefined && metadata.schema.some(({ type }) => type === 'BYTE_ARRAY')) return null
  const name = named ?? 'input_ids'
  const isOfIds = ({ element, children }: SchemaTree): boolean =>
    children.length === 0
      ? element.type === 'INT32' || element.type === 'INT64'
      : children.length === 1 && isOfIds(children[0])
  const column = parquetSchema(metadata).children.find(({ element }) => element.name === name)
  return column !== undefined && column.children.length > 0 && isOfIds(column) ? name : null
}

/** The token ids of each row, without the padding that an `attention_mask` marks. @throws UserError */
export async function* idsOfParquet(
  file: DataFile,
  column: string,
  part: RowsPart,
): AsyncGenerator<number[]> {
  const buffer = bufferOf(file)
  const metadata = await orReadError(file, () => parquetMetadataAsync(buffer))
  const columns = [column, ...namesOf(metadata).filter((name) => name === 'attention_mask')]
  for (const range of rangesOf(metadata, part))
    for (const row of await orReadError(file, () =>
      parquetReadObjects({ file: buffer, metadata, columns, ...range, compressors }),
    ))
      yield Array.from(row[column] ?? [], Number).filter((_, i) => Number(row.attention_mask?.[i] ?? 1) !== 0)
}

const bufferOf = ({ bytes, read }: DataFile): AsyncBuffer => ({
  byteLength: bytes,
  slice: async (start, end = bytes) => {
    const piece = await read(start, Math.min(end, bytes))
    return piece.buffer.slice(piece.byteOffset, piece.byteOffset + piece.byteLength) as ArrayBuffer
  },
})

async function orReadError<T>({ name }: DataFile, read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (cause) {
    if (cause instanceof UserError) throw cause
    throw dataError(
      `${name} is not a complete Parquet file: ${(cause as Error).message}`,
      'download the file again, or remove it from the corpus',
      cause,
    )
  }
}

interface Columns {
  /** The column with the text, as spelled in the file; null if several columns form a conversation. */
  readonly column: string | null
  readonly columns: readonly string[]
}

const namesOf = (metadata: FileMetaData): readonly string[] =>
  parquetSchema(metadata).children.map(({ element }) => element.name)

function columnsOf({ name }: DataFile, metadata: FileMetaData, records: Records): Columns {
  const { column } = records
  const names = namesOf(metadata)
  const { children } = parquetSchema(metadata)
  const texts = children.filter(
    ({ element }) => element.type === 'BYTE_ARRAY' && element.repetition_type !== 'REPEATED',
  )
  const found = records.textColumn(texts.map(({ element }) => element.name))
  if (found !== undefined && records.allowsText(names)) {
    const { name: text } = texts[found].element
    return { column: text, columns: records.textColumns(text, names) }
  }
  const same = children.find(({ element }) => element.name === column)
  const chats =
    !records.allowsText(names) || same === undefined || same.children.length > 0
      ? records.chatColumns(names)
      : []
  if (chats.length > 0) return { column: null, columns: chats }
  throw records.missing(name, names, {
    message:
      same === undefined
        ? `${name} has no column \`${column}\`; it has ${names.join(', ')}`
        : `the column \`${column}\` of ${name} contains no text`,
    remedy:
      texts.length > 0
        ? `say which column has the text, with --column or run.data.column: ${texts.map(({ element }) => element.name).join(', ')}`
        : 'choose a file with a text column',
  })
}
