// Decides when workers get new rounds (the grace window of Alg. 2, 4 and 5).
//
// A worker becomes idle when its round is settled. The first arrival opens a grace window, which closes when its time
// is up or no other round is expected in it. Once the leader has computed all outer steps so far, the idle workers get
// rounds from that version.

import type { PeerId } from '../../../../base/ids.js'
import { pacingOf, waitsForAll } from '../../../outer/pacing.js'
import { isPrivate } from '../../../swarmfile/private.js'
import { giveTurnIfDue } from '../../apart/merge-turns.js'
import { gatherMs, maxGatherMs } from '../../deadlines.js'
import type { LeaderState } from '../../leader-state.js'
import { memberOf, openAssignmentsOf, presentWorkers, standsBy } from '../../ledger/ledger.js'
import { changeRounds, changeTimes, emit, type StepContext } from '../../step-context.js'
import { awaitingTeam, servedByReplica, teamsAmong } from '../../teams/leader/forming.js'
import { restMs } from '../../teams/leader/stragglers.js'
import { mayPropose } from '../raft/proposals.js'
import { isWindingUp, stopIfDue } from '../stop.js'
import { tuneIfDue } from './applying-recipe.js'
import { assign, assignTeam } from './assignments.js'
import { prepareBroadcast } from './broadcasting.js'
import { hasStartPeers, isGathered, mayBegin } from './gathering.js'
import { closeWindow } from './idle-workers.js'
import { beginRounds, conditionsAhead, isWindowAwaited, windowMs } from './planning.js'
import { expectedEnd, timingsOf } from './round-times.js'
import { awaitsLoneRound, splitIfDue } from './splitting.js'
import { haveWaitedEnough, isInOvertime } from './waiting.js'

/** Marks a worker or team as idle after its verdict, and opens a grace window if none is open. */
export function onRoundSettled(ctx: StepContext, ...workers: PeerId[]): void {
  const { lead } = ctx.state
  if (lead === null || openAssignmentsOf(lead.proposed, workers[0]).length > 0) return
  // Only a machine that has trained alone can be too slow for a team.
  const pauseMs = workers.length === 1 ? restMs(lead, ctx.state.setup, workers[0]) : 0
  if (pauseMs > 0)
    changeRounds(ctx, { backoffUntil: { ...lead.rounds.backoffUntil, [workers[0]]: ctx.at + pauseMs } })
  const ready = workers.filter((worker) => pauseMs === 0 && !standsBy(memberOf(lead.proposed, worker)))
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

/** Splits the batch again, for instance after a benchmark, and assigns rounds to the workers that gain a share. */
export function resplit(ctx: StepContext): void {
  const hasStandby = ctx.state.lead?.proposed.tuned?.tuning.standby !== undefined
  if ((ctx.state.setup.splitting === undefined && !hasStandby) || !mayAssign(ctx) || !mayBegin(ctx)) return
  if (hasStandby) tuneIfDue(ctx)
  else splitIfDue(ctx)
  assignIfDue(ctx)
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
  const isWaiting = lead.rounds.idle.length > 0 && hasStartPeers(ctx)
  const waitingSince = isWaiting ? (lead.rounds.waitingSince ?? ctx.at) : null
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
  if (split.rounds.idle.length > 0 && split.rounds.idle.every((worker) => held.includes(worker)))
    return closeWindow(ctx)
  changeTimes(ctx, { timings: timingsOf(lead) })
  // Tuning waits for pending link benchmarks, so that a link that only seemed slow does not lengthen all rounds.
  if (undecided.length === 0) tuneIfDue(ctx)
  const { idle } = (ctx.state.lead ?? split).rounds
  const waiting = idle.filter((worker) => held.includes(worker))
  const workers = idle.filter((worker) => !held.includes(worker))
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
