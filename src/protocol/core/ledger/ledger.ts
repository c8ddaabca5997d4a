// The ledger state, which is all that replicas agree on except for the vectors, and queries on it.
//
// It is computed deterministically from the ledger's entries (see apply-entry.ts). Snapshots store it as JSON, so its
// field names are part of the storage format.

import {
  type AssignmentId,
  type Generation,
  type Index,
  indexOf,
  type PeerId,
  type Term,
  type Version,
} from '../../../base/ids.js'
import { memoized } from '../../../base/memoized.js'
import { type Table, tableOf } from '../../../base/table.js'
import {
  type BatchShare,
  type Interval,
  subtractIntervals,
  truncateIntervals,
} from '../../inner/round-plan.js'
import type { Cursor } from '../../inner/token-stream.js'
import type { SiteWork } from '../../outer/site-shares.js'
import type { RunConfig } from '../../swarmfile/run-schema.js'
import type { StopConfig } from '../../swarmfile/stop-schema.js'
import type { Best } from './best.js'
import type { Assignment, InvitationUsed, Role, SiteLoss, TuneEntry, Verdict } from './entries.js'
import { maxReturnedIntervals } from './limits.js'
import type { UpdateSize } from './manifest.js'
import type { Stint } from './stints.js'

/** A peer that has been admitted to the run. Its record stays after it has left, until a `forget` entry. */
export interface Member {
  readonly id: PeerId
  readonly name: string
  readonly cluster: string
  readonly addresses: readonly string[]
  readonly replica: boolean
  readonly role: Role
  /** False from an eviction until the next admission. */
  readonly present: boolean
  /** The index of the entry that evicted it, while it is absent. */
  readonly evictedAt?: Index
  /** Whether the member announced its departure or was revoked, so that nobody waits for it to return. */
  readonly left: boolean
  /** The reason for its revocation, if it was revoked while the members that it had invited could stay. */
  readonly revokedAlone?: string
  /** Whether its user has paused its training, or it waits for its data. */
  readonly paused?: boolean
  /** The same for machines that one owner has started together, and whose engines can form a group. */
  readonly owner?: string
  /** How it joined, if an invitation was needed. */
  readonly through: InvitationUsed | null
  /** Steps per second in the calibration before joining or in a later benchmark, used until a round is measured. */
  readonly rehearsed: number | null
  /** Measured steps per second of the latest rounds, oldest first, converted to whole batches. */
  readonly speeds: readonly number[]
  /** Its share of a split batch; absent if it trains on whole batches. */
  readonly batch?: BatchShare
  /** The index of the entry that gave it this share. */
  readonly splitAt?: Index
  /** With overlap, the data that it trains on between two rounds, which is reserved for its next round. */
  readonly ahead?: { readonly shard: number; readonly intervals: readonly Interval[] }
  /** In a streamed dataset, the shard of its latest round. */
  readonly shard?: number
  /** Number of local steps applied. */
  readonly steps: number
  /** How many steps of other workers precede its own in a sequential chain, such as those from before it joined. */
  readonly inheritedSteps?: number
  readonly contributions: number
  /** Consecutive failed assignments, whether expired or refused. */
  readonly failures: number
  /** Consecutive refused contributions. */
  readonly refusals: number
  /** Outcomes of the worker's latest assignments, oldest first. */
  readonly settled: readonly Settlement[]
  /** In a federated run, the member's dataset and its site's progress on it; absent if it has no dataset. */
  readonly home?: LedgerSite
}

/** A site's progress on a dataset. All machines of the site with that dataset have the same steps and losses here. */
export interface LedgerSite extends SiteWork {
  /** The index of the entry at which the machine changed to this dataset. A site trains on its newest dataset. */
  readonly changedAt?: Index
  /** Set until the machine has joined a stage that was handed over. Its epochs then count on, whatever its data is. */
  readonly keepsEpochs?: true
  /** The first and the latest validation loss on this dataset. */
  readonly firstLoss?: number
  readonly loss?: number
}

/** The outcome of a round that has a verdict. */
export interface Settlement {
  readonly assignment: AssignmentId
  readonly outcome: Verdict['kind']
  /** The version it produced, if it was applied. */
  readonly version: Version | null
}

/** A part of the training data. A position below `reserved` counts as trained unless it is assigned or returned. */
export interface Shard {
  /** The site that owns this private dataset. No other site trains on it, not even on its returned intervals. */
  readonly owner?: PeerId
  /** Number of sequences, |D_i| of Eq. 2. */
  readonly size: number
  /** Local steps assigned from the shard's start. n_i is this minus returned steps, times the batch size. */
  readonly reserved: number
  /** The intervals that were assigned but not trained, in order. They are assigned again before new data. */
  readonly returned: readonly Interval[]
  /** If the dataset is streamed: a cursor that precedes all of the shard's data that has yet to be trained on. */
  readonly cursor?: Cursor
  /** The steps after which a streamed shard repeats itself, once a worker has found that out. */
  readonly epochSteps?: number
}

/** The voters. During joint consensus, `next` is the new set, and a quorum needs a majority of both sets. */
export interface Configuration {
  readonly voters: readonly PeerId[]
  readonly next: readonly PeerId[] | null
  /** Ledger index of the entry that set it; 0 for the initial one. */
  readonly index: Index
  readonly epoch: Generation
}

/** The state after all entries up to `index`. `term` is the term of the last of them. */
export interface LedgerState {
  readonly index: Index
  readonly term: Term
  readonly leader: PeerId | null
  /** How long the run had been in progress, in ms, according to the latest entry that records this. */
  readonly elapsedMs: number
  readonly configuration: Configuration
  /** Index of the newest entry that changed the set of replicas. */
  readonly replicasAt: Index
  readonly version: Version
  readonly members: Table<PeerId, Member>
  /** The clusters that members have named, which count besides those of the genesis; some may be empty. */
  readonly clusters?: readonly string[]
  /** Permanently revoked peers and invitations, with the reason. */
  readonly revoked: Readonly<Record<PeerId, string>>
  /** For each invitation with a limited number of uses, the machines that were given one; also all of earlier stages. */
  readonly redeemed?: Readonly<Record<PeerId, readonly PeerId[]>>
  readonly shards: readonly Shard[]
  /** The assignments without a verdict. If a worker has several, each continues the one before it. */
  readonly open: Table<AssignmentId, Assignment>
  /** The same assignments, by worker. */
  readonly openByWorker: Table<PeerId, readonly Assignment[]>
  /** Number of the latest grace window that led to assignments. */
  readonly window: number
  /** The local steps applied by all workers, rounded down. A step on part of a batch counts as that fraction. */
  readonly steps: number
  /** The fraction that was rounded off `steps`, which is carried into the next contribution. */
  readonly stepFraction?: number
  readonly staleness: { readonly sum: number; readonly max: number }
  readonly validation: {
    readonly first: number | null
    readonly last: { readonly version: Version; readonly loss: number } | null
    /** The loss of version 0. If that was never recorded, `first` is the loss of a later version. */
    readonly initial?: number
    /** Absent until a trained version is validated, and in runs that do not track their best version. */
    readonly best?: Best
    /** In a federated run, the losses of the sites, of which `last` is the mean. */
    readonly homes?: readonly SiteLoss[]
  }
  readonly finished: { readonly reason: string; readonly ok: boolean } | null
  /** The current stop rule, if it was changed since the run was founded. */
  readonly stop?: StopConfig
  /** In a run with a recipe, the learning rate at the end of the latest applied round. */
  readonly rate?: number
  /** That rate and the run's steps when the stop rule was last changed. */
  readonly extended?: { readonly rate: number; readonly steps: number }
  /** The recipe's latest settings and the reason for them; absent in a run without a recipe. */
  readonly tuned?: Pick<TuneEntry, 'tuning' | 'reason'> & {
    /** The grace window after which these settings were chosen. */
    readonly window: number
    /** The grace window after which the buffer size N or the number of machines last changed. */
    readonly since: number
    /** Set if the founder has changed the run's settings since. */
    readonly isOutdated?: true
  }
  /**
   * How far the latest contributions moved the parameters, including refused ones, oldest first; absent
   * before the first.
   */
  readonly moved?: readonly (UpdateSize & { readonly worker: PeerId })[]
  /**
   * For each peer, the steps from its latest period without a leader that are merged; absent before the first merge.
   */
  readonly merged?: readonly Stint[]
}

/** The state before the first entry, with the founder as the only voter. */
export function emptyLedger(shardSizes: readonly number[], founder: PeerId): LedgerState {
  return {
    index: 0,
    term: 0,
    leader: null,
    elapsedMs: 0,
    configuration: { voters: [founder], next: null, index: 0, epoch: 0 },
    replicasAt: 0,
    version: 0,
    members: tableOf(),
    revoked: {},
    shards: shardSizes.map((size) => ({ size, reserved: 0, returned: [] })),
    open: tableOf(),
    openByWorker: tableOf(),
    window: 0,
    steps: 0,
    staleness: { sum: 0, max: 0 },
    validation: { first: null, last: null },
    finished: null,
  }
}

/** Returns a member that must exist, for example because an entry or an open round names it. */
export function memberOf({ members }: LedgerState, id: PeerId): Member {
  const member = members.get(id)
  if (member === undefined) throw new Error(`${id} is not a member of the run.`)
  return member
}

/** The worker's open assignments, oldest first. Each one except the first continues the one before it. */
export const openAssignmentsOf = ({ openByWorker }: LedgerState, worker: PeerId): readonly Assignment[] =>
  openByWorker.get(worker) ?? []

export const withOpen = (state: LedgerState, round: Assignment): LedgerState => ({
  ...state,
  open: state.open.set(round.id, round),
  openByWorker: state.openByWorker.update(round.worker, (before = []) => [...before, round]),
})

export const keepsFailing = ({ failures }: Member): boolean => failures >= 2

export const standsBy = ({ batch, paused = false }: Member): boolean => paused || batch?.share === 0

/** Whether a round was planned for a single worker. With a split batch, only such a round has a fixed length. */
export const isLoneRound = ({ plan }: Assignment): boolean => plan !== undefined && plan.forMs === undefined

/** Whether a lone worker's round ends early, because the batch was split after it had been assigned. */
export const isCutShort = (round: Assignment, { splitAt = 0 }: Pick<Member, 'splitAt'>): boolean =>
  isLoneRound(round) && splitAt > indexOf(round.id)

export const trains = (member: Member): boolean =>
  member.present && member.role !== 'holder' && !standsBy(member)

const groups = {
  all: () => true,
  present: ({ present }: Member) => present,
  absent: ({ present }: Member) => !present,
  workers: trains,
  replicas: ({ present, replica }: Member) => present && replica,
}
type Group = keyof typeof groups

/** Caches the member lists of a table. A leader needs them for every message, and most entries change one member. */
const cachedLists = memoized((_: LedgerState['members']) => new Map<Group, readonly Member[]>())

export function memberList(members: LedgerState['members'], group: Group = 'all'): readonly Member[] {
  const lists = cachedLists(members)
  const known = lists.get(group)
  if (known !== undefined) return known
  const list = group === 'all' ? [...members.values()] : memberList(members).filter(groups[group])
  lists.set(group, list)
  return list
}

/** Adds or replaces a member. A cached list is carried over unless an existing member enters or leaves its group. */
export function withMember(state: LedgerState, member: Member): LedgerState {
  const [before, members] = [state.members.get(member.id), state.members.set(member.id, member)]
  for (const [group, list] of cachedLists(state.members)) {
    const isIn = groups[group](member)
    if (before === undefined) cachedLists(members).set(group, isIn ? [...list, member] : list)
    else if (isIn === groups[group](before))
      cachedLists(members).set(group, isIn ? list.with(list.indexOf(before), member) : list)
  }
  return { ...state, members }
}

export const presentMembers = ({ members }: LedgerState) => memberList(members, 'present')
export const presentWorkers = ({ members }: LedgerState) => memberList(members, 'workers')
export const presentReplicas = ({ members }: LedgerState) => memberList(members, 'replicas')

/** Whether a contribution has to reach another machine before its worker can start the next round. */
export function commitsOverNetwork(ledger: LedgerState): boolean {
  const workers = presentWorkers(ledger)
  return workers.length > 1 || ledger.configuration.voters.some((voter) => voter !== workers[0]?.id)
}

/** Whether workers train during their transfers, by the run's setting or else by the recipe's choice. */
export const hasOverlap = ({ tuned }: LedgerState, { inner }: RunConfig): boolean =>
  inner.overlap ?? tuned?.tuning.overlaps === true

/** The most steps that one member has taken. */
export const mostSteps = ({ members }: LedgerState): number => mostStepsOf(members)

const mostStepsOf = memoized((members: LedgerState['members']) =>
  memberList(members).reduce((most, { steps }) => Math.max(most, steps), 0),
)

/** The length of the longest chain of steps that build on each other. Peers that take turns extend the same chain. */
export const sequentialSteps = ({ members }: LedgerState): number => sequentialStepsOf(members)

const sequentialStepsOf = memoized((members: LedgerState['members']) =>
  memberList(members).reduce(
    (most, { steps, inheritedSteps = 0 }) => Math.max(most, steps + inheritedSteps),
    0,
  ),
)

/**
 * The id of a member's site, which is that of the site's first machine. Its other machines have it in their tickets.
 */
export const siteOf = ({ id, through }: Pick<Member, 'id'> & Partial<Pick<Member, 'through'>>): PeerId =>
  through?.limits?.site ?? id

/** Returns the reason if a peer, its site or its invitation was revoked. */
export const revocationOf = (
  ledger: Pick<LedgerState, 'members' | 'revoked'>,
  peer: PeerId,
  through: Member['through'],
): string | undefined =>
  certificateRevocationOf(ledger, peer, through) ?? ledger.members.get(peer)?.revokedAlone

/** Returns the reason if a revocation has invalidated a peer's certificates. */
export const certificateRevocationOf = (
  { revoked }: Pick<LedgerState, 'revoked'>,
  peer: PeerId,
  through: Member['through'],
): string | undefined =>
  revoked[peer] ??
  revoked[siteOf({ id: peer, through })] ??
  (through === null ? undefined : revoked[through.invitation])

export type SiteMember = Member & { readonly home: LedgerSite }

/** The machines of a site that have a dataset, whether or not they are present. */
export const machinesOf = ({ members }: LedgerState, site: PeerId): readonly SiteMember[] =>
  memberList(members).filter(
    (member): member is SiteMember => member.home !== undefined && siteOf(member) === site,
  )

/** The shards that a worker trains on: its site's, or else the shared ones. `Assignment.shard` indexes this list. */
export function shardsFor({ shards, members }: LedgerState, worker: PeerId): readonly Shard[] {
  const site = siteOf(members.get(worker) ?? { id: worker })
  const own = shards.filter(({ owner }) => owner === site)
  return own.length > 0 ? own : shards.filter(({ owner }) => owner === undefined)
}

/** The next interval of a shard. Intervals returned by lost workers come before new ones. */
export function nextInterval(shard: Shard, steps: number): Interval {
  const left = shard.returned[0]
  return left === undefined
    ? { position: shard.reserved, steps }
    : { position: left.position, steps: Math.min(left.steps, steps) }
}

/** The unassigned data of a shard: the returned intervals, followed by an unbounded interval of new data. */
export const freeIntervals = ({ reserved, returned }: Shard): readonly Interval[] => [
  ...returned,
  { position: reserved, steps: Number.POSITIVE_INFINITY },
]

/**
 * Chooses the data for this many steps: first what the worker has already begun, then returned intervals, then new
 * data. `own` and `others` are the intervals that this worker and the other workers train on between their rounds.
 *
 * @param share the fraction of a batch that each step reads
 */
export function nextIntervals(
  shard: Shard,
  steps: number,
  share = 1,
  { own = [], others = [], isRepacked = true }: IntervalOptions = {},
): Interval[] {
  const free = freeIntervals(shard)
  const all = [
    ...subtractIntervals(own, subtractIntervals(own, free)),
    ...subtractIntervals(free, [...own, ...others]),
  ]
  const usable = share < 1 || !isRepacked ? all : all.flatMap(wholeBatches)
  return truncateIntervals(
    [...usable.slice(0, -1).slice(0, maxReturnedIntervals), ...usable.slice(-1)],
    steps * share,
  )
}

interface IntervalOptions {
  readonly own?: readonly Interval[]
  readonly others?: readonly Interval[]
  /** Whether parts of a batch are repacked into rows. If not, a full batch may begin at any row. */
  readonly isRepacked?: boolean
}

function wholeBatches({ position, steps }: Interval): Interval[] {
  const [first, end] = [Math.ceil(position), Math.floor(position + steps)]
  return end > first ? [{ position: first, steps: end - first }] : []
}

/** n_i of Eq. 2 in local steps: those assigned and not returned. */
export function consumedSteps(shard: Shard): number {
  return shard.reserved - shard.returned.reduce((sum, interval) => sum + interval.steps, 0)
}
