// A worker's rounds, from the assignment to the verdict.
//
// The worker gets the base version from its own replica or from other peers, trains, and hands in the contribution,
// which offering.ts delivers. If the run allows it, the worker continues with rounds assigned in advance while it waits
// for the verdict. If a download or the training fails, it gives the round up, and the leader reassigns the data.
//
// Entries reach a worker by gossip, by direct messages and through its replica's log, so they may arrive repeatedly or
// out of order. Their handlers have to be idempotent.

import { type AssignmentId, indexOf, type PeerId, type Version } from '../../../base/ids.js'
import { batchShareOf, maxSteps } from '../../inner/round-plan.js'
import { leastSteps } from '../../outer/site-shares.js'
import { isPrivate } from '../../swarmfile/private.js'
import {
  endApart,
  isMerging,
  onMergeFailed,
  onMergeJudged,
  startMerge,
  turnRequest,
} from '../apart/returning.js'
import { pauseApart } from '../apart/training.js'
import type { EventOf } from '../events.js'
import type { Assignment, Entry, Verdict } from '../ledger/entries.js'
import { verdictsOf } from '../ledger/entries.js'
import { isCutShort, type LedgerState } from '../ledger/ledger.js'
import type { MergeEvaluation } from '../ledger/manifest.js'
import type { Manifest } from '../messages.js'
import type { PeerState } from '../state.js'
import {
  change,
  changeWorker,
  emit,
  refuse,
  report,
  type StepContext,
  sendToLeader,
  warn,
} from '../step-context.js'
import { aggregateIfDue, announceBase, dropFromTeam } from '../teams/head.js'
import { awaitsHead, joinTeam, leaveTeamOf, submitContribution } from '../teams/member.js'
import { validateIfDue } from '../validation/measuring.js'
import { isFarBehind } from './catching-up.js'
import { codecFor, measureTransfer } from './compressing.js'
import { donorsOf, neighboursFor } from './donors.js'
import {
  addPending,
  completedWith,
  forgetApplied,
  forgetContribution,
  offerSoon,
  unsettled,
} from './offering.js'
import { assignmentsOf } from './pulse.js'
import { shutOut } from './shutting-out.js'
import { onBatchShare } from './tuned.js'

/** Acts on a ledger entry that concerns this worker. The same entry may arrive several times. */
export function workerOnEntry(ctx: StepContext, entry: Entry): void {
  const self = ctx.state.setup.self.id
  switch (entry.kind) {
    case 'assign':
      if (entry.assignment.worker === self) acceptAssignment(ctx, entry.assignment)
      break
    case 'apply':
    case 'refuse':
    case 'expire':
      for (const { assignment, worker } of verdictsOf(entry))
        if (worker === self)
          onVerdict(ctx, assignment, entry.kind, entry.kind === 'apply' ? entry.version : null)
        else dropFromTeam(ctx, assignment)
      if (leaveTeamOf(ctx, entry.worker, entry.index)) getBaseVersion(ctx)
      break
    case 'split':
      if (entry.worker === self) onBatchShare(ctx, entry)
      break
    case 'evict':
      if (entry.peer === self && isStaying(ctx)) rejoin(ctx, entry.reason)
      break
    case 'revoke':
      shutOut(ctx, [entry])
      // A revoked peer asks to join again, so that the leader turns it away with the reason.
      if (entry.who === self && isStaying(ctx)) scheduleRejoin(ctx)
      break
    case 'no-op':
    case 'configure':
    case 'redeem':
    case 'admit':
    case 'forget':
    case 'validate':
    case 'limit':
    case 'pause':
    case 'speed':
    case 'tune':
    case 'finish':
      break
    default:
      entry satisfies never
  }
}

const isStaying = ({ state }: StepContext): boolean => state.finishing === null && !state.leaving

/**
 * Accepts an assignment. A round that continues another is queued behind it. Any other round replaces everything in
 * progress. It starts only once all earlier contributions have their verdicts, which determine what the worker keeps of
 * those contributions.
 */
function acceptAssignment(ctx: StepContext, assignment: Assignment): void {
  const { worker, finishing, leaving } = ctx.state
  if (finishing !== null || leaving) return
  if (ctx.state.paused && assignment.merge === undefined) return
  // The leader has missed that this round was given up. Only the message is repeated, as another round may be running.
  const gaveUp = worker.gaveUp.find((round) => round.assignment === assignment.id)
  if (gaveUp !== undefined)
    return sendToLeader(ctx, { type: 'give-up', ...gaveUp, ...turnRequest(ctx.state) })
  if (worker.completed.includes(assignment.id) || assignmentsOf(ctx.state).includes(assignment.id)) return
  if (assignment.after === null) {
    if (worker.now.phase === 'training') emit(ctx, { type: 'abort-training' })
    for (const { manifest, version } of worker.pending)
      if (version !== null) forgetContribution(ctx, manifest.assignment, 'apply')
    changeWorker(ctx, { now: { phase: 'idle' }, queued: [assignment] })
    joinTeam(ctx, assignment)
    offerSoon(ctx)
  } else changeWorker(ctx, { queued: [...worker.queued, assignment].sort(byAge) })
  startNextRound(ctx)
  if (ctx.state.worker.queued.includes(assignment)) prefetchBase(ctx, assignment)
}

/** Prefetches the base version of a queued round, as the replicas may have dropped it by the time the round starts. */
function prefetchBase(ctx: StepContext, { base: version, baseDigest: digest }: Assignment): void {
  const donors = donorsOf(ctx, null)
  if (ctx.state.replica === null && !ctx.state.installing && donors.length > 0)
    emit(ctx, { type: 'fetch-theta', version, digest, donors })
}

const byAge = (a: Assignment, b: Assignment): number => indexOf(a.id) - indexOf(b.id)

function startNextRound(ctx: StepContext): void {
  const { now, queued } = ctx.state.worker
  const [assignment, ...rest] = queued
  if (now.phase !== 'idle' || assignment === undefined) return
  if (assignment.after === null && unsettled(ctx.state).length > 0) return
  changeWorker(ctx, {
    now: { phase: 'fetching', assignment, isBaseRequested: false },
    queued: rest,
    inCrowd: assignment.inCrowd === true,
  })
  getBaseVersion(ctx)
}

/**
 * Starts the round if this peer's replica holds the base version with the assigned digest, and returns whether it did.
 * A round that continues another may also start from a newer version.
 */
export function startIfHeld(ctx: StepContext): boolean {
  const { worker, replica } = ctx.state
  if (worker.now.phase !== 'fetching' || replica === null || replica.healing !== null) return false
  const { assignment } = worker.now
  if (replica.applied === assignment.base) {
    // The voters decide which digest is right. Until then, the round waits.
    if (replica.digest !== assignment.baseDigest) return false
  } else if (assignment.after === null || replica.applied < assignment.base) return false
  startRound(ctx, assignment, replica.applied)
  return true
}

/**
 * Gets the base version of the current round: starts at once if it is held, waits if this peer's replica will compute
 * it, and otherwise downloads it. That choice waits for the leader's welcome, which may bring a snapshot.
 */
export function getBaseVersion(ctx: StepContext): void {
  const { worker, replica, installing, joined, lead } = ctx.state
  if (worker.now.phase !== 'fetching' || worker.now.isBaseRequested || startIfHeld(ctx)) return
  const { assignment } = worker.now
  if (!joined && lead === null && assignment.after === null) return
  const isHealing = replica !== null && replica.healing !== null
  // A replica with a different state for the base version waits too, until the voters decide which is right.
  const willCompute =
    replica !== null && replica.applied <= assignment.base && !isFarBehind(ctx, replica, assignment.base)
  if (installing || isHealing || willCompute) return
  if (wasInterrupted(ctx.state, assignment.id))
    return giveUp(ctx, assignment.id, 'the worker was stopped before it finished')
  if (awaitsHead(ctx.state, assignment.id)) return
  const { base: version, baseDigest: digest, broadcast } = assignment
  const donors = donorsOf(ctx, null)
  if (donors.length === 0 && assignment.after === null)
    return onThetaFailed(ctx, version, 'no other peer is available that might hold it')
  changeWorker(ctx, { now: { ...worker.now, isBaseRequested: true } })
  emit(ctx, {
    type: 'fetch-theta',
    version,
    digest,
    ...(broadcast && { broadcast }),
    ...neighboursFor(ctx, assignment),
    donors,
  })
}

/**
 * Whether a round was assigned before this replica restarted. Its steps are lost, and repeating them from an outdated
 * base version is not worth a download.
 */
function wasInterrupted({ setup: { held } }: PeerState, assignment: AssignmentId): boolean {
  return held !== null && indexOf(assignment) <= (held.log.at(-1)?.index ?? held.base.index)
}

export function onTeammateLost(ctx: StepContext, peer: PeerId): void {
  aggregateIfDue(ctx)
  if (leaveTeamOf(ctx, peer)) getBaseVersion(ctx)
}

/** Handles the team timer. A team head stops waiting for parts, and a member stops waiting for the head's download. */
export function onTeamTimer(ctx: StepContext): void {
  const { teamRound } = ctx.state.worker
  if (teamRound === undefined) return aggregateIfDue(ctx, true)
  changeWorker(ctx, {
    baseAtHead: { ...ctx.state.worker.baseAtHead, [teamRound.head]: teamRound.assignment },
  })
  getBaseVersion(ctx)
}

export function onThetaReady(ctx: StepContext, version: Version): void {
  const { worker, installing, replica } = ctx.state
  // A snapshot replaces anything fetched before it. The base version is requested again once it is installed.
  if (installing || worker.now.phase !== 'fetching' || worker.now.assignment.base !== version) return
  const { assignment } = worker.now
  // A replica already reports the versions that it computes, and a broadcast is not the version itself.
  if (replica === null && assignment.broadcast === undefined)
    report(ctx, { type: 'digest', version, digest: assignment.baseDigest, stateDigest: null })
  startRound(ctx, assignment, version)
}

/** Gives the round up, so that the leader assigns another one from a version that it holds. */
export function onThetaFailed(ctx: StepContext, version: Version, reason: string): void {
  const { worker, installing } = ctx.state
  const { now } = worker
  if (installing || now.phase !== 'fetching' || now.assignment.base !== version) return
  const message = `could not fetch version ${version}: ${reason}`
  warn(ctx, message)
  giveUp(ctx, now.assignment.id, message)
}

/**
 * Starts training from version `base` minus the worker's own pseudo-gradients that this version lacks. The worker thus
 * keeps its local progress, x = theta_new + (x - theta_end), and its next pseudo-gradient covers only the new steps.
 */
function startRound(ctx: StepContext, assignment: Assignment, base: Version): void {
  forgetApplied(ctx, base)
  const without = ctx.state.worker.pending.map(({ manifest }) => manifest.assignment)
  pauseApart(ctx)
  changeWorker(ctx, { now: { phase: 'training', assignment, base, step: 0 }, base })
  if (assignment.merge !== undefined) {
    if (!startMerge(ctx, assignment, assignment.merge)) giveUp(ctx, assignment.id, 'it has nothing to add')
    return
  }
  // A very short round would reveal too much about a site's data, so the site enforces the minimum itself.
  const { self, run } = ctx.state.setup
  if (self.siteDataset !== undefined && isTooShort(assignment, leastSteps(self.siteDataset, run)))
    return giveUp(ctx, assignment.id, 'the round has fewer tokens than run.data.leastTokens')
  announceBase(ctx, assignment)
  emit(ctx, { type: 'train', assignment, base, without, codec: codecFor(ctx, assignment) })
  if (isCutShort(assignment, ctx.state.worker)) emit(ctx, { type: 'cut-round-short' })
  if (assignment.plan?.validates) validateIfDue(ctx, assignment.base)
}

/** Whether a round may take fewer than `least` steps, as any timed round may. */
function isTooShort(round: Assignment, least: number): boolean {
  return round.plan?.forMs !== undefined || maxSteps(round) * batchShareOf(round) < least
}

export function onMergeDeclined(ctx: StepContext, id: AssignmentId, measured: MergeEvaluation): void {
  if (!isMerging(ctx.state, id)) return
  endApart(ctx, measured)
  giveUp(ctx, id, "the run's model is better")
}

export function onStepped(ctx: StepContext, stepped: EventOf<'stepped'>): void {
  const { assignment: id, step, loss, ms, learningRate, gradientNorm } = stepped
  const { now } = ctx.state.worker
  if (now.phase !== 'training' || now.assignment.id !== id) return
  changeWorker(ctx, { now: { ...now, step } })
  const { base: version } = now
  // A timed round may take more steps than expected.
  const steps = Math.max(step, now.assignment.steps)
  report(ctx, {
    type: 'step-loss',
    assignment: id,
    version,
    step,
    steps,
    loss,
    ms,
    ...(gradientNorm !== undefined && { learningRate, gradientNorm }),
  })
}

/** Hands in the durable contribution of a finished round. It is kept and offered again until its verdict is known. */
export function onTrained(ctx: StepContext, manifest: Manifest): void {
  const { now } = ctx.state.worker
  if (now.phase !== 'training' || now.assignment.id !== manifest.assignment) return
  const { assignment, fragment, bytes, codec, norm, loss } = manifest
  const of = fragment === undefined ? {} : { fragment }
  if (manifest.apart === undefined)
    report(ctx, { type: 'contributed', assignment, ...of, bytes, codec, norm, loss })
  changeWorker(ctx, { now: { phase: 'idle' } })
  addPending(ctx, [manifest], ctx.at)
  submitContribution(ctx, manifest)
  startNextRound(ctx)
}

/** Gives up a round that failed here, because of a non-finite loss or an engine error. Its result is never sent. */
export function onTrainingFailed(ctx: StepContext, id: AssignmentId, reason: string): void {
  const { now } = ctx.state.worker
  if (now.phase !== 'training' || now.assignment.id !== id) return
  refuse(ctx, 'own round', ctx.state.setup.self.name, reason)
  if (isMerging(ctx.state, id)) onMergeFailed(ctx)
  // An error message may name or quote a private dataset, so a site does not send it to the leader.
  giveUp(ctx, id, isPrivate(ctx.state.setup.run) ? 'its round failed; its own log says why' : reason)
}

function giveUp(ctx: StepContext, assignment: AssignmentId, reason: string): void {
  const completed = completedWith(ctx.state, assignment)
  const earlier = ctx.state.worker.gaveUp.filter((round) => completed.includes(round.assignment))
  changeWorker(ctx, { now: { phase: 'idle' }, gaveUp: [...earlier, { assignment, reason }], completed })
  sendToLeader(ctx, { type: 'give-up', assignment, reason, ...turnRequest(ctx.state) })
  startNextRound(ctx)
}

/**
 * Handles the verdict on one of this worker's rounds, which may be queued, in progress or finished.
 *
 * @param version the version that the contribution produced, if it was applied
 */
export function onVerdict(
  ctx: StepContext,
  id: AssignmentId,
  outcome: Verdict['kind'] | null,
  version: Version | null,
): void {
  dropFromTeam(ctx, id)
  const { now, queued, pending, completed } = ctx.state.worker
  if (queued.some((assignment) => assignment.id === id))
    changeWorker(ctx, { queued: queued.filter((assignment) => assignment.id !== id) })
  changeWorker(ctx, { completed: completed.includes(id) ? completed : completedWith(ctx.state, id) })
  if (now.phase !== 'idle' && now.assignment.id === id) {
    if (isMerging(ctx.state, id)) onMergeFailed(ctx)
    if (now.phase === 'training') emit(ctx, { type: 'abort-training' })
    changeWorker(ctx, { now: { phase: 'idle' } })
    return startNextRound(ctx)
  }
  const judged = pending.find(({ manifest }) => manifest.assignment === id)
  if (judged === undefined) return
  if (judged.version === null && judged.manifest.apart !== undefined)
    onMergeJudged(ctx, judged.manifest.apart, outcome)
  else if (judged.version === null && outcome === 'apply') measureTransfer(ctx, judged)
  if (outcome === 'apply')
    changeWorker(ctx, {
      pending: pending.map((one) => (one.manifest.assignment === id ? { ...one, version } : one)),
    })
  else forgetContribution(ctx, id, outcome)
  forgetApplied(ctx, ctx.state.replica?.applied ?? null)
  if (unsettled(ctx.state).length > 0) return
  emit(ctx, { type: 'cancel-timer', name: 'reoffer' })
  startNextRound(ctx)
}

/**
 * Joins again if a snapshot shows this peer as evicted, since it will never receive that entry. There is no warning, as
 * the snapshot may be older than the peer's readmission.
 */
export function rejoinIfEvicted(ctx: StepContext, { members }: LedgerState): void {
  const own = members.get(ctx.state.setup.self.id)
  if (own?.present === false && isStaying(ctx)) scheduleRejoin(ctx)
}

function rejoin(ctx: StepContext, reason: string): void {
  warn(ctx, `The leader removed this peer from the run (${reason}). Asking to rejoin.`)
  scheduleRejoin(ctx)
}

export function scheduleRejoin(ctx: StepContext): void {
  change(ctx, { joined: false })
  emit(ctx, { type: 'set-timer', name: 'rejoin', afterMs: 0 })
}

/** Drops the current and queued rounds without telling the leader. They start again if it resends their entries. */
export function dropRound(ctx: StepContext): void {
  const { now } = ctx.state.worker
  if (now.phase === 'training') emit(ctx, { type: 'abort-training' })
  changeWorker(ctx, { now: { phase: 'idle' }, queued: [] })
}

export function stopTraining(ctx: StepContext): void {
  dropRound(ctx)
  pauseApart(ctx)
  // Even an idle worker may be training between two rounds, or running a benchmark.
  if (ctx.state.setup.run.recipe !== undefined) emit(ctx, { type: 'abort-training' })
}

/** Stops all work. Durable contributions stay on disk. */
export function stopWork(ctx: StepContext): void {
  stopTraining(ctx)
  if (ctx.state.worker.pending.length > 0) emit(ctx, { type: 'cancel-timer', name: 'reoffer' })
  changeWorker(ctx, { pending: [] })
}
