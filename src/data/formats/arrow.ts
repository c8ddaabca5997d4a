// Reads Arrow, the format in which the `datasets` library saves datasets: each row of one column is a
// document.
import { type DataType, type StructType, Type, tableFromIPC } from '@uwdata/flechette'
import type { Fields } from '../chat/conversation.js'
import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import { arrowHead } from './arrow-head.js'
import { featuresKey } from './class-names.js'
import type { Rows } from './document.js'
import { exactDay, exactDecimal, exactTime } from './kept-cells.js'
import type { Records } from './records.js'

/** Precedes the messages in a file; a stream does not have it. */
const magic = 'ARROW1'
const magicBytes = 8
/** Larger than any batch of rows that libraries write. */
const maxMessageBytes = 2 ** 30

const lists: readonly number[] = [Type.List, Type.LargeList]

/**
 * The texts of one column, a batch of rows at a time.
 *
 * @throws UserError that lists the columns if none matches
 */
export async function* textsOfArrow(file: DataFile, records: Records): Rows {
  /** The schema and dictionaries needed to decode the batches. */
  const before: Uint8Array[] = []
  for await (const { message, hasRows } of messagesOf(file)) {
    if (!hasRows) {
      before.push(message)
      continue
    }
    const table = orReadError(file, () => tableFromIPC([...before, message], { useBigInt: true }))
    const names = table.schema.fields.map(({ name }) => name ?? '')
    records.useSchema(
      names.filter((_, i) => 'children' in table.schema.fields[i].type),
      table.schema.metadata?.get(featuresKey),
    )
    const place = records.textColumn(names)
    if (place === undefined || lists.includes(table.schema.fields[place].type.typeId)) {
      const chats = records.chatColumns(names)
      if (chats.length === 0) throw withoutColumn(file, names, records)
      const unread = names.filter((name) => !chats.includes(name))
      const exact = exactRows([...before, message], records.keptColumns(chats))
      for (const row of table.select([...chats]))
        yield records.chatRow({ ...row, ...exact.next().value }, unread)
      continue
    }
    records.onColumn(names[place])
    const read = records.textColumns(names[place], names)
    const unread = names.filter((name) => !read.includes(name))
    for (const row of table.select([...read])) {
      const text: unknown = row[names[place]]
      if (typeof text !== 'string' && text !== null) throw withoutColumn(file, names, records)
      yield records.textRow(text ?? '', names[place], row, unread)
    }
  }
}

/** Reads columns without rounding their decimals and times, which the library turns into floats. */
function* exactRows(messages: Uint8Array[], columns: readonly string[]): Generator<object, undefined> {
  if (columns.length === 0) return
  const table = tableFromIPC(messages, {
    useBigInt: true,
    useDecimalInt: true,
    useBigIntTimestamp: true,
  }).select([...columns])
  for (const row of table)
    yield exactValue(row, { typeId: Type.Struct, children: table.schema.fields }) as object
}

function exactValue(value: unknown, type: DataType): unknown {
  if (value === null) return null
  switch (type.typeId) {
    case Type.Decimal:
      return exactDecimal(BigInt(value as bigint), type.scale)
    case Type.Timestamp:
      return exactTime(value as bigint, 3 * type.unit, Boolean(type.timezone))
    case Type.Date:
      return exactDay(Math.floor(Number(value) / 86_400_000))
    case Type.Dictionary:
      return exactValue(value, type.dictionary)
    case Type.Struct:
      return Object.fromEntries(
        type.children.map(({ name, type: own }) => [name, exactValue((value as Fields)[name], own)]),
      )
    case Type.Map: {
      const [, item] = (type.children[0].type as StructType).children
      return (value as unknown[][]).map(([key, one]) => [key, exactValue(one, item.type)])
    }
    case Type.RunEndEncoded:
      return exactValue(value, type.children[1].type)
    case Type.ListView:
    case Type.LargeListView:
    case Type.List:
    case Type.LargeList:
    case Type.FixedSizeList:
      return Array.from(value as unknown[], (item) => exactValue(item, type.children[0].type))
    default:
      return value
  }
}

/**
 * Each message starts with a marker and the length of its header, which gives the length of the body (Arrow
 * IPC streaming format).
 */
async function* messagesOf(file: DataFile): AsyncGenerator<{ message: Uint8Array; hasRows: boolean }> {
  const { bytes, read } = file
  const start = Buffer.from(await read(0, Math.min(bytes, magicBytes))).toString('latin1')
  for (let at = start.startsWith(magic) ? magicBytes : 0; at + 8 <= bytes;) {
    const headBytes = new DataView((await read(at, at + 8)).slice().buffer).getInt32(4, true)
    if (headBytes === 0) return
    const end = at + 8 + headBytes
    if (headBytes < 0 || end > bytes) throw truncated(file)
    const head = await read(at + 8, end)
    const { bodyBytes, hasRows } = orReadError(file, () => arrowHead(head))
    if (!(bodyBytes >= 0 && bodyBytes <= maxMessageBytes) || end + bodyBytes > bytes) throw truncated(file)
    yield { message: await read(at, end + bodyBytes), hasRows }
    at = end + bodyBytes
  }
}

function orReadError<T>({ name }: DataFile, read: () => T): T {
  try {
    return read()
  } catch (cause) {
    throw dataError(
      `the Arrow file ${name} cannot be read: ${(cause as Error).message}`,
      'save the dataset as Parquet with to_parquet(PATH), and use that file',
      cause,
    )
  }
}

const truncated = ({ name }: DataFile): Error =>
  dataError(
    `${name} is not a complete Arrow file`,
    'download or write the file again, or remove it from the corpus',
  )

const withoutColumn = ({ name }: DataFile, names: readonly string[], records: Records): Error =>
  records.missing(name, names, {
    message: `${name} has no text column \`${records.column}\`; it has ${names.join(', ')}`,
    remedy: 'say which column has the text, with --column or run.data.column',
  })
