// The replicated state machine: computes the next ledger state from an entry.
//
// Every replica applies the same entries in the same order, so the result must depend on nothing but the state and the
// entry. An `assign` entry opens a round and reserves its data. Exactly one verdict (`apply`, `refuse` or `expire`)
// settles the round, and returns the data that was not trained to its shard. A second verdict or a skipped version is a
// bug, and throws. The vectors are updated separately, by the outer steps in following/replica.ts.

import type { AssignmentId, PeerId } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import {
  type Interval,
  intervalsOf,
  subtractIntervals,
  truncateIntervals,
  unread,
} from '../../inner/round-plan.js'
import type { Bookmark } from '../../inner/token-stream.js'
import type { SiteDataset } from '../../outer/site-shares.js'
import { hasSameWorkers } from '../leading/scheduling/tuning-changes.js'
import { bestAfter } from './best.js'
import { withCluster } from './crowd.js'
import type { ApplyEntry, Assignment, Entry, EntryOf, SiteLoss, ValidateEntry } from './entries.js'
import {
  freeIntervals,
  type LedgerSite,
  type LedgerState,
  type Member,
  machinesOf,
  memberOf,
  openAssignmentsOf,
  type Settlement,
  type Shard,
  sequentialSteps,
  shardsFor,
  siteOf,
  withMember,
  withOpen,
} from './ledger.js'
import { type Stint, stepsBeyond, unionOfStints } from './stints.js'
import { withUse } from './tickets.js'

/** If calibrations differ by more than this factor, the engine or device has changed. Load has less effect. */
const maxSpeedRatio = 2

/**
 * The number of verdicts kept for a worker that may have missed them. It exceeds the rounds that can be open at once.
 */
const settledKept = 16

/**
 * The number of recent update norms that are kept. Older ones say little, as the norm changes with the learning rate.
 */
const updateNormsKept = 32

/** Measured speeds kept per worker. Their median is its running estimate, as Eq. 6 needs a robust one. */
const speedsKept = 5

/** Returns the ledger state after one more entry. Throws if the entry's index or term is out of order. */
export function applyEntry(state: LedgerState, entry: Entry): LedgerState {
  if (entry.index !== state.index + 1) {
    throw new Error(`Ledger entry ${entry.index} does not follow entry ${state.index}.`)
  }
  if (entry.term < state.term) {
    throw new Error(
      `Ledger entry ${entry.index} has term ${entry.term}, but term ${state.term} has already begun.`,
    )
  }
  const elapsedMs = ('elapsedMs' in entry ? entry.elapsedMs : undefined) ?? state.elapsedMs
  return { ...applyBody(state, entry), elapsedMs, index: entry.index, term: entry.term }
}

function applyBody(state: LedgerState, entry: Entry): LedgerState {
  switch (entry.kind) {
    case 'no-op':
      return { ...state, leader: entry.leader, finished: null }
    case 'configure': {
      const { voters, next, epoch, index } = entry
      return { ...state, configuration: { voters, next, epoch, index }, replicasAt: index }
    }
    case 'redeem':
      return withUse(state, entry.invitation, entry.peer)
    case 'admit':
      return admit(state, entry)
    case 'evict': {
      const member = state.members.get(entry.peer)
      if (member === undefined) return state
      return withMember(state, { ...member, present: false, left: entry.left, evictedAt: entry.index })
    }
    case 'forget': {
      const { id, through } = memberOf(state, entry.peer)
      const counted = through?.limits?.uses === undefined ? state : withUse(state, through.invitation, id)
      return { ...counted, members: state.members.delete(id) }
    }
    case 'revoke': {
      const revoked = { ...state.revoked, [entry.who]: entry.reason }
      const member = state.members.get(entry.who)
      if (member === undefined) return { ...state, revoked }
      const gone = { ...member, present: false, left: true }
      if (entry.alone) return withMember(state, { ...gone, revokedAlone: entry.reason })
      return withMember({ ...state, revoked }, gone)
    }
    case 'assign':
      return { ...withOpen(reserveData(state, entry.assignment), entry.assignment), window: entry.window }
    case 'apply':
      return applyContribution(state, entry)
    case 'refuse':
      return settleFailedRound(withUpdateNorm(state, entry), entry)
    case 'expire':
      return settleFailedRound(state, entry)
    case 'validate':
      return { ...withSiteLosses(state, entry.homes), validation: withValidation(state.validation, entry) }
    case 'limit':
      return {
        ...state,
        stop: entry.stop,
        ...(state.steps > 0 && { extended: { rate: state.rate ?? 0, steps: state.steps } }),
      }
    case 'tune': {
      const { tuned, window } = state
      const { tuning, reason } = entry
      const since = tuned !== undefined && hasSameWorkers(tuned.tuning, tuning) ? tuned.since : window
      return { ...state, tuned: { tuning, reason, window, since } }
    }
    case 'pause': {
      // Rounds that expired because of the pause do not count as failures, and the member's reserved data is released.
      const { ahead: _, ...member } = memberOf(state, entry.peer)
      return withMember(state, { ...member, paused: entry.paused, failures: member.refusals })
    }
    case 'split': {
      const member = state.members.get(entry.worker)
      if (member === undefined) return state
      const { ahead: _, ...withoutReservation } = member
      // As with a pause, a round that expired because of standby does not count as a failure.
      const kept = entry.batch.share === 0 ? { ...withoutReservation, failures: member.refusals } : member
      return withMember(state, { ...kept, batch: entry.batch, splitAt: entry.index })
    }
    case 'speed':
      return withMember(state, { ...memberOf(state, entry.peer), rehearsed: entry.speed, speeds: [] })
    case 'finish':
      return { ...state, finished: { reason: entry.reason, ok: entry.ok } }
  }
}

/** Records a validation loss and updates the best version, unless this version or a later one has a loss already. */
export function withValidation(
  before: LedgerState['validation'],
  { version, loss, candidate, homes }: ValidateEntry,
): LedgerState['validation'] {
  const { first, last } = before
  if (last !== null && version <= last.version) return before
  // If the sites or their datasets have changed, the losses are not comparable, so the best version is forgotten.
  const { best: _, ...withoutBest } = before
  const kept: typeof before = areComparable(before.homes, homes) ? before : withoutBest
  const after = { ...kept, first: first ?? loss, last: { version, loss }, ...(homes && { homes }) }
  if (version === 0) return { ...after, initial: loss }
  if (candidate === undefined) return after
  const { digest, examples } = candidate
  return { ...after, best: bestAfter(kept.best, last?.loss, { version, loss, digest }, examples) }
}

function admit(state: LedgerState, entry: EntryOf<'admit'>): LedgerState {
  const known = state.members.get(entry.peer)
  const ledgerSite = entry.home && admittedSite(state, entry, entry.home)
  const changesReplicas = entry.replica || known?.replica === true
  const replicasAt = changesReplicas ? entry.index : state.replicasAt
  const clusters = withCluster(state, entry.cluster)
  return withMember(
    { ...withSiteShard(state, entry), replicasAt, clusters },
    {
      id: entry.peer,
      name: entry.name,
      cluster: entry.cluster,
      addresses: entry.addresses,
      replica: entry.replica,
      role: entry.role,
      present: true,
      left: false,
      through: entry.through ?? known?.through ?? null,
      rehearsed: entry.speed ?? known?.rehearsed ?? null,
      speeds: known === undefined || isOtherDevice(known, entry.speed) ? [] : known.speeds,
      steps: known?.steps ?? 0,
      ...(known?.inheritedSteps !== undefined && { inheritedSteps: known.inheritedSteps }),
      ...(known?.shard !== undefined && { shard: known.shard }),
      contributions: known?.contributions ?? 0,
      failures: 0,
      refusals: 0,
      settled: known?.settled ?? [],
      ...(ledgerSite && { home: ledgerSite }),
      ...(entry.owner && { owner: entry.owner }),
      ...(known?.present && known.paused && { paused: true }),
      ...(known?.present && known.batch && { batch: known.batch }),
      ...(known?.present && known.splitAt !== undefined && { splitAt: known.splitAt }),
    },
  )
}

/**
 * Creates or resizes the shard of the admitted peer's site, or removes it if no machine has the dataset any more. The
 * shard keeps its positions even if the dataset has changed, because a round may still be open on it.
 */
function withSiteShard(state: LedgerState, { peer, through, home }: EntryOf<'admit'>): LedgerState {
  const owner = siteOf({ id: peer, through })
  const known = state.shards.find((shard) => shard.owner === owner)
  if (home === undefined)
    return known === undefined || machinesOf(state, owner).some(({ id }) => id !== peer)
      ? state
      : { ...state, shards: state.shards.filter((shard) => shard !== known) }
  const shard = { owner, reserved: 0, returned: [], ...known, size: home.tokens }
  return known ? withShard(state, known, shard) : { ...state, shards: [...state.shards, shard] }
}

/** Whether a returning member's calibration differs so much that its measured speeds no longer apply. */
function isOtherDevice({ rehearsed }: Member, speed: number | null): boolean {
  if (rehearsed === null || speed === null) return false
  return speed > rehearsed * maxSpeedRatio || speed * maxSpeedRatio < rehearsed
}

/** Removes an assignment's data from the free intervals of its shard. */
function reserveData(state: LedgerState, assignment: Assignment): LedgerState {
  if (assignment.steps === 0) return state
  const shard = shardsFor(state, assignment.worker)[assignment.shard]
  const assigned = withStreamedShard(withoutAhead(state, assignment), assignment)
  return withShard(assigned, shard, withoutData(shard, intervalsOf(assignment)))
}

function withoutData(shard: Shard, taken: readonly Interval[]): Shard {
  const free = subtractIntervals(freeIntervals(shard), taken)
  return { ...shard, reserved: free[free.length - 1].position, returned: free.slice(0, -1) }
}

const withStreamedShard = (state: LedgerState, { worker, shard, stream }: Assignment): LedgerState =>
  stream === undefined ? state : withMember(state, { ...memberOf(state, worker), shard })

/** Keeps what a worker has found out about a streamed shard. Its cursor must not pass data that may be assigned again. */
function withBookmark(
  state: LedgerState,
  { shard: index, stream }: Assignment,
  bookmark?: Bookmark,
): LedgerState {
  if (bookmark === undefined || stream === undefined) return state
  const shard = state.shards[index]
  const { cursor, position, epochSteps } = bookmark
  const open = [...state.open.values()].filter((round) => round.shard === index && round.stream !== undefined)
  const isUsable = [...freeIntervals(shard), ...open.flatMap(intervalsOf)].every(
    (one) => one.position >= position,
  )
  return withShard(state, shard, { ...(epochSteps && { epochSteps }), ...shard, ...(isUsable && { cursor }) })
}

function withoutAhead(state: LedgerState, { worker }: Assignment): LedgerState {
  if (state.members.get(worker)?.ahead === undefined) return state
  const { ahead: _, ...member } = memberOf(state, worker)
  return withMember(state, member)
}

function applyContribution(before: LedgerState, entry: EntryOf<'apply'>): LedgerState {
  if (entry.version !== before.version + 1)
    throw new Error(
      `Ledger entry ${entry.index} produces version ${entry.version}, but the current version is ${before.version}.`,
    )
  let state = withInheritedSteps(before, entry)
  for (const one of [entry, ...(entry.parts ?? []).map((part) => ({ ...entry, ...part }))]) {
    const credited = creditRound(withMergedSteps(withSiteSteps(withUpdateNorm(state, one), one), one), one)
    const round = requireOpenRound(state, one.assignment)
    state = withBookmark(returnUnreadData(credited, round, one.steps), round, one.bookmark)
  }
  return {
    ...state,
    version: entry.version,
    staleness: {
      sum: state.staleness.sum + entry.staleness,
      max: Math.max(state.staleness.max, entry.staleness),
    },
  }
}

/**
 * Updates the worker's `inheritedSteps`. A round that started from the newest version continues the longest chain of
 * sequential steps, whichever workers took them.
 */
function withInheritedSteps(state: LedgerState, { worker, staleness, apart }: ApplyEntry): LedgerState {
  const member = state.members.get(worker)
  if (member === undefined || staleness > 0 || apart !== undefined) return state
  const inheritedSteps = sequentialSteps(state) - member.steps
  return inheritedSteps > (member.inheritedSteps ?? 0)
    ? withMember(state, { ...member, inheritedSteps })
    : state
}

/** Settles a round as applied, and adds its steps to the totals of the worker and of the run. */
function creditRound(state: LedgerState, entry: EntryOf<'apply'>): LedgerState {
  const { version } = entry
  const steps = entry.steps + (entry.apart?.steps ?? 0)
  const round = requireOpenRound(state, entry.assignment)
  const { share, cost } = round.plan?.batch ?? { share: 1, cost: 1 }
  const batches = (state.stepFraction ?? 0) + steps * share
  const credited = (member: Member): Member => ({
    ...member,
    speeds: entry.steps === 0 ? member.speeds : [...member.speeds, entry.speed * cost].slice(-speedsKept),
    ...(round.plan?.ahead !== undefined && {
      ahead: { shard: round.shard, intervals: unread(round, steps) },
    }),
    steps: member.steps + steps,
    contributions: member.contributions + 1,
    failures: 0,
    refusals: 0,
  })
  return {
    ...settle(state, { assignment: entry.assignment, outcome: 'apply', version }, credited),
    steps: state.steps + Math.floor(batches),
    ...(share < 1 && { stepFraction: batches % 1 }),
    ...(round.plan && { rate: round.plan.rates.to }),
  }
}

/** Settles a round that was refused or has expired, and returns all its data to the shard. */
function settleFailedRound(state: LedgerState, entry: EntryOf<'refuse' | 'expire'>): LedgerState {
  const settlement = { assignment: entry.assignment, outcome: entry.kind, version: null }
  // A merge turn reserves no data, and its failure does not count against the worker.
  if (state.open.get(entry.assignment)?.merge !== undefined) return settle(state, settlement)
  const isRefused = entry.kind === 'refuse'
  const failed = (member: Member): Member => ({
    ...member,
    failures: member.failures + 1,
    refusals: isRefused ? member.refusals + 1 : member.refusals,
  })
  const settled = settle(state, settlement, isRefused && entry.stale ? undefined : failed)
  return returnUnreadData(settled, requireOpenRound(state, entry.assignment), 0)
}

/** Records how far a contribution moved the parameters, if the entry says so. */
function withUpdateNorm(state: LedgerState, { worker, moved }: EntryOf<'apply' | 'refuse'>): LedgerState {
  return moved === undefined
    ? state
    : { ...state, moved: [...(state.moved ?? []), { worker, ...moved }].slice(-updateNormsKept) }
}

/**
 * Records the steps that a merge brings from training without a leader. They advance each shared shard in proportion to
 * its size, as the learning rate schedule would otherwise fall back to where the leader was lost.
 */
function withMergedSteps(state: LedgerState, { apart }: EntryOf<'apply'>): LedgerState {
  if (apart?.stints === undefined) return state
  const merged = unionOfStints(state.merged ?? [], apart.stints)
  if (state.members.some(({ shard }) => shard !== undefined))
    return { ...apart.stints.reduce(withStreamedStint, state), merged }
  const sizes = state.shards.map(({ size, owner }) => (owner === undefined ? size : 0))
  const size = sum(sizes)
  const shards = state.shards.map((shard, i) => ({
    ...shard,
    reserved: shard.reserved + Math.floor((apart.steps * sizes[i]) / size),
  }))
  return { ...state, shards, merged }
}

/** In a streamed dataset, a worker without a leader has read on in its own shard. That data counts as trained. */
function withStreamedStint(state: LedgerState, stint: Stint): LedgerState {
  const index = state.members.get(stint.peer)?.shard
  const steps = stepsBeyond([stint], state.merged)
  if (index === undefined || steps === 0) return state
  const shard = state.shards[index]
  return withShard(state, shard, withoutData(shard, truncateIntervals(freeIntervals(shard), steps)))
}

function requireOpenRound({ open }: LedgerState, id: AssignmentId): Assignment {
  const round = open.get(id)
  if (round === undefined)
    throw new Error(`Assignment ${id} is already settled; only the first verdict counts.`)
  return round
}

/**
 * Closes an open round, and records its outcome in the worker's history.
 *
 * @param updateWorker further changes that the verdict makes to the worker
 */
function settle(
  state: LedgerState,
  settlement: Settlement,
  updateWorker: (worker: Member) => Member = (worker) => worker,
): LedgerState {
  const { assignment: id } = settlement
  const { worker } = requireOpenRound(state, id)
  const rest = openAssignmentsOf(state, worker).filter((one) => one.id !== id)
  const openByWorker =
    rest.length > 0 ? state.openByWorker.set(worker, rest) : state.openByWorker.delete(worker)
  const settled = { ...state, open: state.open.delete(id), openByWorker }
  const member = state.members.get(worker)
  if (member === undefined) return settled
  const latest = [...member.settled, settlement].slice(-settledKept)
  return withMember(settled, { ...updateWorker(member), settled: latest })
}

/** Returns a round's data to its shard, except for what its first `taken` steps have read. */
function returnUnreadData(state: LedgerState, assignment: Assignment, taken: number): LedgerState {
  const left = unread(assignment, taken)
  if (left.length === 0) return state
  const shard = shardsFor(state, assignment.worker)[assignment.shard]
  return withShard(state, shard, mergeAdjacent({ ...shard, returned: [...shard.returned, ...left] }))
}

/**
 * Merges adjacent returned intervals, so that they do not fragment ever further. If the last interval reaches the end
 * of the reserved range, that range shrinks instead.
 */
function mergeAdjacent(shard: Shard): Shard {
  const returned: Interval[] = []
  for (const interval of [...shard.returned].sort((a, b) => a.position - b.position)) {
    const last = returned.at(-1)
    if (last !== undefined && last.position + last.steps === interval.position)
      returned[returned.length - 1] = { position: last.position, steps: last.steps + interval.steps }
    else returned.push(interval)
  }
  const end = returned.at(-1)
  if (end === undefined || end.position + end.steps < shard.reserved) return { ...shard, returned }
  return { ...shard, reserved: end.position, returned: returned.slice(0, -1) }
}

function withShard(state: LedgerState, before: Shard, after: Shard): LedgerState {
  return { ...state, shards: state.shards.map((shard) => (shard === before ? after : shard)) }
}

/**
 * The dataset record of an admitted machine. With a new or changed dataset, it takes over the progress of a machine of
 * its site that has the same revision. If there is none, the epochs count from zero, except in a new stage.
 */
function admittedSite(
  state: LedgerState,
  { peer, through, index }: EntryOf<'admit'>,
  text: SiteDataset,
): LedgerSite {
  const known = state.members.get(peer)?.home
  if (known?.text.revision === text.revision) {
    const { keepsEpochs: _, ...same } = known
    return { ...same, text }
  }
  const mate = machinesOf(state, siteOf({ id: peer, through })).find(
    ({ home }) => home.text.revision === text.revision,
  )
  const steps = known?.keepsEpochs ? (known.steps * text.passSteps) / known.text.passSteps : 0
  return { steps, ...mate?.home, text, ...(known && { changedAt: index }) }
}

/** Changes the record of a site's dataset on every machine that has it. */
function withSite(
  state: LedgerState,
  site: PeerId,
  revision: number | undefined,
  change: (ledgerSite: LedgerSite) => Partial<LedgerSite>,
): LedgerState {
  return machinesOf(state, site)
    .filter(({ home }) => home.text.revision === revision)
    .reduce(
      (before, one) => withMember(before, { ...one, home: { ...one.home, ...change(one.home) } }),
      state,
    )
}

/** Adds a contribution's batches to its worker's site. A merge adds steps to every site that was in its branch. */
function withSiteSteps(state: LedgerState, { worker, assignment, steps, apart }: ApplyEntry): LedgerState {
  const batches = steps * (requireOpenRound(state, assignment).plan?.batch?.share ?? 1)
  const merged = (apart?.stints ?? []).map((stint) => ({
    ...stint,
    steps: stepsBeyond([stint], state.merged),
  }))
  return [{ peer: worker, steps: batches }, ...merged].reduce((before, added) => {
    const member = before.members.get(added.peer)
    if (member?.home === undefined) return before
    return withSite(before, siteOf(member), member.home.text.revision, (ledgerSite) => ({
      steps: ledgerSite.steps + added.steps,
    }))
  }, state)
}

const withSiteLosses = (state: LedgerState, losses: readonly SiteLoss[] = []): LedgerState =>
  losses.reduce(
    (before, { peer, revision, loss, first }) =>
      withSite(before, peer, revision, ({ firstLoss = first }) => ({ firstLoss, loss })),
    state,
  )

/** Whether two mean losses cover the same sites and dataset revisions, so that they can be compared. */
function areComparable(one: readonly SiteLoss[] = [], other: readonly SiteLoss[] = []): boolean {
  const datasetsOf = (losses: readonly SiteLoss[]) =>
    losses.map(({ peer, revision }) => [peer, revision]).sort()
  return String(datasetsOf(one)) === String(datasetsOf(other))
}
