// The sheets of an Excel workbook, with each cell as Excel shows it.
import { format, isDateFormat } from 'numfmt'
import type { DataFile } from '../data-file.js'
import type { Row } from '../formats/table-dialect.js'
import { Archive } from './archive.js'
import { maxUnpackedBytes, tooLarge } from './unreadable.js'
import { type Attributes, elements, mainPartOf, relationsOf, walk } from './xml.js'

export interface Sheet {
  readonly name: string
  /** Null if the sheet is hidden. */
  readonly rows: readonly Row[] | null
}

interface Workbook {
  readonly archive: Archive
  readonly strings: readonly string[]
  /** The number format of each style. */
  readonly formats: readonly (string | undefined)[]
  readonly isFrom1904: boolean
  /** Counts towards the limit, as a small file can repeat a long text or span a huge grid. */
  readonly grow: (bytes: number) => void
}

export async function* sheetsOf(file: DataFile): AsyncGenerator<Sheet, void, undefined> {
  const archive = await Archive.open(file)
  const main = await mainPartOf(archive)
  const related = await relationsOf(archive, main)
  const [strings, styles] = ['sharedStrings', 'styles'].map((kind) =>
    related.find(({ type, path }) => type === kind && archive.has(path)),
  )
  let size = 0
  const book: Workbook = {
    archive,
    strings: strings === undefined ? [] : await stringsOf(archive, strings.path),
    formats: styles === undefined ? [] : await formatsOf(archive, styles.path),
    isFrom1904: (await elements(archive, main, 'workbookPr')).some(({ date1904 = '' }) =>
      /1|true/.test(date1904),
    ),
    grow(bytes) {
      size += bytes
      if (size > maxUnpackedBytes) throw tooLarge(file.name)
    },
  }
  const paths = new Map(related.filter(({ type }) => type === 'worksheet').map(({ id, path }) => [id, path]))
  const unread = new Set(paths.values())
  for (const { name = '', id, state = 'visible' } of await elements(archive, main, 'sheet')) {
    const path = paths.get(id) ?? ''
    if (unread.delete(path)) yield { name, rows: state === 'visible' ? await rowsOf(book, path) : null }
  }
}

/** The pronunciation of Japanese words, and the ranges of sparklines and the like. */
const skip = ['rPh', 'extLst']

const unescaped = (text: string): string =>
  text
    .replace(/_x([\da-f]{4})_/gi, (_, code) => String.fromCharCode(Number.parseInt(code, 16)))
    .replace(/\r\r?\n?/g, '\n')

async function stringsOf(archive: Archive, part: string): Promise<readonly string[]> {
  const strings: string[] = []
  await walk(archive, part, {
    skip,
    open: (name) => name === 'si' && strings.push(''),
    text(text, parent) {
      if (parent === 't') strings[strings.length - 1] += text
    },
  })
  return strings.map(unescaped)
}

/** ECMA-376, 18.8.30. Dates that depend on the computer's language become ISO dates. */
const builtIn = {
  ...Object.fromEntries([14, 27, 28, 29, 30, 31, 36, 50, 51, 54, 57, 58].map((id) => [id, 'yyyy-mm-dd'])),
  ...{ 1: '0', 2: '0.00', 3: '#,##0', 4: '#,##0.00', 9: '0%', 10: '0.00%', 11: '0.00E+00', 12: '# ?/?' },
  ...{ 13: '# ??/??', 15: 'd-mmm-yy', 16: 'd-mmm', 17: 'mmm-yy', 18: 'h:mm AM/PM', 19: 'h:mm:ss AM/PM' },
  ...{ 20: 'h:mm', 21: 'h:mm:ss', 22: 'yyyy-mm-dd h:mm', 45: 'mm:ss', 46: '[h]:mm:ss', 47: 'mm:ss.0' },
}
/** Excel allows no longer one. */
const maxFormat = 255

async function formatsOf(archive: Archive, part: string): Promise<Workbook['formats']> {
  const codes = new Map<string, string>(Object.entries(builtIn))
  const ids: string[] = []
  await walk(archive, part, {
    open(_, { numFmtId = '', formatCode = '' }, parent) {
      if (parent === 'numFmts' && formatCode.length <= maxFormat && !/^(general|@|)$/i.test(formatCode))
        codes.set(numFmtId, formatCode)
      if (parent === 'cellXfs') ids.push(numFmtId)
    },
  })
  return ids.map((id) => codes.get(id))
}

/** Leaves out empty rows and columns. */
async function rowsOf(book: Workbook, part: string): Promise<readonly Row[]> {
  const rows: Map<number, string>[] = []
  const used = new Set<number>()
  let row = new Map<number, string>()
  let cell: Attributes = {}
  let [column, value] = [0, '']
  await walk(book.archive, part, {
    skip,
    open(name, attributes) {
      if (name === 'row') [row, column] = [new Map(), 0]
      if (name === 'c') [cell, value, column] = [attributes, '', columnOf(attributes.r) || column + 1]
    },
    text(text, parent) {
      if (parent === 'v' || parent === 't') value += text
    },
    close(name) {
      if (name === 'row' && row.size > 0) rows.push(row)
      if (name !== 'c' || value === '') return
      const text = shown(book, cell, value)
      book.grow(text.length)
      row.set(column, text)
      used.add(column)
    },
  })
  book.grow(8 * rows.length * used.size)
  const columns = [...used].sort((a, b) => a - b)
  return rows.map((cells) => columns.map((at) => cells.get(at) ?? ''))
}

const columnOf = (address = ''): number =>
  [...address.replace(/[^A-Z]/g, '')].reduce((sum, letter) => 26 * sum + letter.charCodeAt(0) - 64, 0)

const daysTo1904 = 1_462

function shown(
  { strings, formats, isFrom1904 }: Workbook,
  { t: type = 'n', s = '0' }: Attributes,
  value: string,
): string {
  const number = Number(value)
  if (type === 's' && strings[number] === undefined) throw new Error('the text of a cell is missing')
  if (type === 's') return strings[number]
  if (type === 'b') return number === 0 ? 'FALSE' : 'TRUE'
  // An error such as #N/A is no answer to learn.
  if (type === 'e') return ''
  if (type !== 'n' || Number.isNaN(number)) return unescaped(value)
  const plain = /^-?\d+$/.test(value) ? value : String(Number(number.toPrecision(15)))
  const code = formats[Number(s)]
  if (code === undefined) return plain
  const isShifted = isFrom1904 && isDateFormat(code) && !/\[[hms]+\]/i.test(code)
  return format(code, isShifted ? number + daysTo1904 : number, { throws: false, invalid: plain }).trim()
}
