// Decides when workers get new rounds (the grace window of Alg. 2, 4 and 5), and assigns them.
//
// A worker becomes idle when its round is settled. The first arrival opens a grace window, which closes when its time
// is up or no other round is expected in it. Once the leader has computed all outer steps so far, the idle workers get
// rounds from that version, each with a shard (Eq. 2), a number of steps (Eq. 6) and a deadline. A round that misses
// its deadline expires, and its data is assigned again. A worker whose rounds keep failing backs off exponentially, and
// the run ends if all workers keep failing.

import { type AssignmentId, assignmentId, type PeerId } from '../../../../base/ids.js'
import { stream, uniform } from '../../../../base/random.js'
import { entriesOf } from '../../../../base/records.js'
import { sum } from '../../../../base/statistics.js'
import { fragmentCount } from '../../../outer/fragments.js'
import { pacingOf, waitsForAll } from '../../../outer/pacing.js'
import { draw, probabilities } from '../../../outer/shard-sampling.js'
import { isExternal } from '../../../swarmfile/external.js'
import { isPrivate } from '../../../swarmfile/private.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import { giveTurnIfDue } from '../../apart/merge-turns.js'
import {
  deadlineMs,
  externalPauseMs,
  failureBackoffMs,
  gatherMs,
  maxConsecutiveFailures,
  maxGatherMs,
  unresponsiveMs,
} from '../../deadlines.js'
import type { LeaderState } from '../../leader-state.js'
import { isCrowd } from '../../ledger/crowd.js'
import type { Assignment } from '../../ledger/entries.js'
import {
  consumedSteps,
  type LedgerState,
  memberOf,
  openAssignmentsOf,
  presentMembers,
  presentWorkers,
  type Shard,
  shardsFor,
  siteOf,
  standsBy,
} from '../../ledger/ledger.js'
import type { UpdateSize } from '../../ledger/manifest.js'
import type { PeerState } from '../../state.js'
import { changeRounds, changeTimes, emit, type StepContext, warn } from '../../step-context.js'
import {
  awaitingTeam,
  servedByReplica,
  teamRoundOf,
  teamsAmong,
  teamWaitMs,
} from '../../teams/leader/forming.js'
import { planSharedRound } from '../../teams/leader/sharing.js'
import { delegateOf } from '../../validation/delegating.js'
import { mayPropose, propose } from '../raft/proposals.js'
import { isWindingUp, stopIfDue } from '../stop.js'
import { keepBaseIfSuspect } from '../watching.js'
import { msLeft, tuneIfDue } from './applying-recipe.js'
import { broadcastFor, prepareBroadcast } from './broadcasting.js'
import { closeWindow } from './idle-workers.js'
import {
  beginRounds,
  conditionsAhead,
  dataReserveFactor,
  isWindowAwaited,
  planRound,
  type RoundConditions,
  windowMs,
} from './planning.js'
import { assignmentTime, expectedEnd, speedOf, timingsOf } from './round-times.js'
import { awaitsLoneRound, splitIfDue } from './splitting.js'
import { shardToStream, streamOrder } from './streams.js'
import { expectationOf, haveWaitedEnough, isInOvertime, transferDeadlineMs } from './waiting.js'

/**
 * The consecutive failures allowed while an absent worker may return. With the backoff, they take about ten minutes.
 */
const maxFailuresWhileWaiting = 16

/** Marks a worker or team as idle after its verdict, and opens a grace window if none is open. */
export function onRoundSettled(ctx: StepContext, ...workers: PeerId[]): void {
  const { lead } = ctx.state
  if (lead === null || openAssignmentsOf(lead.proposed, workers[0]).length > 0) return
  const ready = workers.filter((worker) => !standsBy(memberOf(lead.proposed, worker)))
  if (ready.length === 0) return assignIfDue(ctx)
  const idle = [...lead.rounds.idle, ...ready.filter((worker) => !lead.rounds.idle.includes(worker))]
  if (lead.rounds.window === null) {
    const afterMs = windowMs(lead, ctx.state.setup, ctx.at)
    changeRounds(ctx, {
      window: { closesAt: ctx.at + afterMs },
      closing: lead.rounds.closing || afterMs === 0,
    })
    if (afterMs > 0 && Number.isFinite(afterMs)) emit(ctx, { type: 'set-timer', name: 'grace', afterMs })
  }
  changeRounds(ctx, { idle })
  assignIfDue(ctx)
}

/** Gives an idle worker a round: at once, or together with others after a grace window or synchronous round. */
export function addIdleWorker(ctx: StepContext, worker: PeerId): void {
  const { lead } = ctx.state
  if (lead === null || lead.rounds.idle.includes(worker) || lead.rounds.backoffUntil[worker] !== undefined)
    return
  const member = lead.proposed.members.get(worker)
  if (
    member?.present !== true ||
    member.role === 'holder' ||
    openAssignmentsOf(lead.proposed, worker).length > 0
  )
    return
  if (standsBy(member)) return
  const isAtOnce = lead.rounds.window === null && !waitsForAll(pacingOf(ctx.state.setup.run))
  changeRounds(ctx, { idle: [...lead.rounds.idle, worker], closing: lead.rounds.closing || isAtOnce })
  assignIfDue(ctx)
}

/**
 * Whether every active worker has failed so often in a row that the run should end. The limit is higher while a worker
 * is paused or has fallen silent, because that worker may come back. Without active workers, the result is false, as a
 * worker on standby may still be recalled.
 */
function haveAllFailed(proposed: LedgerState, { roundsAhead }: RunConfig): boolean {
  const mayReturn = proposed.members.some(
    ({ id, present, paused, left, role }) =>
      (present ? paused === true : !left) && role !== 'holder' && !(id in proposed.revoked),
  )
  const limit = mayReturn ? maxFailuresWhileWaiting * (1 + roundsAhead) : maxConsecutiveFailures
  const active = presentWorkers(proposed)
  return active.length > 0 && active.every(({ failures }) => failures >= limit)
}

/**
 * Settles a round as failed. After repeated failures the worker backs off before its next round, as it would otherwise
 * fill the ledger. If all workers keep failing, the run ends.
 */
export function failRound(
  ctx: StepContext,
  worker: PeerId,
  kind: 'expire' | 'refuse',
  assignment: AssignmentId,
  reason: string,
  moved?: UpdateSize,
): void {
  propose(ctx, { kind, assignment, worker, reason, ...(moved !== undefined && { moved }) })
  const { lead } = ctx.state
  if (lead === null) return
  // A paused worker can only have failed a merge, which says nothing about the workers that train.
  if (!memberOf(lead.proposed, worker).paused && haveAllFailed(lead.proposed, ctx.state.setup.run)) {
    return propose(ctx, { kind: 'finish', reason: `all workers failed: ${reason}`, ok: false })
  }
  // If a round fails, the rounds assigned in advance after it fail too. All of them count as one failure.
  const { roundsAhead } = ctx.state.setup.run
  const forMs = failureBackoffMs(Math.ceil(memberOf(lead.proposed, worker).failures / (1 + roundsAhead)))
  if (forMs === 0) return addIdleWorker(ctx, worker)
  changeRounds(ctx, { backoffUntil: { ...lead.rounds.backoffUntil, [worker]: ctx.at + forMs } })
  assignIfDue(ctx)
}

/** Splits the batch again, for instance after a benchmark, and assigns rounds to the workers that gain a share. */
export function resplit(ctx: StepContext): void {
  if (ctx.state.setup.splitting === undefined || !mayAssign(ctx) || !mayBegin(ctx)) return
  splitIfDue(ctx)
  assignIfDue(ctx)
}

/**
 * Gives rounds to the workers whose backoff is over, and recalls workers from standby if no active one is left. It runs
 * with every heartbeat.
 */
export function resumeAfterBackoff(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead !== null && presentWorkers(lead.proposed).length === 0) resplit(ctx)
  for (const [worker, until] of entriesOf(ctx.state.lead?.rounds.backoffUntil ?? {})) {
    if (until > ctx.at) continue
    const { [worker]: _, ...backoffUntil } = ctx.state.lead?.rounds.backoffUntil ?? {}
    changeRounds(ctx, { backoffUntil })
    addIdleWorker(ctx, worker)
  }
}

/** Handles the end of the grace window. The timer is ignored if the window was already closed for another reason. */
export function onGraceOver(ctx: StepContext): void {
  if (ctx.state.lead === null || ctx.state.lead.rounds.window === null) return
  changeRounds(ctx, { closing: true })
  assignIfDue(ctx)
}

/** Ends the waits that have lasted too long. It runs with every heartbeat, as a late worker causes no other event. */
export function endLongWaits(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead === null) return
  const waitingSince = lead.rounds.idle.length === 0 ? null : (lead.rounds.waitingSince ?? ctx.at)
  if (waitingSince !== lead.rounds.waitingSince) return changeRounds(ctx, { waitingSince })
  if (haveWaitedEnough(ctx)) changeRounds(ctx, { closing: true })
  else if (!lead.proposed.open.some((round) => isInOvertime(lead, round, ctx.at))) return
  assignIfDue(ctx)
}

/** Handles the timeout for `startPeers` workers to join. It is extended while a connected peer is still starting. */
export function onGatherOver(ctx: StepContext): void {
  const { lead, connected } = ctx.state
  if (lead === null) return
  const isPeerJoining = connected.some((peer) => !lead.proposed.members.has(peer))
  if (isPeerJoining && !isGathered(ctx) && ctx.at - lead.since < maxGatherMs)
    return emit(ctx, { type: 'set-timer', name: 'gather', afterMs: gatherMs })
  changeRounds(ctx, { gatherOver: true })
  assignIfDue(ctx)
}

/** Whether enough workers have joined to begin the run, or the usual time for that is over. */
export function isGathered({ state: { lead, setup } }: StepContext): boolean {
  if (lead === null) return false
  const { proposed } = lead
  const { gatherOver } = lead.rounds
  // A federated run ignores the timeout. A site may take hours to join, and no other can train on its dataset.
  return (
    (gatherOver && !isPrivate(setup.run)) ||
    proposed.version > 0 ||
    sitesPresent(proposed) >= setup.run.startPeers
  )
}

/** The number of present workers that count towards `startPeers`. All machines of a site count as one. */
const sitesPresent = (proposed: LedgerState): number =>
  new Set(
    presentMembers(proposed)
      .filter(({ role }) => role !== 'holder')
      .map(siteOf),
  ).size

/**
 * Whether the first rounds still wait for `startPeers` workers. The user asked for that number, so there is no timeout.
 * This does not hold for unattended runs.
 */
function awaitsStartPeers({ state: { lead, setup } }: StepContext): boolean {
  if (lead === null || setup.isUnattended) return false
  return lead.proposed.window === 0 && sitesPresent(lead.proposed) < setup.run.startPeers
}

const mayBegin = (ctx: StepContext): boolean => isGathered(ctx) && !awaitsStartPeers(ctx)

/**
 * Tells the user how many of `startPeers` workers are present, after the usual time to join and whenever the number
 * changes. A federated run shows this in its table of sites instead.
 */
export function reportStartPeers(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  const { startPeers } = setup.run
  if (!lead?.rounds.gatherOver || startPeers === 1 || isPrivate(setup.run) || !awaitsStartPeers(ctx)) return
  const present = sitesPresent(lead.proposed)
  if (present === lead.rounds.reportedPresent) return
  changeRounds(ctx, { reportedPresent: present })
  warn(
    ctx,
    `Waiting for workers: ${present} of ${startPeers} ${present === 1 ? 'is' : 'are'} here. Start the others, or start a new run with a lower run.startPeers.`,
  )
}

/**
 * Gives every idle worker a round from the same version. This happens once the window is closed, or no one
 * else can still arrive in it, and all outer steps so far are done.
 */
export function assignIfDue(ctx: StepContext): void {
  if (ctx.state.lead?.rounds.mergeQueue.length !== 0 && mayAssign(ctx)) giveTurnIfDue(ctx)
  const { lead, replica } = ctx.state
  if (lead === null || replica === null || reasonToKeepWindowOpen(ctx, lead) !== null) return
  if (!lead.rounds.closing) changeRounds(ctx, { closing: true })
  if (replica.applied < lead.proposed.version) return
  // A synchronous round may have ended the run without an arrival, because its last worker was lost.
  stopIfDue(ctx)
  if (!mayAssign(ctx) || isWindingUp(ctx)) return
  const undecided = splitIfDue(ctx)
  const mayWait = !haveWaitedEnough(ctx)
  if (mayWait && awaitsLoneRound(ctx)) return
  const split = ctx.state.lead ?? lead
  const held = Object.values(heldBack(ctx, split, undecided, mayWait)).flat()
  const waiting = split.rounds.idle.filter((worker) => held.includes(worker))
  const workers = split.rounds.idle.filter((worker) => !held.includes(worker))
  if (waiting.length > 0 && workers.length === 0) return closeWindow(ctx)
  changeTimes(ctx, { timings: timingsOf(lead) })
  // Tuning waits for pending link benchmarks, so that a link that only seemed slow does not lengthen all rounds.
  if (undecided.length === 0) tuneIfDue(ctx)
  const teams = teamsAmong(ctx, ctx.state.lead ?? split, workers)
  const served = teams.flatMap((team) => servedByReplica(split.proposed, team))
  if (
    !prepareBroadcast(
      ctx,
      workers.filter((worker) => !served.includes(worker)),
    )
  )
    return
  const conditions = beginRounds(ctx, ctx.state.lead ?? lead, workers)
  const rests = (worker: PeerId) =>
    conditions.stepsByMachine !== undefined && !conditions.stepsByMachine.get(worker)
  changeRounds(ctx, { idle: [...waiting, ...workers.filter(rests)], waitingSince: null })
  closeWindow(ctx)
  for (const team of teams)
    assignTeam(
      ctx,
      team.filter((worker) => !rests(worker)),
      conditions,
    )
  assignAhead(ctx)
}

/** Why no idle worker can get a round yet; null if the grace window may close. */
function reasonToKeepWindowOpen(ctx: StepContext, lead: LeaderState) {
  if (lead.rounds.idle.length === 0) return 'no worker is idle'
  if (!mayAssign(ctx)) return 'the leader lacks its lease, or its state is disputed'
  if (!mayBegin(ctx)) return 'the first workers are still joining'
  if (lead.rounds.closing) return null
  const isAwaited = isWindowAwaited(lead, ctx.state.setup.run, ctx.at) ?? othersMayArrive(lead, ctx.at)
  return isAwaited ? 'another round is expected in this window' : null
}

/** The idle workers that get no round in this window, by what they wait for. */
function heldBack(ctx: StepContext, split: LeaderState, undecided: readonly PeerId[], mayWait: boolean) {
  const { idle, mergeQueue } = split.rounds
  const merging = mayWait ? mergeQueue : []
  const ready = idle.filter((worker) => !merging.includes(worker))
  return {
    turnToMerge: merging,
    linkBenchmark: undecided,
    // A site never has two rounds at once, however long its machines have waited.
    teammates: mayWait || isPrivate(ctx.state.setup.run) ? awaitingTeam(ctx, split, ready) : [],
  }
}

/** Whether rounds may be assigned. The leader needs its lease, and the outer state must not be in dispute. */
const mayAssign = (ctx: StepContext): boolean => mayPropose(ctx) && ctx.state.lead?.inquiry === null

/**
 * Gives every busy worker as many rounds in advance as the run allows. It continues with them while its
 * contribution is in transit, or while there is no leader.
 */
export function assignAhead(ctx: StepContext): void {
  const { lead, replica, setup } = ctx.state
  const { roundsAhead } = setup.run
  if (lead === null || replica === null || roundsAhead === 0 || !mayAssign(ctx) || isWindingUp(ctx)) return
  if (replica.applied < lead.proposed.version) return
  const conditions = conditionsAhead(ctx, lead)
  for (const { id } of presentWorkers(lead.proposed)) {
    const open = openAssignmentsOf(lead.proposed, id)
    let last = open.at(-1)
    if (lead.rounds.mergeQueue.includes(id) || last?.merge !== undefined) continue
    for (let count = open.length; last !== undefined && count < 1 + roundsAhead; count++)
      last = assign(ctx, id, last, conditions)
  }
}

/** Whether a round in progress is expected back before the window closes. Longer rounds are not waited for. */
function othersMayArrive(lead: LeaderState, at: number): boolean {
  const { proposed } = lead
  const { window } = lead.rounds
  return proposed.open.some((round) => {
    if (isInOvertime(lead, round, at)) return false
    const endsAt = expectedEnd(lead, round, at)
    return endsAt === null || window === null || endsAt <= window.closesAt
  })
}

/**
 * With overlap, a worker draws a new shard only once in this many rounds, because a change of shard discards the steps
 * that it has taken between its rounds.
 */
const roundsPerShardDraw = 8

/**
 * Assigns the rounds of a team. The team head is first in `workers`, but is assigned last, as its round lists the
 * others.
 */
function assignTeam(ctx: StepContext, workers: readonly PeerId[], conditions: RoundConditions): void {
  const { lead, setup } = ctx.state
  const [head, ...others] = workers
  if (lead === null || head === undefined) return
  if (others.length === 0) return void assign(ctx, head, null, conditions)
  const together = {
    ...conditions,
    team: workers,
    shared: planSharedRound(lead, setup, workers, conditions.stepsByMachine),
  }
  const waitMs = teamWaitMs(lead, setup.run, workers, conditions)
  const { replica, addresses } = memberOf(lead.proposed, head)
  const asMember = (round: Assignment): Assignment => ({
    ...round,
    head,
    headWaitMs: transferDeadlineMs(lead, setup, head),
    ...(round.inCrowd && !replica && { headAddresses: addresses }),
    // If the team head's round expires, the member still has time to send its contribution itself.
    deadlineMs: 2 * (round.deadlineMs + waitMs),
  })
  const rounds = others.flatMap((worker) => assign(ctx, worker, null, together, asMember) ?? [])
  assign(ctx, head, null, together, (round) => ({
    ...round,
    team: { rounds: [round, ...rounds].map(teamRoundOf), waitMs },
    deadlineMs: round.deadlineMs + waitMs,
  }))
}

/**
 * Plans one round and proposes its assignment.
 *
 * @param after the worker's newest open round, which this one continues; null to start afresh
 * @param inTeam adds the fields for the worker's role in its team
 */
function assign(
  ctx: StepContext,
  worker: PeerId,
  after: Assignment | null,
  conditions: RoundConditions,
  inTeam = (round: Assignment) => round,
): Assignment | undefined {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null) return undefined
  const { proposed } = lead
  const { run } = setup
  const index = proposed.index + 1
  const { ahead, contributions } = memberOf(proposed, worker)
  const begun = contributions % roundsPerShardDraw === 0 ? undefined : ahead?.shard
  const shard = setup.isStreamed
    ? shardToStream(proposed, worker, Math.ceil(dataReserveFactor * conditions.localSteps))
    : (begun ?? drawShard(shardsFor(proposed, worker), run))
  const { window, fastest, team = [worker] } = conditions
  const round = planRound(ctx, lead, worker, shard, conditions)
  const { failures } = memberOf(proposed, worker)
  const expected = { ...expectationOf(lead, setup, worker, round.steps), failures }
  const mayPause =
    isExternal(run) ||
    worker === delegateOf(ctx.state) ||
    (worker === setup.self.id && setup.validatesBetweenRounds)
  const id = assignmentId(index)
  const assignment = inTeam({
    id,
    worker,
    after: after?.id ?? null,
    base: replica.applied,
    baseDigest: replica.digest,
    ...(servedByReplica(proposed, team).includes(worker) ? {} : broadcastFor(ctx, worker, window)),
    ...(isCrowd(proposed) && { inCrowd: true }),
    shard,
    ...round,
    ...(setup.isStreamed && {
      stream: streamOrder(proposed, { worker, shard, ...round }, msLeft(ctx, lead)),
    }),
    ...fragmentOf(ctx, proposed, worker, window),
    deadlineMs: (after?.deadlineMs ?? 0) + deadlineMs(expected) + (mayPause ? externalPauseMs : 0),
  })
  const speed = speedOf(memberOf(proposed, worker))
  propose(ctx, { kind: 'assign', assignment, speed, fastest, window })
  changeTimes(ctx, { assignedAt: ctx.state.lead?.times.assignedAt.set(id, ctx.at) })
  keepBaseIfSuspect(ctx, worker, assignment.base)
  return assignment
}

/**
 * Picks the fragment for a round. Each worker cycles through the fragments, starting at a different one, so
 * that contributions for every fragment arrive all the time. After a failed round, the same fragment is due
 * again. In a synchronous run, all workers send the same fragment (Streaming DiLoCo).
 */
function fragmentOf(
  ctx: StepContext,
  proposed: LedgerState,
  worker: PeerId,
  window: number,
): Pick<Assignment, 'fragment'> {
  const { run } = ctx.state.setup
  const count = fragmentCount(run)
  if (count === 1) return {}
  if (run.grace === 'all') return { fragment: window % count }
  const offset = [...proposed.members.keys()].indexOf(worker)
  const begun = memberOf(proposed, worker).contributions + openAssignmentsOf(proposed, worker).length
  return { fragment: (offset + begun) % count }
}

/**
 * Draws a shard by Eq. 2. It counts assigned rather than completed steps, or else two idle workers would draw the same
 * shard. The random number depends on the steps assigned so far and not on time, so that a single peer draws the same
 * shards for the same seed.
 */
function drawShard(shards: readonly Shard[], { seed, data }: RunConfig): number {
  const sizes = shards.map(({ size }) => size)
  const consumed = shards.map((shard) => (data.sampling === 'size' ? 0 : consumedSteps(shard)))
  const reserved = sum(shards.map((shard) => shard.reserved))
  const returned = reserved - sum(shards.map(consumedSteps))
  return draw(probabilities(sizes, consumed), uniform(seed, stream.shardDraw, reserved, returned))
}

/**
 * Whether a round was assigned by an earlier leader with a corrupt state, so that its base digest differs from this
 * leader's undisputed one. Its worker would wait for that version in vain.
 */
const hasWrongBase = ({ lead, replica }: PeerState, { base, baseDigest }: Assignment): boolean =>
  lead?.inquiry === null && replica?.applied === base && replica.digest !== baseDigest

/**
 * Expires the rounds that are past their deadline or have a wrong base, which returns their data to the shards. A
 * worker that is still responsive gets another round.
 */
export function expireOverdue(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead === null || lead.proposed.finished !== null) return
  for (const assignment of lead.proposed.open.values()) {
    const { id, worker, base, deadlineMs: allowedMs } = assignment
    const elapsed = ctx.at - assignmentTime(lead, id)
    const isBaseWrong = hasWrongBase(ctx.state, assignment)
    if (elapsed <= allowedMs && !isBaseWrong) continue
    const reason = isBaseWrong
      ? `most voters have a different version ${base} from the one it was to start from`
      : `no contribution after ${Math.round(elapsed / 1000)} s`
    propose(ctx, { kind: 'expire', assignment: id, worker, reason })
    const silentMs = ctx.at - (lead.heardAt.get(worker) ?? lead.since)
    if (silentMs < unresponsiveMs || worker === ctx.state.setup.self.id) addIdleWorker(ctx, worker)
  }
}
