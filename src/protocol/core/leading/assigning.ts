// Decides when workers get new rounds (Alg. 2, 4, 5: grace window) and which ones (Eq. 2: shard, Eq. 6: steps).

import { type AssignmentId, assignmentId, type PeerId } from '../../../base/ids.js'
import { stream, uniform } from '../../../base/random.js'
import { entriesOf } from '../../../base/records.js'
import { sum } from '../../../base/statistics.js'
import { fragmentCount } from '../../outer/fragments.js'
import { draw, probabilities } from '../../outer/shard-sampling.js'
import { pacingOf, waitsForAll } from '../../recipe/pacing.js'
import { isExternal } from '../../swarmfile/external.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { RunConfig } from '../../swarmfile/run-schema.js'
import { giveTurnIfDue } from '../apart/merge-turns.js'
import {
  deadlineMs,
  doubtMs,
  externalPauseMs,
  failuresInARow,
  firstTransferMs,
  gatherMs,
  maxGatherMs,
  restMs,
} from '../deadlines.js'
import type { LeaderState } from '../leader-state.js'
import { isCrowd } from '../ledger/crowd.js'
import type { Assignment } from '../ledger/entries.js'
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
} from '../ledger/ledger.js'
import type { Moved } from '../ledger/manifest.js'
import type { PeerState } from '../state.js'
import { changeRounds, changeTimes, emit, type StepContext, warn } from '../step-context.js'
import { awaitingTeam, servedByReplica, teamRoundOf, teamsAmong, teamWaitMs } from '../teams/forming.js'
import { delegateOf } from '../validation/delegating.js'
import { broadcastFor, readyBroadcast } from './broadcasting.js'
import {
  beginRounds,
  type Conditions,
  conditionsAhead,
  isWindowAwaited,
  planRound,
  windowMs,
} from './planning.js'
import { mayPropose, propose } from './proposals.js'
import { expectedEnd, overheadsOf, speedOf, speedsMeasured, timingsOf } from './round-times.js'
import { awaitsLoneRound, splitIfDue } from './splitting.js'
import { isWindingUp, stopIfDue } from './stop.js'
import { tuneIfDue } from './tuning.js'
import { keepBaseIfSuspect } from './watching.js'

/** Failures in a row to allow while an absent worker may return. With their pauses, about ten minutes. */
const failuresWhileWaiting = 16

/** The round of a worker or team is settled. The first arrival opens the grace window, in which others can still join. */
export function onRoundSettled(ctx: StepContext, ...workers: PeerId[]): void {
  const { lead } = ctx.state
  if (lead === null || openAssignmentsOf(lead.head, workers[0]).length > 0) return
  const ready = workers.filter((worker) => !standsBy(memberOf(lead.head, worker)))
  if (ready.length === 0) return assignIfDue(ctx)
  const idle = [...lead.rounds.idle, ...ready.filter((worker) => !lead.rounds.idle.includes(worker))]
  if (lead.rounds.window === null) {
    const afterMs = windowMs(lead, ctx.state.setup.run, ctx.at)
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
  if (lead === null || lead.rounds.idle.includes(worker) || lead.rounds.resting[worker] !== undefined) return
  const member = lead.head.members.get(worker)
  if (member?.present !== true || member.role === 'holder' || openAssignmentsOf(lead.head, worker).length > 0)
    return
  if (standsBy(member)) return
  const isAtOnce = lead.rounds.window === null && !waitsForAll(pacingOf(ctx.state.setup.run))
  changeRounds(ctx, { idle: [...lead.rounds.idle, worker], closing: lead.rounds.closing || isAtOnce })
  assignIfDue(ctx)
}

/** Removes a worker from those waiting for a round. The window closes if none are left. */
export function removeIdleWorker(ctx: StepContext, worker: PeerId): void {
  const { lead } = ctx.state
  if (lead === null) return
  const idle = lead.rounds.idle.filter((id) => id !== worker)
  changeRounds(ctx, { idle })
  if (idle.length === 0) closeWindow(ctx)
}

/** A worker that fell silent may only be cut off, so the others get more attempts while it is away. */
function haveAllFailed(head: LedgerState, { roundsAhead }: RunConfig): boolean {
  const mayReturn = head.members.some(
    ({ id, present, paused, left, role }) =>
      (present ? paused === true : !left) && role !== 'holder' && !(id in head.revoked),
  )
  const limit = mayReturn ? failuresWhileWaiting * (1 + roundsAhead) : failuresInARow
  return presentWorkers(head).every(({ failures }) => failures >= limit)
}

/**
 * A worker's round failed, by its own account or because its contribution was refused. The worker pauses
 * before its next round, as constant failures would fill the ledger. If all workers keep failing, the run
 * ends.
 */
export function fail(
  ctx: StepContext,
  worker: PeerId,
  kind: 'expire' | 'refuse',
  assignment: AssignmentId,
  reason: string,
  moved?: Moved,
): void {
  propose(ctx, { kind, assignment, worker, reason, ...(moved !== undefined && { moved }) })
  const { lead } = ctx.state
  if (lead === null) return
  // A paused worker only takes turns to merge.
  if (!memberOf(lead.head, worker).paused && haveAllFailed(lead.head, ctx.state.setup.run)) {
    return propose(ctx, { kind: 'finish', reason: `all workers failed: ${reason}`, ok: false })
  }
  // If a round fails, the rounds assigned in advance after it fail too. All of them count as one failure.
  const { roundsAhead } = ctx.state.setup.run
  const forMs = restMs(Math.ceil(memberOf(lead.head, worker).failures / (1 + roundsAhead)))
  if (forMs === 0) return addIdleWorker(ctx, worker)
  changeRounds(ctx, { resting: { ...lead.rounds.resting, [worker]: ctx.at + forMs } })
  assignIfDue(ctx)
}

/** Splits the batch again between rounds, for instance after a benchmark, and gives work to those who get a share. */
export function resplit(ctx: StepContext): void {
  if (ctx.state.setup.splitting === undefined || !mayAssign(ctx) || !mayBegin(ctx)) return
  splitIfDue(ctx)
  assignIfDue(ctx)
}

/** Runs with every heartbeat: gives work to workers whose pause is over, and to those on standby if nobody else is left. */
export function resumeRested(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead !== null && presentWorkers(lead.head).length === 0) resplit(ctx)
  for (const [worker, until] of entriesOf(ctx.state.lead?.rounds.resting ?? {})) {
    if (until > ctx.at) continue
    const { [worker]: _, ...resting } = ctx.state.lead?.rounds.resting ?? {}
    changeRounds(ctx, { resting })
    addIdleWorker(ctx, worker)
  }
}

/** The grace window has ended. The timer is ignored if its window was already closed for another reason. */
export function onGraceOver(ctx: StepContext): void {
  if (ctx.state.lead === null || ctx.state.lead.rounds.window === null) return
  changeRounds(ctx, { closing: true })
  assignIfDue(ctx)
}

/** Fewer than `startPeers` workers joined in the usual time, which is extended while others are getting ready. */
export function onGatherOver(ctx: StepContext): void {
  const { lead, connected, setup } = ctx.state
  if (lead === null) return
  // In a hierarchy, connected peers may belong to another swarm.
  const isFlat = setup.run.hierarchy === undefined && !setup.isUpper
  const isOneComing = isFlat && connected.some((peer) => !lead.head.members.has(peer))
  if (isOneComing && !isGathered(ctx) && ctx.at - lead.since < maxGatherMs)
    return emit(ctx, { type: 'set-timer', name: 'gather', afterMs: gatherMs })
  changeRounds(ctx, { gatherOver: true })
  assignIfDue(ctx)
}

/** Whether enough workers have joined to begin the run, or the usual time for that is over. */
export function isGathered({ state: { lead, setup } }: StepContext): boolean {
  if (lead === null) return false
  const { head } = lead
  const { gatherOver } = lead.rounds
  // Friends may take hours, and nobody else can train on their texts.
  return (
    (gatherOver && !isPrivate(setup.run)) || head.version > 0 || sitesPresent(head) >= setup.run.startPeers
  )
}

const sitesPresent = (head: LedgerState): number =>
  new Set(
    presentMembers(head)
      .filter(({ role }) => role !== 'holder')
      .map(siteOf),
  ).size

/** The workers that a user asked for are awaited without limit. An upper swarm's number is only that of its clusters. */
function awaitsStartPeers({ state: { lead, setup } }: StepContext): boolean {
  if (lead === null || setup.isUpper || setup.isUnattended) return false
  return lead.head.window === 0 && sitesPresent(lead.head) < setup.run.startPeers
}

const mayBegin = (ctx: StepContext): boolean => isGathered(ctx) && !awaitsStartPeers(ctx)

/** Once the wait is longer than starting peers takes, tells the user whenever their number changes. Sites have a table. */
export function reportStartPeers(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  const { startPeers } = setup.run
  if (!lead?.rounds.gatherOver || startPeers === 1 || isPrivate(setup.run) || !awaitsStartPeers(ctx)) return
  const present = sitesPresent(lead.head)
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
  if (ctx.state.lead?.rounds.returning.length !== 0 && mayAssign(ctx)) giveTurnIfDue(ctx)
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null || lead.rounds.idle.length === 0 || !mayAssign(ctx)) return
  if (!mayBegin(ctx)) return
  if (!lead.rounds.closing && (isWindowAwaited(lead, setup.run) ?? othersMayArrive(lead, ctx.at))) return
  if (!lead.rounds.closing) changeRounds(ctx, { closing: true })
  if (replica.applied < lead.head.version) return
  // A synchronous round may have ended the run without an arrival, because its last worker was lost.
  stopIfDue(ctx)
  if (!mayAssign(ctx) || isWindingUp(ctx)) return
  const undecided = splitIfDue(ctx)
  if (awaitsLoneRound(ctx)) return
  const split = ctx.state.lead ?? lead
  const idle = split.rounds.idle.filter((worker) => !lead.rounds.returning.includes(worker))
  const held = [...undecided, ...awaitingTeam(ctx, split, idle)]
  const waiting = idle.filter((worker) => held.includes(worker))
  const workers = idle.filter((worker) => !waiting.includes(worker))
  if (waiting.length > 0 && workers.length === 0) return closeWindow(ctx)
  const teams = teamsAmong(ctx, split, workers)
  const served = teams.flatMap((team) => servedByReplica(split.head, team))
  if (
    !readyBroadcast(
      ctx,
      workers.filter((worker) => !served.includes(worker)),
    )
  )
    return
  changeTimes(ctx, { timings: timingsOf(lead) })
  // A link that may not be slow after all must not lengthen everybody's rounds.
  if (undecided.length === 0) tuneIfDue(ctx)
  const conditions = beginRounds(ctx, ctx.state.lead ?? lead, workers)
  const rests = (worker: PeerId) => conditions.ofHomes !== undefined && !conditions.ofHomes.get(worker)
  changeRounds(ctx, { idle: [...waiting, ...workers.filter(rests)] })
  closeWindow(ctx)
  for (const team of teams)
    assignTeam(
      ctx,
      team.filter((worker) => !rests(worker)),
      conditions,
    )
  assignAhead(ctx)
}

/** Nothing is assigned while this leader may already be replaced, or voters disagree about the outer state. */
const mayAssign = (ctx: StepContext): boolean => mayPropose(ctx) && ctx.state.lead?.inquiry === null

/**
 * Gives every busy worker as many rounds in advance as the run allows. It continues with them while its
 * contribution is in transit, or while there is no leader.
 */
export function assignAhead(ctx: StepContext): void {
  const { lead, replica, setup } = ctx.state
  const { roundsAhead } = setup.run
  if (lead === null || replica === null || roundsAhead === 0 || !mayAssign(ctx) || isWindingUp(ctx)) return
  if (replica.applied < lead.head.version) return
  const conditions = conditionsAhead(ctx, lead)
  for (const { id } of presentWorkers(lead.head)) {
    const open = openAssignmentsOf(lead.head, id)
    let last = open.at(-1)
    if (lead.rounds.returning.includes(id) || last?.merge !== undefined) continue
    for (let count = open.length; last !== undefined && count < 1 + roundsAhead; count++)
      last = assign(ctx, id, last, conditions)
  }
}

/** Whether a round in progress is expected back before the window closes. Longer rounds are not waited for. */
function othersMayArrive(lead: LeaderState, at: number): boolean {
  const { head } = lead
  const { window } = lead.rounds
  return head.open.some((round) => {
    const endsAt = expectedEnd(lead, round, at)
    return endsAt === null || window === null || endsAt <= window.closesAt
  })
}

function closeWindow(ctx: StepContext): void {
  if (ctx.state.lead?.rounds.window != null) emit(ctx, { type: 'cancel-timer', name: 'grace' })
  changeRounds(ctx, { window: null, closing: false })
}

/** A worker that trains on between its rounds loses those steps if it changes shards, so it does that less often. */
const roundsInShard = 8

/** The head's round comes last, as it lists the others. */
function assignTeam(ctx: StepContext, workers: readonly PeerId[], conditions: Conditions): void {
  const { lead, setup } = ctx.state
  const [head, ...others] = workers
  if (lead === null || head === undefined) return
  if (others.length === 0) return void assign(ctx, head, null, conditions)
  const together = { ...conditions, team: workers }
  const waitMs = teamWaitMs(lead, setup.run, workers, conditions)
  const { replica, addresses } = memberOf(lead.head, head)
  const asMember = (round: Assignment): Assignment => ({
    ...round,
    head,
    ...(round.inCrowd && !replica && { headAddresses: addresses }),
    // If the head's round expires, there is still time to send the contribution without it.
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
 * Assigns one round.
 *
 * @param after the worker's newest open round, which this one continues; null to start afresh
 */
function assign(
  ctx: StepContext,
  worker: PeerId,
  after: Assignment | null,
  conditions: Conditions,
  inTeam = (round: Assignment) => round,
): Assignment | undefined {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null) return undefined
  const { head } = lead
  const { run } = setup
  const index = head.index + 1
  const { ahead, contributions } = memberOf(head, worker)
  const begun = contributions % roundsInShard === 0 ? undefined : ahead?.shard
  const shard = begun ?? drawShard(shardsFor(head, worker), run)
  const { window, fastest, team = [worker] } = conditions
  const round = planRound(ctx, lead, worker, shard, conditions)
  const { failures } = memberOf(head, worker)
  const expected = {
    steps: round.steps,
    speeds: speedsMeasured(memberOf(head, worker)),
    overheads: overheadsOf(lead, worker),
    transferMs:
      lead.times.ownOverheads.get(worker) === undefined
        ? firstTransferMs(setup.realParameters ?? setup.parameters)
        : 0,
    failures,
  }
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
    ...(servedByReplica(head, team).includes(worker) ? {} : broadcastFor(ctx, worker, window)),
    ...(isCrowd(head, setup) && { inCrowd: true }),
    shard,
    ...round,
    ...fragmentOf(ctx, head, worker, window),
    deadlineMs: (after?.deadlineMs ?? 0) + deadlineMs(expected) + (mayPause ? externalPauseMs : 0),
  })
  const speed = speedOf(memberOf(head, worker))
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
  head: LedgerState,
  worker: PeerId,
  window: number,
): Pick<Assignment, 'fragment'> {
  const { run } = ctx.state.setup
  const count = fragmentCount(run)
  if (count === 1) return {}
  if (run.grace === 'all') return { fragment: window % count }
  const offset = [...head.members.keys()].indexOf(worker)
  const begun = memberOf(head, worker).contributions + openAssignmentsOf(head, worker).length
  return { fragment: (offset + begun) % count }
}

/**
 * Eq. 2, based on assigned rather than returned steps: otherwise two idle workers would draw the same shard.
 * The random draw depends on the steps assigned so far and not on time, so that a single peer draws the same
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
 * Whether the round was assigned by a leader whose state was wrong. Its worker waits to be told the correct
 * version, which is known by now.
 */
const startsFromWrongState = ({ lead, replica }: PeerState, { base, baseDigest }: Assignment): boolean =>
  lead?.inquiry === null && replica?.applied === base && replica.digest !== baseDigest

/**
 * Expires rounds past their deadline and returns their data to the shards. The worker gets another round if
 * it is still alive.
 */
export function expireOverdue(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead === null || lead.head.finished !== null) return
  for (const assignment of lead.head.open.values()) {
    const { id, worker, base, deadlineMs: granted } = assignment
    const elapsed = ctx.at - (lead.times.assignedAt.get(id) ?? lead.since)
    const isUnfounded = startsFromWrongState(ctx.state, assignment)
    if (elapsed <= granted && !isUnfounded) continue
    const reason = isUnfounded
      ? `most voters have a different version ${base} from the one it was to start from`
      : `no contribution after ${Math.round(elapsed / 1000)} s`
    propose(ctx, { kind: 'expire', assignment: id, worker, reason })
    const silentMs = ctx.at - (lead.heardAt.get(worker) ?? lead.since)
    if (silentMs < doubtMs || worker === ctx.state.setup.self.id) addIdleWorker(ctx, worker)
  }
}
