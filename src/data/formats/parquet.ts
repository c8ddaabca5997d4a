// Reads Parquet, the format of most Hugging Face datasets: each row of one column is a document.
import { setImmediate } from 'node:timers/promises'
import { type FileMetaData, parquetSchema, type SchemaTree } from 'hyparquet'
import type { DataFile } from '../corpus/data-file.js'
import { featuresKey } from './class-names.js'
import type { Rows } from './document.js'
import { type FilePart, wholeFile } from './file-part.js'
import { openParquet, rowsOfParquet } from './parquet-rows.js'
import type { Records } from './records.js'

/** A row group may hold the whole file, so reading pauses within it to show progress and answer the network. */
const rowsBetweenPauses = 1_000

/**
 * The texts of one column. Only the footer and that column are read, a page at a time.
 *
 * @throws UserError that lists the columns if none matches, or if the column has no text
 */
export async function* textsOfParquet(file: DataFile, records: Records, part = wholeFile): Rows {
  file.onRows?.(0)
  const parquet = await openParquet(file)
  const { metadata } = parquet
  records.useSchema(
    parquetSchema(metadata).children.flatMap(({ element, children }) =>
      children.length > 0 || element.converted_type === 'JSON' ? [element.name] : [],
    ),
    metadata.key_value_metadata?.find(({ key }) => key === featuresKey)?.value,
  )
  const { column, columns } = columnsOf(file, metadata, records)
  const unread = namesOf(metadata).filter((name) => !columns.includes(name))
  const exact = column === null ? records.keptColumns(columns) : []
  if (column !== null) records.onColumn(column)
  let done = 0
  for await (const rows of rowsOfParquet(parquet, columns, part, exact))
    for (const row of rows) {
      if (column === null) yield records.chatRow(row, unread)
      else yield records.textRow(typeof row[column] === 'string' ? row[column] : '', column, row, unread)
      if (++done % rowsBetweenPauses !== 0) continue
      file.onRows?.(done / Number(metadata.num_rows))
      await setImmediate()
    }
  file.onRows?.(1)
}

/** The column with token ids, if the user has named one, or if the file has `input_ids` and no text at all. */
export async function idColumnOf(file: DataFile, named: string | undefined): Promise<string | null> {
  const { metadata } = await openParquet(file)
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
  part: FilePart,
): AsyncGenerator<number[]> {
  const parquet = await openParquet(file)
  const columns = [column, ...namesOf(parquet.metadata).filter((name) => name === 'attention_mask')]
  for await (const rows of rowsOfParquet(parquet, columns, part))
    for (const row of rows)
      yield Array.from(row[column] ?? [], Number).filter((_, i) => Number(row.attention_mask?.[i] ?? 1) !== 0)
}

const namesOf = (metadata: FileMetaData): readonly string[] =>
  parquetSchema(metadata).children.map(({ element }) => element.name)

/** The columns to read, and the one with the text as the file spells it; null if they form a conversation. */
function columnsOf({ name }: DataFile, metadata: FileMetaData, records: Records) {
  const { column } = records
  const names = namesOf(metadata)
  const { children } = parquetSchema(metadata)
  const texts = children.flatMap(({ element }) =>
    element.type === 'BYTE_ARRAY' && element.repetition_type !== 'REPEATED' ? [element.name] : [],
  )
  const found = records.textColumn(texts)
  if (found !== undefined && records.allowsText(names))
    return { column: texts[found], columns: records.textColumns(texts[found], names) }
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
        ? `say which column has the text, with --column or run.data.column: ${texts.join(', ')}`
        : 'choose a file with a text column',
  })
}
