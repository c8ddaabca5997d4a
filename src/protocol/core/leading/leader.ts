// The leader's main loop: it takes office, commits entries, acts on them, and handles the members' pulses.
//
// Every decision is an entry. The leader appends it to its log and applies it to the proposed ledger at once
// (proposals.ts), so the next decision need not wait for a commit. Workers and the outer optimizer see an entry only
// after it is durable on a majority of the voters (replication.ts). An uncommitted entry can therefore be lost with its
// leader without harm.
//
// Members answer heartbeats with pulses, which say what they hold and what they are working on. The leader resends
// whatever a pulse shows to be missing. This repairs lost messages, and tells a new leader which workers are idle.

import type { PeerId, Version } from '../../../base/ids.js'
import { tableOf } from '../../../base/table.js'
import { queueMergeTurn } from '../apart/merge-turns.js'
import { gatherMs, heartbeatMs } from '../deadlines.js'
import { compareWithMember } from '../following/agreement.js'
import { announceCurrentModel, versionMessage } from '../following/newest.js'
import { offerSoon } from '../following/offering.js'
import { commitToReplica, rememberAnnounced } from '../following/replica.js'
import { workerOnEntry } from '../following/worker.js'
import type { LeaderState } from '../leader-state.js'
import { applyEntry } from '../ledger/apply-entry.js'
import type { Entry } from '../ledger/entries.js'
import { reportEntry } from '../ledger/entry-reports.js'
import { openAssignmentsOf, presentMembers } from '../ledger/ledger.js'
import { entriesFrom } from '../ledger/log.js'
import type { Pulse } from '../messages.js'
import type { Campaign, Replica } from '../state.js'
import { change, changeLead, changeReplica, emit, type StepContext } from '../step-context.js'
import { onRemoteValidation } from '../validation/collecting.js'
import { reportLatestLoss } from '../validation/measuring.js'
import { orderArrived } from './arrivals.js'
import { beginFinish, extendFinish, restartConclusion } from './conclusion.js'
import { noteHeardFrom, resendAssignment, sendFinish, welcome } from './membership/admission.js'
import { evict } from './membership/evicting.js'
import { notePause } from './membership/pauses.js'
import { configureIfDue } from './raft/configuring.js'
import { onHeartbeatTimer } from './raft/heartbeats.js'
import { transferIfReplaced } from './raft/leadership-transfer.js'
import { holdsLease, propose } from './raft/proposals.js'
import { publishEntries } from './raft/publishing.js'
import {
  changeProgress,
  committableIndex,
  followers,
  initialProgress,
  notePulse,
  resendLost,
  sendMissing,
} from './raft/replication.js'
import { announceResult, warnOfRisingLoss } from './result.js'
import { addIdleWorker, assignAhead, assignIfDue } from './scheduling/assigning.js'
import { noBroadcast } from './scheduling/broadcasting.js'
import { warnOfBufferSizeMismatch } from './scheduling/cycle-warning.js'
import { assignmentTime } from './scheduling/round-times.js'
import { setTimeLimit, stopIfDue } from './stop.js'
import { noWatch } from './watching.js'

/** Starts to lead. Committing the first entry, a no-op, also commits everything left from earlier terms. */
export function becomeLeader(ctx: StepContext, { askedAt, granted }: Campaign, reason: string): void {
  const { replica, setup, term, beganAt } = ctx.state
  if (replica === null) return
  const self = setup.self.id
  const proposed = entriesFrom(replica, replica.ledger.index + 1).reduce(applyEntry, replica.ledger)
  // According to the ledger, the run may have been in progress for longer than this peer has been there.
  const elapsedMs = Math.max(ctx.at - beganAt, proposed.elapsedMs)
  const initial: LeaderState = {
    term,
    proposed,
    ready: false,
    durable: replica.ledger.index,
    // A vote is as good as an answer to a heartbeat, so the lease counts from when it was requested.
    progress: Object.fromEntries(
      granted.map((voter) => [voter, { ...initialProgress(ctx), answeredBeatAt: askedAt }]),
    ),
    inquiry: null,
    confirmedVersion: null,
    since: ctx.at,
    beatAt: ctx.at,
    beats: 0,
    heardAt: tableOf(presentMembers(proposed).map(({ id }) => [id, ctx.at])),
    replicaConnections: {},
    rounds: {
      idle: [],
      waitingSince: null,
      window: null,
      closing: false,
      gatherOver: false,
      lastMomentumWindow: null,
      cadence: null,
      backoffUntil: {},
      pulling: [],
      mergeQueue: [],
      mergeRequestedAt: null,
    },
    times: {
      assignedAt: tableOf(),
      inheritedAt: ctx.at,
      overheads: [],
      overheadsByWorker: tableOf(),
      transfers: tableOf(),
      benchmarks: tableOf(),
      sharing: tableOf(),
      timings: [],
    },
    sites: { requestedVersions: {}, losses: {}, lastSentTable: '' },
    ending: { finalStats: tableOf(), result: null, acknowledgedResults: tableOf(), guests: [] },
    broadcast: noBroadcast,
    watch: noWatch,
  }
  // The leader's own worker joins like any other, and may have been waiting for a round.
  change(ctx, { leader: self, lead: initial, campaign: null, joined: false, beganAt: ctx.at - elapsedMs })
  changeReplica(ctx, { waiting: null })
  // Followers are assumed to have everything before the no-op entry.
  for (const peer of followers(ctx)) changeProgress(ctx, peer, {})
  propose(ctx, { kind: 'no-op', leader: self, reason, elapsedMs: Math.round(elapsedMs) })
  emit(ctx, { type: 'cancel-timer', name: 'election' })
  emit(ctx, { type: 'set-timer', name: 'gather', afterMs: gatherMs })
  setTimeLimit(ctx)
  resumeFinish(ctx, replica)
  onHeartbeatTimer(ctx)
  orderArrived(ctx)
  // Offers what this peer's worker had finished before, as no other leader will welcome it back.
  offerSoon(ctx)
}

/**
 * Resumes the end of the run if the previous leader had ended it, even if that was not known to be committed
 * here.
 */
function resumeFinish(ctx: StepContext, replica: Replica): void {
  const tail = entriesFrom(replica, replica.ledger.index + 1)
  const last = tail.findLast(({ kind }) => kind === 'finish' || kind === 'no-op')
  // A `finish` entry from before this peer was started no longer counts, because the run has been resumed since.
  if (last?.kind === 'finish' && last.term > (ctx.state.setup.held?.hard.term ?? 0)) beginFinish(ctx, last)
  restartConclusion(ctx)
}

/** Commits entries that are durable on a majority, publishes them to the workers concerned and acts on them. */
export function advanceCommit(ctx: StepContext): void {
  const { lead, replica } = ctx.state
  if (lead === null || replica === null) return
  const entries = entriesFrom(replica, replica.ledger.index + 1, committableIndex(ctx) - replica.ledger.index)
  if (entries.length === 0) return
  publishEntries(ctx, entries)
  for (const entry of entries) commit(ctx, entry)
  transferIfReplaced(ctx)
  stopIfDue(ctx)
  assignIfDue(ctx)
}

/** Applies a committed entry to this peer's replica and worker, and does what the entry requires of the leader. */
function commit(ctx: StepContext, entry: Entry): void {
  const before = ctx.state.replica?.ledger
  if (before === undefined) return
  reportEntry(ctx, entry, before)
  commitToReplica(ctx, entry)
  const after = ctx.state.replica?.ledger ?? before
  warnOfBufferSizeMismatch(ctx, before, after)
  warnOfRisingLoss(ctx, before.validation, after.validation)
  workerOnEntry(ctx, entry)
  if (entry.kind === 'no-op' && entry.term === ctx.state.term) {
    changeLead(ctx, { ready: true })
    // The leader ignored losses until now. Its own is reported again before the next validation replaces it.
    reportLatestLoss(ctx)
  }
  // Peers admitted in an earlier term were welcomed then, or will ask again.
  if (entry.kind === 'admit' && entry.term === ctx.state.term) welcome(ctx, entry.peer)
  if (entry.kind === 'configure') configureIfDue(ctx)
  if (entry.kind === 'finish' && entry.term === ctx.state.term) beginFinish(ctx, entry)
}

/** Runs at the end of every step: sends replicas new entries and tells them what is committed. */
export function replicateEntries(ctx: StepContext, committedBefore: number): void {
  const { replica } = ctx.state
  if (replica === null || ctx.state.lead === null) return
  const hasCommittedMore = replica.ledger.index > committedBefore
  for (const peer of followers(ctx)) sendMissing(ctx, peer, hasCommittedMore)
}

/** Handles a member's answer to a heartbeat, and resends anything that the member turns out to be missing. */
export function onPulse(ctx: StepContext, from: PeerId, pulse: Pulse): void {
  const { lead, replica } = ctx.state
  if (lead === null || replica === null) return
  if (followers(ctx).includes(from)) {
    const wasLeaseExpired = !holdsLease(ctx)
    notePulse(ctx, from, pulse)
    resendLost(ctx, from, pulse)
    if (wasLeaseExpired && holdsLease(ctx)) resumePending(ctx)
    // The first rounds may be waiting for this replica.
    else if (lead.proposed.window === 0) assignIfDue(ctx)
  }
  if (lead.proposed.members.get(from)?.present !== true) return
  noteHeardFrom(ctx, from)
  if (pulse.held !== null) repeatDemotion(ctx, from)
  if (pulse.validated !== undefined) onRemoteValidation(ctx, from, pulse.validated)
  compareWithMember(ctx, from, pulse)
  if (replica.ledger.finished !== null) {
    if (pulse.phase === 'fetching') extendFinish(ctx)
    // Peers send no join requests after the end, so a replica whose download failed is offered a snapshot unasked.
    else if (pulse.held === null && followers(ctx).includes(from) && !lead.ending.finalStats.has(from))
      welcome(ctx, from, null, true)
    announceResult(ctx, from)
    return sendFinish(ctx, from)
  }
  if (pulse.apart) queueMergeTurn(ctx, from)
  notePause(ctx, from, pulse.paused ?? false)
  const open = openAssignmentsOf(lead.proposed, from)
  // A leader that has just taken over, or was away, does not know which workers wait for work.
  if (open.length === 0) return pulse.phase === 'idle' ? addIdleWorker(ctx, from) : undefined
  // An assignment was lost if the answer to a heartbeat that was sent well after it does not list it.
  for (const assignment of open)
    if (
      !pulse.assignments.includes(assignment.id) &&
      pulse.beat - assignmentTime(lead, assignment.id) >= heartbeatMs
    )
      resendAssignment(ctx, from, assignment)
}

/** Tells a demoted replica again that it is a plain worker. If it missed that, it would wait forever for entries. */
function repeatDemotion(ctx: StepContext, peer: PeerId): void {
  const { replica, setup } = ctx.state
  const isWorker = replica?.ledger.members.get(peer)?.replica === false && !followers(ctx).includes(peer)
  if (setup.run.outer.aggregate && isWorker) welcome(ctx, peer)
}

/** Does the work that was postponed while the lease was expired. */
function resumePending(ctx: StepContext): void {
  orderArrived(ctx)
  stopIfDue(ctx)
  assignIfDue(ctx)
}

/** Evicts a member that has announced its departure, tells it the current model, and updates the voters. */
export function onLeave(ctx: StepContext, from: PeerId, reason: string): void {
  evict(ctx, from, true, reason)
  announceCurrentModel(ctx, from)
  configureIfDue(ctx)
}

/** Publishes the digests of a version after the leader's outer step, and continues the work that waited for it. */
export function announceVersion(ctx: StepContext): void {
  const message = versionMessage(ctx.state)
  if (message === null) return
  rememberAnnounced(ctx, message)
  emit(ctx, { type: 'publish', topic: { kind: 'ledger' }, message })
  checkpointIfDue(ctx, message.version)
  assignIfDue(ctx)
  assignAhead(ctx)
}

/** Writes the periodic checkpoints. The initial version needs none, and the final one is written with the summary. */
function checkpointIfDue(ctx: StepContext, version: Version): void {
  const { lead, setup } = ctx.state
  if (lead === null || version === 0 || version % setup.run.checkpoints.everyVersions !== 0) return
  if (lead.proposed.finished !== null) return
  // The version has not been validated yet.
  emit(ctx, { type: 'checkpoint', version, loss: null })
}
