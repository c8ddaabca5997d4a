// Detects the separator and quoting of a table from its first rows.
import Papa from 'papaparse'
import type { Quotes, Separator, TableDialect } from '../corpus/data-file.js'
import { columnIn } from './columns.js'

export type Row = readonly string[]
export const isBlank = (cell: string): boolean => cell.trim() === ''
export const isEmpty = (row: Row): boolean => row.every(isBlank)

const separators: readonly Separator[] = [',', ';', '\t', '|']
/** Number of rows used to choose the separator. */
const rowsCompared = 50

/** Options for the parser, whose input already has Unix line endings. */
export const parsing = ({ separator, quotes }: Omit<TableDialect, 'kind'>) => ({
  delimiter: separator,
  newline: '\n' as const,
  ...(quotes === 'escaped' && { escapeChar: '\\' }),
  ...(quotes === 'letters' && { fastMode: true }),
})

export function detectDialect(beginning: string): TableDialect {
  const text = beginning.replace(/\r\n?/g, '\n')
  // Excel's way of stating the separator.
  const told = /^sep=([,;\t|])\s*$/im.exec(text.split('\n', 1)[0])?.[1] as Separator | undefined
  const among = told === undefined ? separators : [told]
  const usual = best(among.map((separator) => fitOf(text, { separator, quotes: 'doubled' }, rowsCompared)))
  const whole = fitOf(text, usual.form)
  if (!whole.isFaulty) return { kind: 'table', ...usual.form }
  const others = (['escaped', 'letters'] satisfies Quotes[]).flatMap((quotes) =>
    among.map((separator) => fitOf(text, { separator, quotes })),
  )
  return { kind: 'table', ...best([whole, ...others]).form }
}

interface Fit {
  readonly form: Omit<TableDialect, 'kind'>
  /** Share of the rows that have the most common number of cells. */
  readonly share: number
  /** Whether some rows have misplaced quotes. */
  readonly isFaulty: boolean
}

/**
 * Whether quotes enclose a cell, or open one that continues on the next line. Either shows that quotes are not ordinary
 * characters in this table.
 */
const isQuoted = (cell: string): boolean => /^"([^"]|"")*"?$/.test(cell)

const best = (fits: readonly Fit[]): Fit => fits.reduce((one, next) => (next.share > one.share ? next : one))

function fitOf(text: string, form: Fit['form'], preview = 0): Fit {
  const { data, errors } = Papa.parse<string[]>(text, { ...parsing(form), preview })
  const faulty = new Set(errors.flatMap(({ code, row }) => (code === 'InvalidQuotes' ? [row] : [])))
  const isMeant = (row: Row, i: number): boolean =>
    form.quotes === 'letters' ? !row.some(isQuoted) : !faulty.has(i)
  // The last row may be cut off, and is ignored unless a stray quote made it absorb others.
  const end = faulty.has(data.length - 1) ? data.length : Math.max(1, data.length - 1)
  const rows = data
    .slice(0, end)
    .flatMap((row, i) => (isEmpty(row) ? [] : [{ width: row.length, isMeant: isMeant(row, i) }]))
  const usual = rows.map(({ width }) => width).sort((a, b) => a - b)[rows.length >> 1] ?? 1
  const fitting = rows.filter((row) => row.width === usual && row.isMeant).length
  return { form, share: usual === 1 ? 0 : fitting / rows.length, isFaulty: faulty.size > 0 }
}

/**
 * Recognises a table without a telling extension: its first line must name the column, and the next rows must
 * have as many cells. Null otherwise.
 */
export function tableIn(text: string, column: string): TableDialect | null {
  const [line] = text.split(/[\r\n]/, 1)
  if (!separators.some((separator) => line.includes(separator))) return null
  const form = detectDialect(text)
  const { data } = Papa.parse<string[]>(text.replace(/\r\n?/g, '\n'), { ...parsing(form), preview: 8 })
  // The last row may be cut off.
  const rows = data.slice(0, Math.max(2, data.length - 1)).filter((row) => !isEmpty(row))
  const [names = []] = rows
  const isTable =
    rows.length > 1 &&
    names.length > 1 &&
    !names.some(isBlank) &&
    columnIn(names, column) !== undefined &&
    rows.every((row) => row.length === names.length)
  return isTable ? form : null
}
