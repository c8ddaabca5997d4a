// A replica applies committed entries, computes their outer steps, and keeps snapshots.
//
// Committing an entry updates the ledger at once. If the entry changes theta, its outer step is queued, and the steps
// are computed one at a time in ledger order, so every replica gets the same bits. Snapshots are saved regularly. The
// log is compacted only up to the second newest, so the replica can still restart if the newest is damaged.
//
// A replica whose vectors are wrong or too far behind replaces them with the leader's snapshot, but keeps its log
// (`recoverFromSnapshot`). It deletes the log only if that may contradict the run's history (`abandonReplica`).

import { type AssignmentId, type Hash, indexOf, type Version } from '../../../base/ids.js'
import { tableOf } from '../../../base/table.js'
import type { EventOf } from '../events.js'
import { applyEntry } from '../ledger/apply-entry.js'
import { type Entry, payloadsOf, type Verdict, verdictsOf } from '../ledger/entries.js'
import { type LedgerState, presentMembers } from '../ledger/ledger.js'
import { compacted, configurationOf, entriesFrom, lastPoint, termAt } from '../ledger/log.js'
import type { LogPoint, VersionReady } from '../messages.js'
import {
  type DurableState,
  findAnnouncement,
  type OuterStep,
  type PeerState,
  type Replica,
} from '../state.js'
import {
  change,
  changeReplica,
  changeWorker,
  emit,
  refuse,
  report,
  type StepContext,
  warn,
} from '../step-context.js'
import { validateFinishedVersion } from '../validation/measuring.js'
import { isNeededToCatchUp, isWorthSaving } from './catching-up.js'
import { dial, dialKnownReplicas } from './dialing.js'
import { donorsOf } from './donors.js'
import { dropPayloads } from './payloads.js'
import { saveIfBest } from './saving-best.js'
import { reportTuned } from './tuned.js'
import { dropRound, scheduleRejoin } from './worker.js'

/** The number of announced and of computed digests that are kept for comparison. A replica rarely lags further. */
const digestsKept = 64
/** The delay before an outer step whose payload was unavailable is retried, as donors may come back. */
const retryMs = 1_000
/**
 * After this many failures of an outer step, a follower fetches a snapshot. The donors have probably compacted the
 * entry and deleted its payload.
 */
const maxFailures = 10
/** The maximum number of queued outer steps. A replica that is further behind catches up faster with a snapshot. */
const maxQueued = 256
/** Number of entries after which a snapshot is due even if there were few new versions. */
export const entriesPerSnapshot = 1_000

/**
 * Creates a replica from what was on disk, or from the initial state of a run. It is not yet known which of
 * the entries are committed.
 */
export function createReplica(held: Omit<DurableState, 'hard'>): Replica {
  const { ledger, digest, stateDigest, base, log, payloads } = held
  const point: LogPoint = { index: ledger.index, term: ledger.term }
  // If the snapshot is ahead of the log, the log is of no use.
  const continues = termAt({ base, log }, point.index) === point.term
  const kept = continues ? { base, log } : { base: point, log: [] }
  return {
    ...kept,
    ledger,
    configuration: configurationOf(kept, ledger),
    matched: ledger.index,
    waiting: null,
    payloads,
    arrived: tableOf(),
    applied: ledger.version,
    digest,
    stateDigest,
    computedVersions: [{ version: ledger.version, digest, stateDigest, steps: ledger.steps }],
    queue: [],
    isApplying: false,
    failures: 0,
    lastMergeVersion: 0,
    broken: null,
    healing: null,
    savedSnapshots: [point],
    requestedSnapshotIndex: point.index,
  }
}

/** Applies a committed entry to the ledger, and queues its outer step. It must be the entry after `ledger.index`. */
export function commitToReplica(ctx: StepContext, entry: Entry): void {
  const { replica } = ctx.state
  if (replica === null) return
  const ledger = applyEntry(replica.ledger, entry)
  changeReplica(ctx, { ledger })
  for (const verdict of verdictsOf(entry)) settleArrival(ctx, verdict)
  if (entry.kind === 'admit' && entry.replica) dial(ctx, entry.peer, entry.addresses)
  if (entry.kind === 'limit') reportStopRule(ctx, ledger)
  if (entry.kind === 'validate') saveIfBest(ctx, entry.version)
  if (entry.kind === 'no-op' && replica.ledger.finished !== null) validateFinishedVersion(ctx)
  if (entry.kind === 'tune') reportTuned(ctx)
  if (entry.kind === 'apply') {
    if (entry.apart !== undefined) changeReplica(ctx, { lastMergeVersion: entry.version })
    changeReplica(ctx, { queue: [...replica.queue, { entry, ledger }] })
    // A crowd's contributions to one round are committed together, so one queued step per member is normal.
    if (ctx.state.lead === null && replica.queue.length >= Math.max(maxQueued, presentMembers(ledger).length))
      return recoverFromSnapshot(ctx, `it is ${replica.queue.length} versions behind`)
    startNextOuterStep(ctx)
  } else if (replica.applied === ledger.version && replica.healing === null)
    saveIfDue(ctx, ledger.version, ledger, false)
}

/** Reports a changed stop rule. Every replica does so, because its own user's progress bar depends on the rule. */
export function reportStopRule(ctx: StepContext, { stop }: LedgerState): void {
  if (stop !== undefined) report(ctx, { type: 'stop-rule', stop })
}

/** Forgets a received contribution whose verdict is committed, and deletes its payload unless the verdict names it. */
function settleArrival(ctx: StepContext, entry: Verdict): void {
  const { replica } = ctx.state
  const arrival = replica?.arrived.get(entry.assignment)
  if (replica === null || arrival === undefined) return
  changeReplica(ctx, { arrived: replica.arrived.delete(entry.assignment) })
  if (payloadsOf(entry).includes(arrival.manifest.payload)) return
  dropPayloads(ctx, [arrival.manifest.payload])
}

/** Forgets the received contributions that an installed snapshot has settled, as their verdicts will never arrive. */
function forgetSettled(ctx: StepContext): void {
  const { replica } = ctx.state
  if (replica === null) return
  changeReplica(ctx, { arrived: replica.arrived.filter((_, id) => !isSettled(replica, id)) })
  dropPayloads(ctx, replica.payloads)
}

/** Whether a replica that does not lead knows that a round is settled. */
export function isSettled({ ledger, log }: Replica, assignment: AssignmentId): boolean {
  if (ledger.open.get(assignment) !== undefined) return false
  // A round that the ledger does not know yet was just assigned, and is not settled unless the log has its verdict.
  return (
    log.some((entry) => verdictsOf(entry).some((one) => one.assignment === assignment)) ||
    indexOf(assignment) <= ledger.index
  )
}

/** Records a finished outer step and starts the next. Returns false if the result is no longer wanted. */
export function onOuterApplied(ctx: StepContext, version: Version, digest: Hash, stateDigest: Hash): boolean {
  const { replica } = ctx.state
  if (replica === null || !replica.isApplying || replica.healing !== null || version !== replica.applied + 1)
    return false
  const { entry, ledger } = replica.queue[0]
  const made = [...replica.computedVersions, { version, digest, stateDigest, steps: ledger.steps }].slice(
    -digestsKept,
  )
  changeReplica(ctx, {
    applied: version,
    digest,
    stateDigest,
    computedVersions: made,
    isApplying: false,
    queue: replica.queue.slice(1),
    failures: 0,
  })
  const assignments = verdictsOf(entry).map(({ assignment }) => assignment)
  report(ctx, { type: 'digest', version, digest, stateDigest, assignments })
  saveIfDue(ctx, version, ledger, true)
  startNextOuterStep(ctx)
  return true
}

export function onOuterFailed(ctx: StepContext, version: Version, reason: string): void {
  const { replica } = ctx.state
  if (replica === null || !replica.isApplying || version !== replica.applied + 1) return
  changeReplica(ctx, { isApplying: false, failures: replica.failures + 1 })
  if (replica.failures + 1 >= maxFailures && ctx.state.lead === null)
    return recoverFromSnapshot(ctx, `this peer cannot compute version ${version}: ${reason}`)
  warn(ctx, `Could not compute version ${version} yet: ${reason}. Trying again.`)
  emit(ctx, { type: 'set-timer', name: 'retry-apply', afterMs: retryMs })
}

/**
 * Saves a snapshot at a checkpoint's version if it is worth its cost, and after many entries without one.
 *
 * @param isNew whether the version was just computed; otherwise only the ledger has moved on
 */
function saveIfDue(ctx: StepContext, version: Version, ledger: LedgerState, isNew: boolean): void {
  const { replica, setup } = ctx.state
  if (replica === null || ledger.index <= replica.requestedSnapshotIndex) return
  const isCheckpoint = isNew && version % setup.run.checkpoints.everyVersions === 0
  const unsaved = ledger.index - replica.requestedSnapshotIndex
  if (unsaved < entriesPerSnapshot && !(isCheckpoint && isWorthSaving(ctx, replica, ledger.index))) return
  changeReplica(ctx, { requestedSnapshotIndex: ledger.index })
  emit(ctx, { type: 'save-snapshot', version, ledger })
}

/**
 * Compacts the log up to the previous snapshot once a new one is durable. The previous snapshot stays as a fallback in
 * case the new one is damaged.
 */
export function onSnapshotSaved(ctx: StepContext, point: LogPoint): void {
  const { replica } = ctx.state
  const newest = replica?.savedSnapshots.at(-1)
  if (replica === null || (newest !== undefined && point.index <= newest.index)) return
  changeReplica(ctx, { savedSnapshots: newest === undefined ? [point] : [newest, point] })
  // Entries that may not be committed are never dropped.
  if (newest === undefined || newest.index > replica.ledger.index || newest.index <= replica.base.index)
    return
  // During an inquiry, a lagging voter needs the entries to compute its own digest, which may decide the dispute.
  if (ctx.state.lead?.inquiry != null) return
  const covered = entriesFrom(replica, replica.base.index + 1, newest.index - replica.base.index)
  if (replica.log.length < entriesPerSnapshot && isNeededToCatchUp(ctx, covered)) return
  changeReplica(ctx, compacted(replica, newest))
  emit(ctx, { type: 'compact', base: newest })
  dropPayloads(ctx, covered.flatMap(payloadsOf))
}

/**
 * Installs a fetched snapshot. Log entries after it are kept, as a majority may depend on them. A log that
 * ends before the snapshot is replaced.
 */
export function installSnapshot(ctx: StepContext, snapshot: EventOf<'snapshot-installed'>): void {
  const { ledger, digest, stateDigest } = snapshot
  const { replica } = ctx.state
  const point: LogPoint = { index: ledger.index, term: ledger.term }
  const continues = replica !== null && termAt(replica, point.index) === point.term
  const held = { ledger, digest, stateDigest, base: point, log: [], payloads: [] }
  change(ctx, { installing: false })
  if (!continues) {
    const { payloads, arrived } = replica ?? createReplica(held)
    change(ctx, { replica: { ...createReplica(held), payloads, arrived } })
    // The compaction is carried out after any pending writes to the replaced log.
    emit(ctx, { type: 'compact', base: point })
  } else {
    const { base, log, payloads, arrived, matched } = replica
    const committed = Math.max(replica.ledger.index, ledger.index)
    const fresh = createReplica({ ...held, base, log })
    change(ctx, { replica: { ...fresh, payloads, arrived, matched: Math.max(matched, ledger.index) } })
    for (const entry of entriesFrom(replica, ledger.index + 1, committed - ledger.index))
      commitToReplica(ctx, entry)
  }
  if (ctx.state.replica !== null) dialKnownReplicas(ctx, ctx.state.replica)
  forgetSettled(ctx)
  reportStopRule(ctx, ledger)
  reportTuned(ctx)
  report(ctx, { type: 'digest', version: ledger.version, digest, stateDigest })
}

/** Records the digests that the leader announced for a version. */
export function rememberAnnounced(ctx: StepContext, { version, digest, stateDigest }: VersionReady): void {
  const { announced } = ctx.state
  if (findAnnouncement(ctx.state, version)?.stateDigest === stateDigest) return
  change(ctx, { announced: [...announced, { version, digest, stateDigest }].slice(-digestsKept) })
}

/** Starts the next outer step unless one is in progress. */
export function startNextOuterStep(ctx: StepContext): void {
  const { replica, installing } = ctx.state
  // No further steps are taken on a state that a snapshot is about to replace.
  if (replica === null || installing || replica.isApplying) return
  if (replica.broken !== null || replica.healing !== null) return
  const next: OuterStep | undefined = replica.queue[0]
  if (next === undefined) return
  changeReplica(ctx, { isApplying: true })
  const { entry, ledger } = next
  const donors = donorsOf(ctx, entry.worker)
  emit(ctx, { type: 'apply-outer', entry, ledger, version: ledger.version, donors })
}

/** Requests a snapshot, as a replacement for the current state or as the initial one. */
export function fetchSnapshot(ctx: StepContext, version: Version, stateDigest: Hash): void {
  const { now } = ctx.state.worker
  change(ctx, { installing: true })
  if (now.phase === 'fetching') changeWorker(ctx, { now: { ...now, isBaseRequested: false } })
  const { leader } = ctx.state
  const donors = leader === null ? donorsOf(ctx, null) : [leader]
  const least = ctx.state.replica?.base.index ?? 0
  emit(ctx, { type: 'fetch-snapshot', version, stateDigest, least, donors })
}

/**
 * Marks this replica's vectors as unusable, and joins again to get the leader's snapshot. The log is kept, as the
 * quorum may depend on entries that this replica acknowledged. The current round is dropped, and the leader resends it.
 */
export function recoverFromSnapshot(ctx: StepContext, reason: string): void {
  refuse(ctx, 'own outer state', null, `${reason}; recovering from the leader's snapshot`)
  dropRound(ctx)
  changeReplica(ctx, { healing: reason, isApplying: false })
  scheduleRejoin(ctx)
}

/** Deletes this replica's log and snapshots, which may contradict the run's history, and joins again from scratch. */
export function abandonReplica(ctx: StepContext, reason: string, isSuperseded = false): void {
  refuse(
    ctx,
    'own ledger',
    null,
    `${reason}; joining the run again from scratch`,
    isSuperseded ? { isSuperseded } : {},
  )
  dropRound(ctx)
  change(ctx, { replica: null, installing: false })
  emit(ctx, { type: 'forget-replica' })
  scheduleRejoin(ctx)
}

export const logEnd = ({ replica }: PeerState): LogPoint | null =>
  replica === null ? null : lastPoint(replica)
