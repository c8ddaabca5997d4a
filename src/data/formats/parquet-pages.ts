// Reads a Parquet column within one row group a page at a time, as a group often has 100 MB.
import { type ColumnChunk, type DecodedArray, readOffsetIndex } from 'hyparquet'
import { parquetHeader, readPage } from 'hyparquet/src/column.js'
import { convert } from 'hyparquet/src/convert.js'
import { getMaxDefinitionLevel } from 'hyparquet/src/schema.js'
import pLimit from 'p-limit'
import { sum } from '../../base/statistics.js'
import type { DataFile } from '../corpus/data-file.js'
import { type ColumnValues, DecodedRows } from './parquet-levels.js'

/** A header may quote its page's least and greatest value, which writers usually limit to 4 kB each. */
const headerBytes = 2 ** 14
/** A column up to this size is fetched with one request. */
const smallBytes = 2 ** 18
/** A page is in memory several times while it is fetched and decoded, and a stream begins with many at once. */
const decoding = pLimit(4)

interface Page {
  readonly start: number
  readonly end: number
  /** The row after its last. It is NaN for lists in pages of version 1 without an index, whose rows are not counted. */
  readonly endRow: number
}

const readerOf = ({ buffer, byteOffset, length }: Uint8Array) => ({
  view: new DataView(buffer, byteOffset, length),
  offset: 0,
})

export class ColumnPages {
  readonly #start: number
  readonly #end: number
  /** The numbers of data pages that use the dictionary, which come first, and of the others; 0 if unknown. */
  readonly #counts: readonly number[]
  readonly #pages: Page[] = []
  #fetched: { start: number; bytes: Uint8Array } = { start: 0, bytes: new Uint8Array() }
  #dictionary?: DecodedArray
  /** The rows before `endRow` are complete, and `page` continues them. */
  #decoded: { rows: DecodedRows; endRow: number; page: number }

  constructor(
    private readonly read: DataFile['read'],
    private readonly chunk: ColumnChunk,
    private readonly rows: number,
    readonly decoder: Parameters<typeof readPage>[2],
  ) {
    const { dictionary_page_offset, data_page_offset, total_compressed_size, encoding_stats } =
      chunk.meta_data!
    this.#decoded = { rows: this.#rowsFrom(0), endRow: 0, page: 0 }
    this.#start = Number(dictionary_page_offset || data_page_offset)
    this.#end = this.#start + Number(total_compressed_size)
    const kinds = encoding_stats?.filter(({ page_type }) => page_type !== 'DICTIONARY_PAGE') ?? []
    this.#counts = [true, false].map((isCoded) =>
      sum(kinds.map(({ encoding, count }) => (encoding.endsWith('_DICTIONARY') === isCoded ? count : 0))),
    )
  }

  /** Where the column can be entered after this page: the row, and the share of its bytes that the rows before take. */
  async entryAfter(index: number): Promise<{ row: number; share: number }> {
    const page = sum(this.#counts) === 1 ? undefined : await this.#page(index)
    if (page === undefined || !(page.endRow < this.rows)) return { row: this.rows, share: 1 }
    const [coded, plain] = this.#counts
    const codedRows = (coded > 0 && plain > 0 && (await this.#page(coded - 1))?.endRow) || this.rows
    const dueLater = (this.#pages[0].start - this.#start) * Math.max(0, 1 - page.endRow / codedRows)
    return { row: page.endRow, share: (page.end - this.#start - dueLater) / (this.#end - this.#start) }
  }

  /** The values of these rows, which must come after those of the last call. */
  async values(from: number, to: number): Promise<ColumnValues> {
    while (this.#decoded.endRow < to) {
      const { endRow, page: index } = this.#decoded
      const page = await this.#page(index)
      if (page === undefined) throw new Error(`its column ${this.decoder.pathInSchema[0]} lacks some rows`)
      const isSkipped = page.endRow <= from
      const rows = isSkipped ? this.#rowsFrom(page.endRow) : this.#decoded.rows
      rows.takeUpTo(Math.min(from, endRow))
      if (!isSkipped) await decoding(() => this.#decode(page, rows))
      // The last list of a page without a count may go on in the next one.
      const open = rows.end !== page.endRow && page.end < this.#end ? 1 : 0
      this.#decoded = { rows, endRow: rows.end - open, page: index + 1 }
    }
    this.#decoded.rows.takeUpTo(from)
    return this.#decoded.rows.takeUpTo(to)
  }

  #rowsFrom(row: number): DecodedRows {
    return new DecodedRows(row, getMaxDefinitionLevel(this.decoder.schemaPath))
  }

  async #decode({ start, end }: Page, rows: DecodedRows): Promise<void> {
    const reader = readerOf(await this.#bytes(start, end))
    const header = parquetHeader(reader)
    const { encoding, num_values: count } = (header.data_page_header ?? header.data_page_header_v2)!
    if (count === 0) return
    if (encoding.endsWith('_DICTIONARY') && this.#dictionary === undefined) {
      const entries = readerOf(await this.#bytes(this.#start, this.#pages[0].start))
      const { data } = readPage(entries, parquetHeader(entries), this.decoder, undefined, 0)
      this.#dictionary = convert(data!, this.decoder)
    }
    rows.add(readPage(reader, header, this.decoder, this.#dictionary, 0))
  }

  /** Finds a data page in the index, or else by going from header to header. */
  async #page(index: number): Promise<Page | undefined> {
    const { offset_index_offset: offset, offset_index_length: length, meta_data: column } = this.chunk
    const pages = this.#pages
    if (pages.length === 0 && offset && length) {
      const all = readOffsetIndex(
        readerOf(await this.read(Number(offset), Number(offset) + length)),
      ).page_locations
      for (const [i, { offset: start, compressed_page_size: bytes }] of all.entries())
        pages.push({
          start: Number(start),
          end: Number(start) + bytes,
          endRow: Number(all[i + 1]?.first_row_index ?? this.rows),
        })
    }
    for (let start = pages.at(-1)?.end ?? this.#start; pages.length <= index && start < this.#end;) {
      const { end, type, data_page_header: v1, data_page_header_v2: v2 } = await this.#header(start)
      const values = (v1 ?? v2)?.num_values
      // pyarrow 10 gives the values of lists as their rows, which shows on the first page.
      const counted = pages.length > 0 || v2?.num_rows !== values ? v2?.num_rows : undefined
      const rows = (Number(column!.num_values) === this.rows ? values : counted) ?? Number.NaN
      if (type !== 'DICTIONARY_PAGE') pages.push({ start, end, endRow: (pages.at(-1)?.endRow ?? 0) + rows })
      start = end
    }
    return pages[index]
  }

  async #header(start: number) {
    for (let length = headerBytes; ; length *= 16) {
      const reader = readerOf(await this.#bytes(start, Math.min(this.#end, start + length), 0))
      try {
        const header = parquetHeader(reader)
        if (!(header.compressed_page_size >= 0)) throw new Error('a page has no size')
        return { ...header, end: start + reader.offset + header.compressed_page_size }
      } catch (error) {
        if (start + length >= this.#end) throw error
      }
    }
  }

  /** Fetches the next header together with a page, to save a request. */
  async #bytes(start: number, end: number, ahead = headerBytes): Promise<Uint8Array> {
    if (!(this.#start <= start && start < end && end <= this.#end)) throw new Error('a page is out of place')
    let { start: from, bytes } = this.#fetched
    const isWhole = this.#end - this.#start <= smallBytes || sum(this.#counts) === 1
    if (start < from || end > from + bytes.length) {
      const [first, last] = isWhole ? [this.#start, this.#end] : [start, Math.min(this.#end, end + ahead)]
      const known = bytes.subarray(first < from ? bytes.length : first - from)
      const rest = await this.read(first + known.length, last)
      ;[from, bytes] = [first, known.length > 0 ? Buffer.concat([known, rest]) : rest]
      // Many files are open at once, so a page is not kept beside its values.
      const kept = isWhole || ahead === 0 ? from : end
      this.#fetched = {
        start: kept,
        bytes: kept === from ? bytes : new Uint8Array(bytes.subarray(kept - from)),
      }
    }
    return bytes.subarray(start - from, end - from)
  }
}
