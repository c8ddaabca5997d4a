// The sheets of an Excel workbook, with each cell as Excel shows it.
import { format, isDateFormat } from 'numfmt'
import type { DataFile } from '../corpus/data-file.js'
import type { Records } from '../formats/records.js'
import type { Row } from '../formats/table-dialect.js'
import { Archive } from './archive.js'
import { inFont, NotationWriter, type Script, scriptOf } from './notation.js'
import { lettersOf } from './numerals.js'
import { type Grow, sizeLimit } from './unreadable.js'
import { type Attributes, elements, mainPartOf, openOffice, walk } from './xml.js'

export interface Sheet {
  readonly name: string
  /** The sheet's rows; null if it is hidden. */
  readonly rows: readonly Row[] | null
  /** A formula without a result, in a column that is read or where the headings should be. */
  readonly uncalculated?: { readonly address: string; readonly isHeading: boolean }
}

interface Workbook {
  readonly records: Records
  readonly archive: Archive
  readonly strings: readonly (readonly Run[])[]
  readonly styles: readonly { readonly format?: string; readonly font?: string }[]
  readonly isFrom1904: boolean
  /** Libraries that write formulas without calculating them ask Excel to do so when it opens the file. */
  readonly asksToCalculate: boolean
  readonly grow: Grow
}

export async function* sheetsOf(file: DataFile, records: Records): AsyncGenerator<Sheet, void, undefined> {
  const { archive, main, related, partOf } = await openOffice(file)
  const isSet = async (element: string, flag: string) =>
    (await elements(archive, main, element)).some((attributes) => /1|true/.test(attributes[flag] ?? ''))
  const book: Workbook = {
    records,
    archive,
    strings: await stringsOf(archive, partOf('sharedStrings')),
    styles: await stylesOf(archive, partOf('styles')),
    isFrom1904: await isSet('workbookPr', 'date1904'),
    asksToCalculate: await isSet('calcPr', 'fullCalcOnLoad'),
    grow: sizeLimit(file.name),
  }
  const paths = new Map(related.filter(({ type }) => type === 'worksheet').map(({ id, path }) => [id, path]))
  const unread = new Set(paths.values())
  for (const { name = '', id, state = 'visible' } of await elements(archive, main, 'sheet')) {
    if (file.sheet !== undefined && name !== file.sheet) continue
    const path = paths.get(id) ?? ''
    if (unread.delete(path))
      yield { name, ...(state === 'visible' ? await tableOf(book, path) : { rows: null }) }
  }
}

/** Lists the sheets without reading their cells. */
export async function sheetNamesOf(file: DataFile): Promise<readonly { name: string; isHidden: boolean }[]> {
  const archive = await Archive.open(file)
  const sheets = await elements(archive, await mainPartOf(archive), 'sheet')
  return sheets.map(({ name = '', state = 'visible' }) => ({ name, isHidden: state !== 'visible' }))
}

/** The pronunciation of Japanese words, and the ranges of sparklines and the like. */
const skip = ['rPh', 'extLst']

const unescaped = (text: string): string =>
  text
    .replace(/_x([\da-f]{4})_/gi, (_, code) => String.fromCharCode(Number.parseInt(code, 16)))
    .replace(/\r\r?\n?/g, '\n')

/** A piece of a cell's text. Without a font of its own, it has that of the cell. */
interface Run {
  text: string
  font?: string
  script?: Script
}

/** Collects the runs of one text after another. */
class Runs {
  #runs: Run[] = [{ text: '' }]

  open(name: string, { val }: Attributes): void {
    if (name === 'r') this.#runs.push({ text: '' })
    else if (name === 'rFont') this.#runs.at(-1)!.font = val
    else if (name === 'vertAlign') this.#runs.at(-1)!.script = scriptOf(val)
  }

  write(text: string): void {
    this.#runs.at(-1)!.text += text
  }

  take(): readonly Run[] {
    const runs = this.#runs
    this.#runs = [{ text: '' }]
    return runs.length === 1 ? runs : runs.filter(({ text }) => text !== '')
  }
}

const storedText = (runs: readonly Run[]): string => runs.map(({ text }) => text).join('')

function shownText({ grow }: Workbook, runs: readonly Run[], cellFont?: string): string {
  grow(bytesPerCell * runs.length)
  const builder = new NotationWriter()
  for (const { text, font = cellFont, script } of runs) builder.write(inFont(unescaped(text), font), script)
  return builder.text()
}

async function stringsOf(archive: Archive, part?: string): Promise<Workbook['strings']> {
  const strings: (readonly Run[])[] = []
  const runs = new Runs()
  await walk(archive, part, {
    skip,
    open: (name, attributes) => runs.open(name, attributes),
    text: (text, parent) => parent === 't' && runs.write(text),
    close: (name) => name === 'si' && strings.push(runs.take()),
  })
  return strings
}

/** ECMA-376, 18.8.30. Dates that depend on the computer's language become ISO dates. */
const builtIn = {
  ...Object.fromEntries([14, 27, 28, 29, 30, 31, 36, 50, 51, 54, 57, 58].map((id) => [id, 'yyyy-mm-dd'])),
  ...{ 1: '0', 2: '0.00', 3: '#,##0', 4: '#,##0.00', 9: '0%', 10: '0.00%', 11: '0.00E+00', 12: '# ?/?' },
  ...{ 13: '# ??/??', 15: 'd-mmm-yy', 16: 'd-mmm', 17: 'mmm-yy', 18: 'h:mm AM/PM', 19: 'h:mm:ss AM/PM' },
  ...{ 20: 'h:mm', 21: 'h:mm:ss', 22: 'yyyy-mm-dd h:mm', 45: 'mm:ss', 46: '[h]:mm:ss', 47: 'mm:ss.0' },
}
/** The maximum length of a number format in Excel. */
const maxFormat = 255

async function stylesOf(archive: Archive, part?: string): Promise<Workbook['styles']> {
  const codes = new Map<string, string>(Object.entries(builtIn))
  const fonts: (string | undefined)[] = []
  const styles: { numFmtId: string; font?: string }[] = []
  await walk(archive, part, {
    open(name, { numFmtId = '', formatCode = '', fontId, val }, parent) {
      if (parent === 'numFmts' && formatCode.length <= maxFormat && !/^(general|@|)$/i.test(formatCode))
        codes.set(numFmtId, formatCode)
      if (parent === 'fonts') fonts.push(undefined)
      if (parent === 'font' && name === 'name') fonts[fonts.length - 1] = val
      if (parent === 'cellXfs') styles.push({ numFmtId, font: fonts[Number(fontId)] })
    },
  })
  return styles.map(({ numFmtId, font }) => ({ format: codes.get(numFmtId), font }))
}

const bytesPerCell = 8

interface Place {
  readonly row: number
  readonly column: number
}

/** The cells of a sheet, without empty rows and columns. */
interface Grid {
  readonly rows: readonly string[][]
  /** The number that each row and each column has in the sheet. */
  readonly numbers: readonly number[]
  readonly columns: readonly number[]
  /** The stored values of each row by their columns, where Excel shows something else. */
  readonly stored: readonly (ReadonlyMap<number, string> | undefined)[]
  /** Ranges such as `A2:A5`. */
  readonly merged: readonly string[]
  readonly uncalculated: readonly Place[]
}

/** The places of the columns that are read if this row has the headings; otherwise empty. */
function columnsIn({ records }: Workbook, row: Row): readonly number[] {
  const place = records.textColumn(row)
  const names = new Set(records.chatColumns(row).map((name) => name.trim()))
  return row.flatMap((name, at) => (at === place || names.has(name.trim()) ? [at] : []))
}

/** The places of the columns, under these headings, whose cells are wanted as they are stored. */
function keptIn({ records }: Workbook, row: Row): readonly number[] {
  const kept = records.keptColumns(row)
  return row.flatMap((name, at) => (kept.includes(name) ? at : []))
}

async function tableOf(book: Workbook, part: string): Promise<Omit<Sheet, 'name'>> {
  const grid = await gridOf(book, part)
  const { rows, numbers, columns } = grid
  const findHeadings = () => rows.findIndex((row) => columnsIn(book, row).length > 0)
  const first = findHeadings()
  for (const place of first < 0 ? [] : keptIn(book, rows[first]))
    for (let at = first + 1; at < rows.length; at++)
      rows[at][place] = grid.stored[at]?.get(columns[place]) ?? rows[at][place]
  fillMerged(grid, first, book.grow)
  // Headings that take two rows may be complete only now.
  const headings = findHeadings()
  const isHeading = headings < 0
  const read = new Set(isHeading ? [] : columnsIn(book, rows[headings]).map((at) => columns[at]))
  const cell = grid.uncalculated.find(({ row, column }) =>
    isHeading ? row <= (numbers[0] ?? row) : row > numbers[headings] && read.has(column),
  )
  return {
    rows,
    uncalculated: cell && { address: lettersOf(cell.column).toUpperCase() + cell.row, isHeading },
  }
}

/**
 * Copies each merged cell below the headings into the rows that it spans. It stays in its first column, or a title
 * across the table would become a question that is its own answer.
 */
function fillMerged({ rows, numbers, columns, merged }: Grid, headings: number, grow: Grow): void {
  const [rowAt, columnAt] = [numbers, columns].map((all) => new Map(all.map((number, at) => [number, at])))
  for (const range of merged) {
    const [first, last = first] = range.split(':', 2)
    const [top, column, bottom] = [rowAt.get(rowOf(first)), columnAt.get(columnOf(first)), rowOf(last)]
    if (top === undefined || column === undefined || top <= headings) continue
    for (let at = top + 1; numbers[at] <= bottom; at++) {
      grow(bytesPerCell + rows[top][column].length)
      rows[at][column] = rows[top][column]
    }
  }
}

async function gridOf(book: Workbook, part: string): Promise<Grid> {
  const rows: Map<number, string>[] = []
  const stored: Map<number, string>[] = []
  const numbers: number[] = []
  const merged: string[] = []
  const used = new Set<number>()
  /** Formulas with no result, or with a 0 or an empty text that may stand in for one. */
  const doubtful: (Place & { readonly isMissing: boolean })[] = []
  /** The columns in which some formula has a real result. */
  const calculated = new Set<number>()
  const runs = new Runs()
  let cells = new Map<number, string>()
  let cell: Attributes = {}
  let [row, column, hasFormula, hasValue] = [0, 0, false, false]
  await walk(book.archive, part, {
    skip,
    open(name, attributes) {
      if (name === 'row') [cells, row, column] = [new Map(), Number(attributes.r) || row + 1, 0]
      else if (name === 'c') {
        cell = attributes
        column = columnOf(attributes.r) || column + 1
        hasFormula = hasValue = false
      } else if (name === 'f') hasFormula = true
      else if (name === 'v') hasValue = true
      else if (name === 'mergeCell') merged.push(attributes.ref ?? '')
      else runs.open(name, attributes)
    },
    text: (text, parent) => (parent === 'v' || parent === 't') && runs.write(text),
    close(name) {
      if (name === 'row' && cells.size > 0) {
        rows.push(cells)
        numbers.push(row)
      }
      if (name !== 'c') return
      const content = runs.take()
      const value = storedText(content)
      if (hasFormula && (value === '' || value === '0'))
        doubtful.push({ row, column, isMissing: value === '' && !(hasValue && cell.t === 'str') })
      else if (hasFormula) calculated.add(column)
      if (value === '') return
      const text = shown(book, cell, content)
      book.grow(text.length)
      cells.set(column, text)
      const exact = storedValue(book, cell, content, text)
      if (exact !== text) stored[rows.length] = (stored[rows.length] ?? new Map()).set(column, exact)
      used.add(column)
    },
  })
  book.grow(bytesPerCell * rows.length * used.size)
  const columns = [...used].sort((a, b) => a - b)
  return {
    rows: rows.map((texts) => columns.map((at) => texts.get(at) ?? '')),
    numbers,
    columns,
    stored,
    merged,
    uncalculated: doubtful.filter(
      (one) => one.isMissing || (book.asksToCalculate && !calculated.has(one.column)),
    ),
  }
}

const rowOf = (address: string): number => Number(address.replace(/\D/g, ''))

const columnOf = (address = ''): number =>
  [...address.replace(/[^A-Z]/g, '')].reduce((sum, letter) => 26 * sum + letter.charCodeAt(0) - 64, 0)

const daysTo1904 = 1_462

function shown(book: Workbook, { t: type = 'n', s = '0' }: Attributes, content: readonly Run[]): string {
  const { strings, styles, isFrom1904 } = book
  const { format: code, font } = styles[Number(s)] ?? {}
  const value = storedText(content)
  const number = Number(value)
  if (type === 's' && strings[number] === undefined) throw new Error('the text of a cell is missing')
  if (type === 's') return shownText(book, strings[number], font)
  if (type === 'b') return number === 0 ? 'FALSE' : 'TRUE'
  // An error such as #N/A is no answer to learn.
  if (type === 'e') return ''
  if (type !== 'n' || Number.isNaN(number)) return shownText(book, content, font)
  const plain = /^-?\d+$/.test(value) ? value : String(Number(number.toPrecision(15)))
  if (code === undefined) return plain
  const isShifted = isFrom1904 && isDateFormat(code) && !/\[[hms]+\]/i.test(code)
  return format(code, isShifted ? number + daysTo1904 : number, { throws: false, invalid: plain }).trim()
}

/** A cell without the rounding of its format. Dates are in ISO 8601, and numbers keep the leading zeros that they show. */
function storedValue(
  book: Workbook,
  { t: type = 'n', s = '0' }: Attributes,
  content: readonly Run[],
  shownText: string,
): string {
  const value = storedText(content)
  const number = Number(value)
  if (type === 'b') return shownText
  if (type !== 'n' || Number.isNaN(number))
    return unescaped(type === 's' ? storedText(book.strings[number]) : value)
  const code = book.styles[Number(s)]?.format ?? ''
  if (!isDateFormat(code))
    return Number(shownText) === number ? shownText : /^-?\d+$/.test(value) ? value : String(number)
  const isTime = number < 1 || /\[[hms]+\]/i.test(code)
  const whole = isTime
    ? '[hh]:mm:ss.000'
    : Number.isInteger(number)
      ? 'yyyy-mm-dd'
      : 'yyyy-mm-dd hh:mm:ss.000'
  const days = book.isFrom1904 && !isTime ? number + daysTo1904 : number
  return format(whole, days, { throws: false, invalid: value }).replace(/\.000$/, '')
}
