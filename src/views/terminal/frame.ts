// Composes a frame of the live view as text, without touching the terminal.

import { describeFaultTolerance } from '../../protocol/core/ledger/configuration.js'
import { apartText } from '../format/apart-text.js'
import { timeLeft } from '../format/clock.js'
import {
  bar,
  clean,
  count,
  cut,
  duration,
  loss,
  lossUnit,
  progressText,
  quality,
  speed,
  width,
  wrap,
} from '../format/format.js'
import { modelFacts } from '../format/model-text.js'
import { bytesIfKnown, intervalText } from '../format/numbers.js'
import { preparation } from '../format/preparation.js'
import { recipeText } from '../format/recipe-text.js'
import { awaitedText } from '../format/sites-text.js'
import { activityOf, type PeerView } from '../state/peer-view.js'
import { longestPreparing, type PreparingPeer, progressOf } from '../state/progress.js'
import type { SwarmState } from '../state/swarm-state.js'
import { lossChart } from './chart.js'
import { clusterTableLines } from './clusters-table.js'
import type { Colors } from './screen.js'
import { siteLines } from './sites-table.js'
import { type Column, tableLines } from './table.js'

export interface FrameSize {
  readonly columns: number
  readonly rows: number
}

// A taller chart would show nothing more, and a lower one would show nothing useful.
const TALLEST_CHART = 10
const LOWEST_CHART = 5

/**
 * The lines of a frame that fits the given size. The least important parts are dropped first.
 *
 * @param spare further rows that it may take if it would otherwise have to cut a table
 */
export function frameLines(
  state: SwarmState,
  notes: readonly string[],
  { columns, rows }: FrameSize,
  colors: Colors,
  spare = 0,
): string[] {
  const lead = leadLine(state)
  const awaited = state.homes && awaitedText(state.homes)
  const warning = (text: string) => wrap(clean(text), columns).map((line) => colors.yellow(line))
  const head = [
    colors.bold(cut(title(state, columns), columns)),
    cut(progressLine(state, columns), columns),
    ...(lead === null ? [] : [cut(lead, columns)]),
    ...[...apartLines(state), ...(awaited === null ? [] : [awaited])].flatMap(warning),
  ]
  const others = [siteLines(state.homes?.homes ?? [], columns), clusterTableLines(state.byCluster, columns)]
  const tables = [
    peerTable(state, columns, colors),
    ...others.flatMap(([header, ...lines]) => (lines.length === 0 ? [] : [[colors.dim(header), ...lines]])),
  ]
  const table = tables.flatMap((lines) => ['', ...lines]).slice(1)
  const losses = lossLine(state, columns, colors)
  const tail = [...notes.flatMap(warning), colors.dim(cut('Ctrl-C saves and stops', columns))]
  // The 2 stands for the blank lines around the table.
  const fixed = head.length + table.length + losses.length + tail.length + 2
  const recipe =
    state.tuned !== null && rows - fixed > LOWEST_CHART ? [cut(recipeText(state.tuned), columns)] : []
  const room = rows - fixed - recipe.length
  const chart =
    room >= LOWEST_CHART
      ? lossChart(state, columns, Math.min(TALLEST_CHART, room), colors.isColorSupported)
      : []
  if (fixed <= rows) return [...head, ...recipe, '', ...table, '', ...losses, ...chart, ...tail]
  const fitted = fittedTables(tables, rows + spare - head.length - losses.length - tail.length, colors)
  return fitted === null
    ? shortened(head, table, losses, rows + spare, colors)
    : [...head, ...fitted, ...losses, ...tail]
}

/** Cuts the longest tables until all fit. Null if that would leave one without a row. */
function fittedTables(tables: readonly (readonly string[])[], rows: number, colors: Colors): string[] | null {
  for (let most = Math.max(3, rows); most >= 3; most--) {
    const lines = tables.flatMap((table) =>
      table.length <= most
        ? table
        : [...table.slice(0, most - 1), colors.dim(`and ${table.length - most + 1} more`)],
    )
    if (lines.length <= rows) return lines
  }
  return null
}

/** Fits a terminal with very few rows: the heading first, then the losses, then the peers. */
function shortened(
  head: readonly string[],
  table: readonly string[],
  losses: readonly string[],
  rows: number,
  colors: Colors,
): string[] {
  const all = [...head, ...losses, ...table]
  if (all.length <= rows) return all
  const hidden = all.length - rows + 1
  return rows < 2
    ? all.slice(1, 1 + rows)
    : [...all.slice(0, rows - 1), colors.dim(`and ${hidden} more ${hidden === 1 ? 'line' : 'lines'}`)]
}

function title(state: SwarmState, columns: number): string {
  if (state.name === null) return 'skein: starting'
  const parts = [
    `skein: ${clean(state.name)}`,
    // Without the model's owner, there is room for the rest in 80 columns.
    ...(state.config === null ? [] : modelFacts(state.config, state.base?.split('/').at(-1)).map(clean)),
    state.parameters === null ? undefined : `${count(state.parameters)} parameters`,
    state.run === null ? undefined : `run ${state.run.slice(0, 8)}`,
    state.resumed ? 'resumed' : undefined,
  ].filter((part) => part !== undefined)
  while (parts.length > 2 && width(parts.join(' · ')) > columns) parts.pop()
  return parts.join(' · ')
}

function progressLine(state: SwarmState, columns: number): string {
  const elapsed = duration((state.nowMs ?? 0) - (state.startedMs ?? 0))
  const preparing = longestPreparing(state)
  if (preparing !== null) return preparingLine(preparing, columns)
  const progress = progressOf(state)
  if (progress === null) return `version ${state.version}, ${elapsed} elapsed`
  const left =
    state.times === null || state.finished !== null ? '' : `, ${timeLeft(state.times, state.nowMs ?? 0)}`
  const words = `${progressText(progress)}, ${elapsed} elapsed${left}`
  return progress.share === null ? words : withBar(progress.share, words, columns)
}

/** What a run is waiting for before it begins. */
function preparingLine(
  { name, preparing: { doing, share, leftMs } }: PreparingPeer,
  columns: number,
): string {
  return withBar(share, `${clean(name)} is ${preparation(doing)}, about ${duration(leftMs)} left`, columns)
}

function withBar(share: number, words: string, columns: number): string {
  const room = Math.min(20, columns - words.length - 3)
  return room < 5 ? words : `${bar(share, room)} ${words}`
}

/** Who leads, and who votes if that is known: a plain worker is not told. */
function leadLine({ leader, term, voters, nextVoters, wasLedElsewhere }: SwarmState): string | null {
  if (voters.length === 0 && !wasLedElsewhere) return null
  const leads = leader === null ? 'no leader' : `${clean(leader)} leads term ${term}`
  if (voters.length === 0) return leads
  const next = nextVoters === null ? '' : ` (next: ${nextVoters.map(clean).join(', ')})`
  return `${leads}; voters ${voters.map(clean).join(', ')}${next}: ${describeFaultTolerance(voters.length)}`
}

/** Peers in the same branch say the same. */
const apartLines = ({ peers }: SwarmState): string[] => [
  ...new Set(
    peers.flatMap((peer) => (activityOf(peer) === 'apart' && peer.apart ? apartText(peer.apart) : [])),
  ),
]

const peerColumns = (leader: string | null): readonly Column<PeerView>[] => [
  { title: 'peer', align: 'left', spare: 0, text: (peer) => cut(clean(peer.name), 14) },
  { title: 'cluster', align: 'left', spare: 3, text: (peer) => cut(clean(peer.cluster ?? ''), 12) },
  { title: 'role', align: 'left', spare: 1, text: (peer) => role(peer, leader) },
  { title: 'doing', align: 'left', spare: 2, text: (peer) => clean(activityOf(peer)) },
  { title: 'ver', align: 'right', spare: 1, text: (peer) => String(peer.version ?? '') },
  {
    title: 'steps',
    align: 'right',
    spare: 0,
    text: (peer) => (peer.assigned === null ? '' : `${peer.isHere ? peer.step : '-'}/${peer.assigned}`),
  },
  { title: 'loss', align: 'right', spare: 4, text: (peer) => (peer.loss ? loss(peer.loss) : '') },
  {
    title: 'step/s',
    align: 'right',
    spare: 1,
    text: (peer) => (peer.lastSpeed === null ? '' : speed(peer.lastSpeed)),
  },
  { title: 'stale', align: 'right', spare: 2, text: (peer) => String(peer.staleness ?? '') },
  { title: 'sent', align: 'right', spare: 3, text: (peer) => bytesIfKnown(peer.bytesSent) },
  { title: 'received', align: 'right', spare: 5, text: (peer) => bytesIfKnown(peer.bytesReceived) },
]

function role({ name, replica }: PeerView, leader: string | null): string {
  if (name === leader) return 'leader'
  return replica ? 'replica' : 'worker'
}

function peerTable({ peers, leader }: SwarmState, columns: number, colors: Colors): string[] {
  const [header, ...lines] = tableLines(peers, peerColumns(leader), columns)
  const colored = (line: string, peer: PeerView): string => {
    if (['left', 'absent', 'killed', 'gone'].includes(activityOf(peer))) return colors.dim(line)
    return peer.name === leader ? colors.bold(line) : line
  }
  return [colors.dim(header), ...lines.map((line, at) => colored(line, peers[at]))]
}

function lossLine(state: SwarmState, columns: number, colors: Colors): string[] {
  const training = state.training.at(-1)
  const validation = state.validation.at(-1)
  const latest = validation ?? training
  if (latest === undefined) return [cut('loss: none measured yet', columns)]
  const figure = `${loss(latest.loss)} at version ${latest.version}`
  const trained = training ? `training ${loss(training.loss)}${validation ? ', ' : ''}` : ''
  const counts = validation?.exact ? ` of ${validation.exact.of}, CI ${intervalText(validation.exact)}` : ''
  const validated = validation ? `validation ${figure} (${quality(validation).join(' ')}${counts})` : ''
  // A narrow terminal goes without the unit, and then gets only the latest loss.
  const label = [`loss, ${lossUnit(validation)}: `, 'loss: '].find(
    (text) => width(text + trained + validated) <= columns,
  )
  return [
    label === undefined
      ? cut(`loss ${figure}`, columns)
      : label + colors.cyan(trained) + colors.green(validated),
  ]
}
