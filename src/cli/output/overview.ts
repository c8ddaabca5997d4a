// Combines what the peers report into the status of a run: who leads, who votes, and what losing each voter would mean.

import type { PeerId } from '../../base/ids.js'
import { type Gateway, gatewaysOf } from '../../protocol/core/leading/membership/gateways.js'
import { describeFaultTolerance, isMajority } from '../../protocol/core/ledger/configuration.js'
import type { ClusterRow, Tuned } from '../../protocol/core/reports.js'
import type { NamedPeer, PeerStatus, StatusPath } from '../../protocol/ports/status.js'
import { bottleneckText, byMachine, type MachineTime } from '../../views/state/bottleneck.js'
import { knowsRounds, peerOf, type SwarmState } from '../../views/state/swarm-state.js'

/** What is known about one peer. */
export interface KnownPeer {
  readonly name: string
  readonly id: PeerId
  readonly cluster: string
  readonly role: Role
  /** Whether it is online: judged by its process if that is on this machine, otherwise as reported by another peer. */
  readonly up: boolean
  /** Set if its user has paused it. */
  readonly paused?: true
  /** Its applied rounds, and its version: its own, or that of its latest round. Absent unless the run folder tells. */
  readonly rounds?: number
  readonly version?: number
  /** Its own status; null if it was not asked. */
  readonly own: PeerStatus | null
  /** Age of that status. */
  readonly ageSeconds: number | null
  /** Its connection to the best-informed peer; null for that peer itself, and without a connection. */
  readonly path: StatusPath | null
}

type Role = 'leader' | 'voter' | 'replica' | 'worker'

export interface Loss {
  readonly name: string
  readonly goesOn: boolean
  readonly what: string
}

/** The status of a run. */
export interface Overview {
  /** The run folder or address that was asked. */
  readonly from: string
  readonly run: string
  readonly epoch: number
  readonly term: number
  readonly leader: string | null
  /** Why this peer leads, if known. */
  readonly leads: string | null
  readonly voters: readonly string[] | null
  /** The next set of voters, while both sets have to agree. */
  readonly next: readonly string[] | null
  readonly tolerance: string | null
  /** Whether a majority of the voters is online. */
  readonly canGoOn: boolean | null
  readonly ifLost: readonly Loss[]
  readonly version: number
  readonly committed: number
  /** Why the run is finished; null if it is not. */
  readonly finished: string | null
  /** The absent voters, if no leader can be elected without them. */
  readonly waitsFor?: readonly string[]
  /** What the run's recipe chose, and why; null without one. */
  readonly recipe: Tuned | null
  /** Peers that were revoked, by name if known, otherwise by id. */
  readonly revoked: readonly { readonly who: string; readonly reason: string }[]
  /** Peers whose latest contributions were refused. */
  readonly doubted: readonly { readonly who: string; readonly reason: string; readonly refusals: number }[]
  /** The peer through which other clusters reach each one. */
  readonly gateways: readonly Gateway[]
  /** Empty with a single cluster. */
  readonly byCluster: readonly ClusterRow[]
  /** How each machine has spent its time since its last start. */
  readonly timeSpent: readonly MachineTime[]
  /** What costs the swarm most, and the remedy; null until a machine has trained. */
  readonly bottleneck: string | null
  /** What was refused and how often, summed over all peers that were asked. */
  readonly refusals: Readonly<Record<string, number>>
  readonly peers: readonly KnownPeer[]
}

/** The status that a peer reported, and whether it is running. */
export interface ReportedStatus {
  readonly status: PeerStatus
  readonly running: boolean
}

/** @param told at least one status; for facts about the whole run, the best-informed peer is believed */
export function overviewOf(from: string, told: readonly ReportedStatus[], now: Date): Overview {
  const informed = bestInformed(told)
  const { status: best, running } = informed
  const { run, epoch, term, leader, leads, voters, next, tolerance, version, committed, members } = best
  const peers = knownPeers(told, informed, now)
  const here = peers.flatMap(({ up, id }) => (up ? [id] : []))
  const current = told.filter((one) => one.running === running)
  const timeSpent = byMachine(current.flatMap(({ status }) => status.timeSpent ?? []))
  const sets = voters === null ? null : { voters, next }
  const named = <One extends { readonly who: string }>(one: One) => ({
    ...one,
    who: members.find(({ id }) => id === one.who)?.name ?? one.who,
  })
  return {
    from,
    run,
    epoch,
    term,
    leader: leader?.name ?? null,
    leads,
    voters: voters?.map(({ name }) => name) ?? null,
    next: next?.map(({ name }) => name) ?? null,
    tolerance:
      next === null ? ((sets && toleranceNow(sets, here)) ?? tolerance) : jointTolerance(voters, next),
    canGoOn: sets === null ? null : hasMajority(sets, here),
    ifLost: sets === null ? [] : losses(sets, here),
    version,
    committed,
    finished: best.finished ?? null,
    ...(running && best.waitsFor && { waitsFor: best.waitsFor }),
    recipe: best.tuned ?? null,
    revoked: best.revoked.map(named),
    doubted: (best.doubted ?? []).map(named),
    byCluster: best.byCluster ?? [],
    timeSpent,
    bottleneck: timeSpent.length === 0 ? null : bottleneckText(timeSpent),
    gateways: gatewaysOf(best),
    refusals: addCounts(told.map(({ status }) => status.refusals)),
    peers,
  }
}

/** Adds what only the run's history tells about the peers. */
export function withRounds(overview: Overview, state: SwarmState): Overview {
  if (!knowsRounds(state)) return overview
  const peers = overview.peers.map((peer) => {
    const { contributions: rounds, version } = peerOf(state, peer.name)
    return { ...peer, rounds, version: peer.own?.version ?? version ?? undefined }
  })
  return { ...overview, peers }
}

/**
 * The best-informed peer: a running one rather than a stopped one, then the one with the later term, the leader itself,
 * and the one with the longer ledger.
 */
function bestInformed(told: readonly ReportedStatus[]): ReportedStatus {
  const rank = (one: ReportedStatus) => {
    const { epoch, voters, term, leader, committed } = one.status
    const leads = Number(leader?.id === one.status.id)
    return [Number(one.running), epoch, Number(voters !== null), term, leads, committed]
  }
  return [...told].sort((a, b) => compare(rank(b), rank(a)))[0]
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((value, place) => value !== b[place])
  return at < 0 ? 0 : a[at] - b[at]
}

/** The peers that were asked, and the others that the best-informed one knows. */
function knownPeers(
  told: readonly ReportedStatus[],
  { status: best, running: isCurrent }: ReportedStatus,
  now: Date,
): KnownPeer[] {
  const pathTo = (peer: PeerId) => best.paths.find(({ id }) => id === peer) ?? null
  const asked = told.map(({ status, running }): KnownPeer => {
    const { name, id, cluster } = status
    const ageSeconds = Math.max(0, (now.getTime() - Date.parse(status.time)) / 1000)
    return {
      name,
      id,
      cluster,
      role: roleOf(id, best, status.voters !== null),
      up: running,
      ...(running && status.phase === 'paused' && { paused: true }),
      own: status,
      ageSeconds,
      path: running ? pathTo(id) : null,
    }
  })
  const others = best.members.filter(
    ({ id, name, present }) =>
      !asked.some((one) => one.id === id) && (present || !asked.some((one) => one.name === name)),
  )
  return [
    ...asked,
    ...others.map(({ name, id, cluster, replica, present, paused }): KnownPeer => {
      const role = roleOf(id, best, replica)
      // Without a leader, nobody writes into the ledger that a member is gone, or back.
      const isLeaderless = isCurrent && (best.leader === null || best.waitsFor !== undefined)
      const up = isLeaderless ? pathTo(id) !== null : present && (isCurrent || best.finished === undefined)
      return {
        name,
        id,
        cluster,
        role,
        up,
        ...(up && paused && { paused }),
        own: null,
        ageSeconds: null,
        path: pathTo(id),
      }
    }),
  ]
}

function roleOf(id: PeerId, { leader, voters, next }: PeerStatus, replica: boolean): Role {
  if (leader?.id === id) return 'leader'
  if ([...(voters ?? []), ...(next ?? [])].some((voter) => voter.id === id)) return 'voter'
  return replica ? 'replica' : 'worker'
}

interface Sets {
  readonly voters: readonly NamedPeer[]
  readonly next: readonly NamedPeer[] | null
}

const ids = (peers: readonly NamedPeer[]): readonly PeerId[] => peers.map(({ id }) => id)

function hasMajority({ voters, next }: Sets, here: readonly PeerId[]): boolean {
  return isMajority({ voters: ids(voters), next: next && ids(next) }, here)
}

/** What losing each online voter would mean. */
function losses({ voters, next }: Sets, here: readonly PeerId[]): Loss[] {
  const all = [...voters, ...(next ?? []).filter(({ id }) => !voters.some((voter) => voter.id === id))]
  return all.flatMap(({ id, name }) => {
    if (!here.includes(id)) return []
    const rest = here.filter((peer) => peer !== id)
    const left = all.filter((voter) => rest.includes(voter.id)).map((voter) => voter.name)
    const goesOn = hasMajority({ voters, next }, rest)
    const are = `${inWords(left)} ${left.length === 1 ? 'is' : 'are'}`
    const remaining = left.length === 0 ? 'no voter is left' : `only ${are} left of ${all.length} voters`
    const what = goesOn
      ? `the run continues, as ${are} a majority; ${moreLosses({ voters, next }, rest)}`
      : `the run has no leader until a majority is back, as ${remaining}`
    return [{ name, goesOn, what }]
  })
}

/** How many more voters may fail. If there are two sets of voters, the one closer to its limit decides. */
function moreLosses({ voters, next }: Sets, left: readonly PeerId[]): string {
  const spare = [voters, ...(next === null ? [] : [next])].map(
    (set) => set.filter(({ id }) => left.includes(id)).length - (Math.floor(set.length / 2) + 1),
  )
  const more = Math.min(...spare)
  if (more === 0) return 'it would not survive another loss'
  return more === 1 ? 'it would survive one more loss' : `it would survive ${more} more losses`
}

/** Null if all voters are online. */
function toleranceNow(sets: Sets, here: readonly PeerId[]): string | null {
  const absent = sets.voters.flatMap(({ id, name }) => (here.includes(id) ? [] : name))
  if (absent.length === 0) return null
  const offline = `${inWords(absent)} ${absent.length === 1 ? 'is' : 'are'} offline`
  return hasMajority(sets, here) ? `${offline}; the run continues, and ${moreLosses(sets, here)}` : offline
}

const jointTolerance = (voters: readonly NamedPeer[] | null, next: readonly NamedPeer[]): string =>
  `until both sets have agreed: ${describeFaultTolerance(voters?.length ?? 1)}; then: ${describeFaultTolerance(next.length)}`

const inWords = (names: readonly string[]): string => new Intl.ListFormat('en-GB').format(names)

function addCounts(counts: readonly Readonly<Record<string, number>>[]): Record<string, number> {
  const total: Record<string, number> = {}
  for (const count of counts)
    for (const [what, number] of Object.entries(count)) total[what] = (total[what] ?? 0) + number
  return total
}
