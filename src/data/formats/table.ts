// Reads tables exported from spreadsheets and databases: each row of one column is a document.
import Papa from 'papaparse'
import type { DataFile, TableDialect } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import type { ByteStream } from './bytes.js'
import { listOf } from './columns.js'
import type { Rows, Row as Text } from './document.js'
import { checkLength, nameOf, type RecordLocation } from './json-record.js'
import type { Records } from './records.js'
import { isBlank, isEmpty, parsing, type Row } from './table-dialect.js'

/** Number of rows, such as a title and empty rows, that may precede the column names. */
const maxAbove = 20

/**
 * The texts of one column.
 *
 * @param bytes content of the file as UTF-8 with Unix line endings
 * @throws UserError that lists the columns if none matches, or names the malformed row
 */
export const textsOfTable = (file: DataFile, bytes: ByteStream, form: TableDialect, records: Records): Rows =>
  textsOfRows(file, rowsOf(file, bytes, form), form, records)

/** Like `textsOfTable`, for rows that are divided into cells already. */
export async function* textsOfRows(
  file: DataFile,
  batches: AsyncIterable<readonly Row[]> | Iterable<readonly Row[]>,
  form: TableDialect,
  records: Records,
): Rows {
  const above: Row[] = []
  let table: Table | null = null
  let number = 0
  for await (const rows of batches) {
    for (const row of rows) {
      number += 1
      if (table !== null) {
        if (table.isNames(row)) continue
        table.check(row, number)
        yield table.textOf(row)
        continue
      }
      const place = records.textColumn(row) ?? null
      const isHeader = place !== null || records.chatColumns(row).length > 0
      if (isHeader) table = new Table(file, row, form, records, place)
      else if (above.push(row) > maxAbove) throw withoutColumn(file, above, records)
    }
  }
  if (table === null && above.some((row) => !isEmpty(row))) throw withoutColumn(file, above, records)
}

/** A table whose column names are known. */
class Table {
  readonly #names: Row
  /** Whether each separator is followed by a space that does not belong to the cell. */
  readonly #isSpaced: boolean

  /** @param place of the column with the text; null if several columns form a conversation */
  constructor(
    private readonly file: DataFile,
    private readonly row: Row,
    private readonly form: TableDialect,
    private readonly records: Records,
    private readonly place: number | null,
  ) {
    this.#names = row.map((name) => name.trim()).map(distinctName)
    if (place !== null) records.onColumn(this.#names[place])
    this.#isSpaced = row.length > 1 && row.slice(1).every((name) => name.startsWith(' '))
  }

  /** The column names appear again if several tables were joined into one file. */
  isNames(row: Row): boolean {
    const place = this.place ?? 0
    return (
      row[place] === this.row[place] && row.length === this.row.length && String(row) === String(this.row)
    )
  }

  /** @throws UserError if cells cannot be matched to columns */
  check(row: Row, number: number): void {
    if (row.length <= this.row.length || this.row.length === 1) return
    if (row.slice(this.row.length).every(isBlank)) return
    const separator = this.form.separator === '\t' ? 'tab' : `\`${this.form.separator}\``
    throw dataError(
      `${nameOf({ file: this.file, of: 'row', number })} has ${row.length} cells, but there are ${this.row.length} columns`,
      `put quotes around texts that contain a ${separator}, or name every column in the first row`,
    )
  }

  textOf(row: Row): Text {
    const { records, place } = this
    const cells = this.#isSpaced && place === null ? row.map((cell) => withoutSpace(this.file, cell)) : row
    const fields = Object.fromEntries(this.#names.map((name, i) => [name, cells[i] ?? '']))
    if (place === null) return records.chatRow(fields)
    // With a single column, separators are part of the text.
    const cell = this.row.length === 1 ? row.join(this.form.separator) : (row[place] ?? '')
    return records.textRow(this.#isSpaced ? withoutSpace(this.file, cell) : cell, this.#names[place], fields)
  }
}

/** Gives every column a name of its own, so that none hides another. pandas has its index in an unnamed first one. */
function distinctName(name: string, place: number, names: Row): string {
  if (name === '') return place === 0 ? name : `column ${place + 1}`
  return names.indexOf(name) === place ? name : `${name} (column ${place + 1})`
}

function withoutSpace({ name }: DataFile, cell: string): string {
  if (!cell.startsWith(' "')) return cell.replace(/^ /, '')
  throw dataError(
    `${name} has spaces between its separators and its quotes, so the quotes do not enclose its cells`,
    'write the table without a space after each separator',
  )
}

/** Yields all complete rows received so far, one batch at a time. */
async function* rowsOf(
  file: DataFile,
  bytes: ByteStream,
  form: TableDialect,
): AsyncGenerator<readonly Row[], void, undefined> {
  const decoder = new TextDecoder()
  const parser = new Papa.Parser(parsing(form))
  let rest = ''
  let number = 0
  const rows = (isLast: boolean) => {
    // The last row may be incomplete, as may a cell that spans several lines.
    const { data, meta, errors } = parser.parse(rest, 0, !isLast) as Papa.ParseResult<string[]>
    const fault = errors.find(({ type, row = 0 }) => type === 'Quotes' && row < data.length)
    if (fault !== undefined) throw withQuote({ file, of: 'row', number: number + (fault.row ?? 0) + 1 })
    rest = rest.slice(meta.cursor)
    number += data.length
    return data
  }
  // A long row is parsed again only once twice as much text has arrived, not for every piece.
  let enough = 0
  for await (const piece of bytes) {
    rest += decoder.decode(piece, { stream: true })
    if (rest.length < enough) continue
    yield rows(false)
    checkLength({ file, of: 'row', number: number + 1 }, rest.length)
    enough = 2 * rest.length
  }
  if (rest !== '') yield rows(false)
  if (rest !== '') yield rows(true)
}

const withQuote = (place: RecordLocation): Error =>
  dataError(
    `the quote in ${nameOf(place)} is never closed, or text follows the closing quote`,
    'put the whole text in quotes, and write each quote within it twice: "He said ""honk"" and left"',
  )

function withoutColumn({ name }: DataFile, rows: readonly Row[], records: Records): Error {
  // A title above the names is narrower than most rows, and a row with a remark beside it is wider.
  const widths = rows.map((row) => row.findLastIndex((cell) => !isBlank(cell)) + 1)
  const several = widths.filter((width) => width > 1).sort((a, b) => a - b)
  const usual = several[several.length >> 1] ?? 1
  // pandas has its index in an unnamed first column.
  const full = rows.find((row, i) => widths[i] >= usual && !row.slice(1, usual).some(isBlank))
  const names = (full ?? rows.find((row) => !isEmpty(row)) ?? []).filter((cell) => !isBlank(cell))
  return records.missing(
    name,
    names,
    {
      message: `${name} has no column \`${records.column}\`; it has ${listOf(names)}`,
      remedy:
        'say which column has the text, with --column or run.data.column; if these are not column names, add a line of names above them',
    },
    Object.fromEntries(full?.map((name, i) => [name, rows.at(-1)?.[i]]) ?? []),
  )
}
