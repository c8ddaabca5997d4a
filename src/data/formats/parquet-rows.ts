// Reads the rows of a part of a Parquet file. It can be entered at each page of the heaviest column that is read.
import {
  type ColumnChunk,
  type FileMetaData,
  type ParquetRow,
  parquetMetadataAsync,
  parquetSchema,
} from 'hyparquet'
import { assembleColumn } from 'hyparquet/src/assemble.js'
import { DEFAULT_PARSERS } from 'hyparquet/src/convert.js'
import { getTreePath, isFlatColumn } from 'hyparquet/src/schema.js'
import { compressors } from 'hyparquet-compressors'
import { LRUCache } from 'lru-cache'
import { sum } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import type { FilePart } from './file-part.js'
import { ColumnPages } from './parquet-pages.js'
import { exactDecoding, exactParsers, exactValue } from './parquet-values.js'

/** Usually enough for the footer, and for the page index before it. */
const tailBytes = 2 ** 16
const rowsAtOnce = 256

interface ParquetFile extends Pick<DataFile, 'name' | 'bytes' | 'read'> {
  readonly metadata: FileMetaData
}

/** A stream enters the same files again and again, and a footer may have megabytes. */
const footers = new LRUCache<string, { tail: Uint8Array; metadata: FileMetaData }>({ max: 24 })

/** Reads the footer. @throws UserError */
export async function openParquet(file: DataFile): Promise<ParquetFile> {
  const { name, bytes } = file
  const tailStart = Math.max(0, bytes - tailBytes)
  const version = file.stamp ?? file.digest
  const known = footers.get(`${name} ${version}`)
  const tail = known?.tail ?? (await file.read(tailStart, bytes))
  const read: DataFile['read'] = async (start, end) =>
    start < tailStart
      ? file.read(start, Math.min(end, bytes))
      : tail.subarray(start - tailStart, end - tailStart)
  const slice = async (start: number, end = bytes) => new Uint8Array(await read(start, end)).buffer
  try {
    const metadata =
      known?.metadata ??
      (await parquetMetadataAsync({ byteLength: bytes, slice }, { initialFetchSize: tailBytes }))
    if (version !== undefined) footers.set(`${name} ${version}`, { tail, metadata })
    return { name, bytes, read, metadata }
  } catch (error) {
    throw damaged(name, error)
  }
}

const bytesOf = ({ meta_data: column }: ColumnChunk): number => Number(column!.total_compressed_size)

/**
 * The rows, some at a time. Their places spread the bytes of these columns over the whole length of the file.
 *
 * @param exact the columns whose numbers and times must not be rounded
 * @throws UserError
 */
export async function* rowsOfParquet(
  { name, bytes, read, metadata }: ParquetFile,
  columns: readonly string[],
  { from, wants }: FilePart,
  exact: readonly string[] = [],
): AsyncGenerator<ParquetRow[]> {
  const root = parquetSchema(metadata)
  const trees = root.children.filter(({ element }) => columns.includes(element.name))
  const pagesOf = (chunk: ColumnChunk, rows: number) => {
    const { path_in_schema: pathInSchema, type, codec } = chunk.meta_data!
    const schemaPath = getTreePath(root, pathInSchema)
    const { element } = schemaPath.at(-1)!
    const how = exact.includes(pathInSchema[0])
      ? exactDecoding(element)
      : { element, parsers: DEFAULT_PARSERS }
    return new ColumnPages(read, chunk, rows, { pathInSchema, schemaPath, type, codec, compressors, ...how })
  }
  const rowsBetween = async (leaves: readonly ColumnPages[], start: number, end: number) => {
    const cells = new Map(
      await Promise.all(
        leaves.map(
          async (leaf) => [leaf.decoder.pathInSchema.join('.'), await leaf.values(start, end)] as const,
        ),
      ),
    )
    const rows = Array.from({ length: end - start }, (): ParquetRow => ({}))
    for (const tree of trees) {
      const [column, isExact] = [tree.element.name, exact.includes(tree.element.name)]
      const values = isFlatColumn([root, tree])
        ? cells.get(column)!.data[0]
        : assembleColumn(tree, cells, isExact ? exactParsers : DEFAULT_PARSERS, start, end)
      for (const [i, cell] of values.entries()) rows[i][column] = isExact ? exactValue(cell, tree) : cell
    }
    return rows
  }
  try {
    const groups = metadata.row_groups.flatMap(({ num_rows: rows, columns: all }) => {
      const chunks = all.filter(({ meta_data: column }) => columns.includes(column!.path_in_schema[0]))
      return rows > 0 ? { rows: Number(rows), chunks: chunks.sort((a, b) => bytesOf(b) - bytesOf(a)) } : []
    })
    const total = sum(groups.flatMap(({ chunks }) => chunks.map(bytesOf)))
    let passed = 0
    for (const { rows, chunks } of groups) {
      const start = Math.floor((passed / total) * bytes)
      passed += sum(chunks.map(bytesOf))
      const end = Math.floor((passed / total) * bytes)
      if (end <= from) continue
      const leaves = chunks.map((chunk) => pagesOf(chunk, rows))
      for (let [page, entry] = [0, { row: 0, share: 0 }]; entry.row < rows; page++) {
        const place = start + Math.floor(entry.share * (end - start))
        if (place >= from && !wants(place)) return
        const next = await leaves[0].entryAfter(page)
        for (let row = entry.row; place >= from && row < next.row; row += rowsAtOnce)
          yield await rowsBetween(leaves, row, Math.min(next.row, row + rowsAtOnce))
        entry = next
      }
    }
  } catch (error) {
    throw damaged(name, error)
  }
  wants(bytes)
}

const damaged = (name: string, cause: unknown): UserError =>
  cause instanceof UserError
    ? cause
    : dataError(
        `${name} is not a complete Parquet file: ${(cause as Error).message}`,
        'download the file again, or remove it from the corpus',
        cause,
      )
