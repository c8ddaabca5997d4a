// The rows of a sweep as a table: fitted to the terminal, or complete in Markdown.

import { settingLabel } from '../../protocol/swarmfile/sweep.js'
import { bytes, clean, count, loss, percent, width } from '../../views/format/format.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import type { Row } from './row.js'
import type { Speedup } from './speedup.js'
import type { Stat } from './statistics.js'

/** Columns that are easier to spare than this are only in the complete table. */
const maxSpare = 2

/** The columns that answer a lab's question: which row is better, and at what cost. */
const mainColumns = (rows: readonly Row[]): Column<Row>[] =>
  columnsOf(rows).filter(({ spare, text }) => spare <= maxSpare && rows.some((row) => text(row) !== ''))

/** The main results, aligned. @param columns width of the terminal; the least important are omitted if necessary */
export function terminalTable(rows: readonly Row[], columns = Infinity): readonly string[] {
  const cleaned = mainColumns(rows).map((one) => ({
    ...one,
    title: clean(one.title),
    text: (row: Row) => clean(one.text(row)),
  }))
  return [...tableLines(rows, cleaned, columns), '', `${seedsText(rows)}; losses in nats.`]
}

const coversFewer = ({ seeds: { length }, diverged, secondsToTarget, reachedTarget }: Row): boolean =>
  diverged > 0 || (secondsToTarget !== null && reachedTarget < length)

function seedsText(rows: readonly Row[]): string {
  const seeds = rows[0]?.seeds ?? []
  if (rows.some((row) => row.seeds.join() !== seeds.join())) return 'The seeds differ between rows'
  return seeds.length === 1
    ? `Seed ${seeds[0]} only`
    : `Mean ± standard deviation over seeds ${seeds.join(', ')}${rows.some(coversFewer) ? ', or as many as a cell says' : ''}`
}

/** The columns with their titles, whether they contain words, and their cells from top to bottom. */
export const tableColumns = (rows: readonly Row[], which: 'main' | 'all' = 'all') =>
  (which === 'main' ? mainColumns : columnsOf)(rows).map(({ title, align, text }) => ({
    title,
    isWords: align === 'left',
    cells: rows.map((row) => clean(text(row))),
  }))

/** All columns, followed by an explanation of the numbers. @param isAligned pads the cells, for reading as plain text */
export function markdownTable(rows: readonly Row[], isAligned = false): string {
  const columns = tableColumns(rows).map(({ title, isWords, cells }) => {
    const texts = [title, isWords ? '---' : '---:', ...cells].map(escaped)
    if (!isAligned) return texts
    const widest = Math.max(...texts.map(width))
    return texts.map((text, line) => {
      const padding = (line === 1 ? '-' : ' ').repeat(widest - width(text))
      return isWords ? text + padding : padding + text
    })
  })
  const lines = columns[0].map((_, line) => `| ${columns.map((texts) => texts[line]).join(' | ')} |`)
  return [...lines, '', legend(rows), ''].join('\n')
}

const escaped = (text: string): string => text.replaceAll('|', '\\|')

/** Explains the numbers in the table. */
export function legend(rows: readonly Row[]): string {
  const parts = [
    seedsText(rows),
    `losses in nats, at the end${rows.length > 1 ? ', and after equal numbers of local updates, tokens, seconds or bytes of contributions' : ''}`,
    ...(hasBaseline(rows)
      ? [
          `"vs. baseline" is the difference from ${settingLabel(rows[0].baseline ?? {})} with the same seed, "time to match" the time until its final loss was reached, "speedup" the baseline's own time divided by that`,
        ]
      : []),
    ...(soonerNames(rows).length > 0
      ? [
          '"speedup over" is the factor by which a run can be shortened and still reach the final loss of that row, or by which that row has to be lengthened, interpolated between runs of several lengths',
        ]
      : []),
    '"staleness" is the number of versions that a contribution missed; every contribution creates a version, even within a synchronous round',
    '"sent" and "received" exclude leaders, "by leaders" is what leaders sent, "between clusters" is what all peers sent to other clusters',
    ...(rows.some(({ diverged }) => diverged > 0)
      ? ['runs that diverged are excluded from all other columns']
      : []),
    `computed by skein ${[...new Set(rows.flatMap(({ versions }) => versions.map(versionText)))].join(' and ')}`,
  ]
  return `${parts.join('; ')}.`
}

export const versionText = (version: string | null): string => version ?? '(earlier version)'

const hasBaseline = (rows: readonly Row[]): boolean =>
  rows.some(({ versusBaseline }) => versusBaseline !== null)

type Text = (row: Row) => string

const column = (title: string, spare: number, text: Text): Column<Row> => ({
  title,
  align: 'right',
  spare,
  text,
})
const words: typeof column = (...given) => ({ ...column(...given), align: 'left' })

function columnsOf(rows: readonly Row[]): readonly Column<Row>[] {
  const axes = Object.keys(rows[0]?.settings ?? {})
  const isTuned = rows.some(({ grid }) => Object.keys(grid).length > 0)
  return [
    ...(axes.length === 0 ? [words('method', 0, ({ method }) => method)] : []),
    ...axes.map((axis) => words(axis, 0, ({ settings }) => settings[axis])),
    ...(isTuned ? [words('tuned', 5, tunedText)] : []),
    column('loss', 0, lossText),
    ...(rows.some(({ accuracy }) => accuracy !== null)
      ? [column('accuracy', 1, (row) => cell(row.accuracy, percent))]
      : []),
    ...(hasBaseline(rows) ? againstBaseline : []),
    ...soonerNames(rows).map((name) =>
      column(`speedup over ${name}`, 1, ({ sooner }) => soonerText(sooner?.[name])),
    ),
    ...(rows.some(({ passes }) => passes != null)
      ? [column('epochs', 3, (row) => cell(row.passes ?? null, (epochs) => epochs.toFixed(1)))]
      : []),
    column('seconds', 1, (row) => cell(row.seconds, seconds)),
    column('steps/s', 4, (row) => cell(row.stepsPerSecond, (steps) => steps.toFixed(2))),
    // A single row has nothing to be compared with.
    ...(rows.length > 1 ? atEqual(rows) : []),
    ...amountColumns,
    column('between clusters', differInTraffic(rows) ? 2 : 8, (row) => cell(row.interClusterBytes, bytes)),
    column('diverged', 2, ({ diverged, seeds }) => (diverged === 0 ? '' : `${diverged} of ${seeds.length}`)),
    column('seeds', 9, ({ seeds }) => seeds.join(', ')),
  ]
}

const soonerNames = (rows: readonly Row[]): string[] => [
  ...new Set(rows.flatMap(({ sooner = {} }) => Object.keys(sooner))),
]

function soonerText(sooner: Speedup | null | undefined): string {
  if (sooner === undefined) return ''
  if (sooner === null) return 'never'
  return `${sooner.isAtLeast ? 'at least ' : sooner.isAtMost ? 'at most ' : ''}${sooner.times.toFixed(1)}x`
}

/** Says so if a figure covers only some of its row's seeds. */
const ofSeeds = (text: string, { seeds: { length } }: Row, covered = length): string =>
  text === '' || covered === length ? text : `${text} (${covered} of ${length})`

const againstBaseline: readonly Column<Row>[] = [
  column('vs. baseline', 1, (row) => ofSeeds(cell(row.versusBaseline, signed, loss), row, row.paired)),
  column('time to match', 1, (row) => ofSeeds(cell(row.secondsToTarget, seconds), row, row.reachedTarget)),
  column('speedup', 1, (row) =>
    ofSeeds(
      cell(row.timesSooner, (times) => `${times.toFixed(2)}x`),
      row,
      row.reachedTarget,
    ),
  ),
]

/** With a baseline, the speedup compares the rows in time. */
const atEqual = (rows: readonly Row[]): readonly Column<Row>[] => [
  column('at equal updates', 6, ({ lossAtEqual }) => cell(lossAtEqual.updates?.loss ?? null, loss)),
  column('at equal tokens', 6, ({ lossAtEqual }) => cell(lossAtEqual.tokens?.loss ?? null, loss)),
  column('at equal time', hasBaseline(rows) ? 5 : 2, ({ lossAtEqual }) =>
    cell(lossAtEqual.seconds?.loss ?? null, loss),
  ),
  column('at equal bytes', 7, ({ lossAtEqual }) => cell(lossAtEqual.bytes?.loss ?? null, loss)),
]

function differInTraffic(rows: readonly Row[]): boolean {
  const sent = rows.map(({ interClusterBytes }) => interClusterBytes?.mean ?? 0).filter((one) => one > 0)
  return Math.max(...sent) > 2 * Math.min(...sent)
}

const amountColumns: readonly Column<Row>[] = [
  column('local updates', 4, (row) => cell(row.localUpdates, count)),
  column('tokens', 7, (row) => cell(row.tokens, count)),
  column('server updates', 7, (row) => cell(row.serverUpdates, count)),
  column('steps/round', 3, (row) => cell(row.meanSteps, (steps) => steps.toFixed(1))),
  column('staleness', 3, ({ meanStaleness, maxStaleness }) =>
    maxStaleness === null ? '' : `${cell(meanStaleness, (mean) => mean.toFixed(2))}, at most ${maxStaleness}`,
  ),
  column('sent', 8, (row) => cell(row.bytesUp, bytes)),
  column('received', 8, (row) => cell(row.bytesDown, bytes)),
  column('by leaders', 8, (row) => cell(row.leaderBytesUp, bytes)),
]

/** `1.882 ± 0.004`; the deviation is omitted if it rounds to zero. */
function cell(stat: Stat | null, text: (value: number) => string, deviation = text): string {
  if (stat === null) return ''
  const { mean, sd } = stat
  return sd === null || deviation(sd) === deviation(0) ? text(mean) : `${text(mean)} ± ${deviation(sd)}`
}

const seconds = (value: number): string => value.toFixed(value < 100 ? 1 : 0)
const signed = (difference: number): string => `${difference > 0 ? '+' : ''}${loss(difference)}`

const lossText: Text = (row) =>
  row.loss === null ? 'diverged' : ofSeeds(cell(row.loss, loss), row, row.seeds.length - row.diverged)

/** `outer.learningRate 0.7 of 0.35, 0.7, 1` */
const tunedText: Text = ({ tuned, grid }) =>
  Object.entries(grid)
    .map(
      ([key, values]) =>
        `${key.replace(/^run\./, '')} ${written(tuned[key])} of ${values.map(written).join(', ')}`,
    )
    .join('; ')

const written = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value))
