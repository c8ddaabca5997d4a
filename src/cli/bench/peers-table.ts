// Formats the rows of `skein bench peers` as a table with medians and ranges.
import { contestantNames, lines } from '../../lab/bench/peers/names.js'
import {
  type Figure,
  fellShort,
  linesOf,
  type PeersResult,
  type PeersRow,
  roundsOf,
  spreadOf,
} from '../../lab/bench/peers/peers-row.js'
import { QUIET_LOAD } from '../../lab/bench/peers/turns.js'
import { bytes, clean } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import { left, right } from '../output/columns.js'
import { resultTable } from './runner.js'

const seconds = (value: number): string =>
  value === Number.POSITIVE_INFINITY ? 'never' : `${value.toFixed(value < 9.95 ? 1 : 0)} s`

type Rounds = readonly PeersRow[]

const column = (title: string, figure: Figure, text = seconds): Column<Rounds> =>
  right(title, (rounds) => {
    const spread = spreadOf(rounds, figure)
    if (spread === null) return ''
    const [median, min, max] = [spread.median, spread.min, spread.max].map(text)
    const inBrief = (end: string) => (end.split(' ')[1] === median.split(' ')[1] ? end.split(' ')[0] : end)
    return min === max ? median : `${median} (${inBrief(min)} to ${inBrief(max)})`
  })

/** Names a turn in a message. */
export const turnText = ({
  contestant,
  line,
  round,
}: Pick<PeersRow, 'contestant' | 'line' | 'round'>): string =>
  `round ${round}, ${contestant === 'alone' ? '' : `${lines[line].title}: `}${contestant}`

/** What a turn gave, in one line. */
export function rowText(row: PeersRow): string {
  if (row.failure !== null)
    return row.finalLoss === undefined
      ? `${turnText(row)} was not measured: ${clean(row.failure)}`
      : `${turnText(row)} did not reach the loss: ${clean(row.failure)}; its loss was ${row.finalLoss.toFixed(3)}`
  const sent = row.bytes === null ? '' : `, ${bytes(row.bytes)}`
  const load = isDisturbed(row) ? `, while other programs used ${row.load?.toFixed(2)} cores` : ''
  return `${turnText(row)}: ${seconds(row.seconds ?? Number.POSITIVE_INFINITY)}${sent}${load}`
}

const isDisturbed = ({ load }: PeersRow): boolean => load !== null && load > QUIET_LOAD

/** The table is at most `width` columns wide; the notes below it may be longer. */
export function peersTable(result: PeersResult, width: number): string[] {
  const { machine, rows, loss, job, patienceSeconds, settings } = result
  const columns: readonly Column<Rounds>[] = [
    left('link', ([{ contestant, line }]) => (contestant === 'alone' ? '' : lines[line].title)),
    left('contestant', ([{ contestant }]) => contestant),
    column(`time to a loss of ${loss}`, 'seconds'),
    column('between clusters', 'bytes', bytes),
    column('worker killed', 'afterWorker'),
    column('coordinator killed', 'afterCoordinator'),
  ]
  const together = contestantNames.filter((name) => name !== 'alone')
  const measured = [
    ...linesOf(rows).flatMap((line) => together.map((name) => roundsOf(rows, name, line))),
    roundsOf(rows, 'alone', 'unlimited'),
  ].filter((rounds) => rounds.length > 0)
  const rounds = new Set(rows.map(({ round }) => round)).size
  return [
    ...resultTable({ machine, rows: measured }, columns, width),
    '',
    `medians of ${rounds} round${rounds === 1 ? '' : 's'}, with ranges in brackets; after a kill, the time until the others take the next step (never: not within ${patienceSeconds} s)`,
    ...(job === undefined
      ? []
      : [
          `dataset: ${clean(job)}; the settings were chosen for 8 MB of a dictionary, a loss of 1.9, and the thin link unless they name another`,
        ]),
    ...Object.entries(settings).map(([name, description]) => `${name}: ${description}`),
    ...rows.filter((row) => row.failure !== null || isDisturbed(row)).map(rowText),
    ...(rows.some(fellShort) ? ['if a run ends above the loss, raise --loss or --stretch'] : []),
  ]
}
