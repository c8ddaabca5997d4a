// Formats the status of a run as text.

import { apartText, rejoinedText } from '../../views/format/apart-text.js'
import { bytes, clean, cut, duration } from '../../views/format/format.js'
import { recipeText, sharingTexts } from '../../views/format/recipe-text.js'
import { clusterTableLines } from '../../views/terminal/clusters-table.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import { timeTableLines } from '../../views/terminal/time-table.js'
import { left, right } from './columns.js'
import type { KnownPeer, Overview } from './overview.js'

/** Peers write their status once a second; if a running peer's is older than this, it hangs. */
const FRESH_SECONDS = 5

/** @param width maximum width of the table; other lines may be longer */
export function statusLines(overview: Overview, width: number): string[] {
  const { from, run, epoch: generation, version, committed, refusals, revoked, peers } = overview
  const here = peers.some(({ up }) => up)
  const isApart = peers.some(({ up, own }) => up && own?.apart !== undefined)
  const refused = Object.entries(refusals).map(([what, count]) => `${clean(what)} ${count}`)
  const table = clusterTableLines(overview.byCluster, width)
  // A worker knows the voters only from that table.
  const voters = overview.voters === null && table.length > 0 ? [] : voterFacts(overview, isApart)
  const facts = [
    ...(overview.finished === null
      ? [['leader', leaderText(overview, here)], ...waitingFacts(overview), ...voters]
      : [['finished', clean(overview.finished)]]),
    ['version', `${version}; ${committed} ledger entries committed`],
    ...(generation === 0
      ? []
      : [['recovered', `${generation === 1 ? 'once' : `${generation} times`} by force`]]),
    ...recipeFacts(overview),
    ...(overview.bottleneck === null ? [] : [['bottleneck', clean(overview.bottleneck)]]),
    ...gatewayFacts(overview),
    ...peers.flatMap(apartFacts),
    ...overview.doubted.map(({ who, refusals, reason }) => [
      'doubted',
      `${clean(who)}, refused ${refusals === 1 ? 'once' : `${refusals} times in a row`}: ${clean(reason)}`,
    ]),
    ...revoked.map(({ who, reason }) => ['revoked', `${clean(who)}: ${clean(reason)}`]),
    ...(refused.length === 0 ? [] : [['refused', refused.join(', ')]]),
  ]
  return [
    `run ${run.slice(0, 8)}, as reported by ${clean(from)}`,
    ...facts.map(factLine),
    '',
    ...[table, timeTableLines(overview.timeSpent, width)].flatMap((lines) =>
      lines.length === 0 ? [] : [...lines, ''],
    ),
    ...tableLines(peers, columns, width),
    ...remarks(peers),
  ]
}

const waitingFacts = ({ waitsFor }: Overview): string[][] =>
  waitsFor === undefined ? [] : [['waits for', `${waitsFor.map(clean).join(', ')}, to elect a leader`]]

function recipeFacts({ recipe }: Overview): string[][] {
  if (recipe === null) return []
  return [
    ['recipe', recipeText(recipe)],
    ['why', clean(recipe.reason)],
    ...sharingTexts(recipe.teams).map((text) => ['steps', clean(text)]),
  ]
}

function apartFacts({ name, up, own }: KnownPeer): string[][] {
  if (up && own?.apart !== undefined) return [['leaderless', `${clean(name)}: ${apartText(own.apart)}`]]
  return own?.rejoined === undefined ? [] : [['rejoined', `${clean(name)}: ${rejoinedText(own.rejoined)}`]]
}

const factLine = ([label, value]: string[]): string => `  ${label.padEnd(12)}${value}`

function leaderText({ leader, term, leads }: Overview, here: boolean): string {
  if (!here)
    return leader === null
      ? 'none, as no peer is running'
      : `none, as no peer is running; ${clean(leader)} led term ${term} when last seen`
  if (leader === null) return `none; the latest term is ${term}`
  return `${clean(leader)} leads term ${term}${leads === null ? '' : ` (${clean(leads)})`}`
}

function voterFacts({ voters, next, tolerance, canGoOn, ifLost }: Overview, isApart: boolean): string[][] {
  if (voters === null) return [['voters', 'unknown, as this peer keeps no ledger; ask a replica']]
  const names = (set: readonly string[]) => set.map(clean).join(', ')
  return [
    ['voters', `${names(voters)}: ${tolerance ?? ''}`],
    ...(next === null ? [] : [['next voters', `${names(next)}, once both sets have agreed`]]),
    ...(canGoOn === false
      ? [['', `without a majority of the voters the run ${isApart ? 'has no leader' : 'cannot continue'}`]]
      : []),
    ...(canGoOn === true ? ifLost.map(({ name, what }) => ['', `if ${clean(name)} fails: ${what}`]) : []),
  ]
}

const ways = {
  public: 'at a public address',
  relayed: 'via a relay',
  lan: 'on the same network',
  none: '',
} as const

/** The peer through which other clusters reach each one; not needed if there is only one cluster. */
function gatewayFacts({ gateways, peers, finished }: Overview): string[][] {
  // A peer that has stopped, or whose run has, has no connections to go by.
  if (finished !== null || gateways.length < 2 || !peers.some(({ up, own }) => up && own !== null)) return []
  return gateways.map(({ cluster, gateway, by }) => [
    'gateway',
    gateway === null
      ? `${clean(cluster)} has none: no member can be reached from other networks; start one with --internet, --relay, --upnp or --announce`
      : `${clean(cluster)} is reached through ${clean(gateway)}, ${ways[by]}`,
  ])
}

const columns: readonly Column<KnownPeer>[] = [
  left('peer', ({ name }) => cut(clean(name), 20)),
  left('cluster', ({ cluster }) => cut(clean(cluster), 16), 2),
  left('role', ({ role }) => role),
  left('doing', activity),
  right('term', ({ own }) => String(own?.term ?? ''), 3),
  right('version', ({ own, version }) => String(own?.version ?? version ?? ''), 1),
  right('rounds', ({ rounds }) => String(rounds ?? ''), 2),
  right('entries', ({ own }) => String(own?.committed ?? ''), 4),
  left('path', ({ path }) => path?.kind ?? '', 5),
  right('round trip', ({ path }) => milliseconds(path?.roundTripMs), 6),
  right('peak rate', ({ path }) => perSecond(path?.bytesPerSecond), 7),
  right('reported', told),
]

function activity({ up, own, paused }: KnownPeer): string {
  if (paused) return 'paused'
  if (!up) return own === null ? 'gone' : 'not running'
  if (own === null) return 'online'
  return own.apart === undefined ? clean(own.phase) : `${own.apart.steps} steps without a leader`
}

const milliseconds = (ms: number | null | undefined): string => (ms == null ? '' : `${ms} ms`)

const perSecond = (count: number | null | undefined): string => (count == null ? '' : `${bytes(count)}/s`)

function told({ ageSeconds }: KnownPeer): string {
  return ageSeconds === null ? 'by others' : `${duration(ageSeconds * 1000)} ago`
}

function remarks(peers: readonly KnownPeer[]): string[] {
  const stopped = peers.filter(({ up, own }) => !up && own !== null)
  const silent = peers.filter(({ up, ageSeconds }) => up && ageSeconds !== null && ageSeconds > FRESH_SECONDS)
  const names = (some: readonly KnownPeer[]) => some.map(({ name }) => clean(name)).join(', ')
  return [
    ...(stopped.length === 0 ? [] : [`not running, shown as last reported: ${names(stopped)}`]),
    ...(silent.length === 0 ? [] : [`running, but not responding: ${names(silent)}`]),
  ]
}
