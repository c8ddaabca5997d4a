// Receives contributions, and decides whether each is applied or refused.
//
// Every replica keeps a contribution until it has a verdict, so that a new leader can continue with it. The leader
// checks that the contribution matches its assignment, has a plausible norm, is not too stale and does no harm. It then
// proposes an `apply` or a `refuse` entry, which closes the assignment. A contribution may arrive several times, by
// gossip or by a pull, but only an open assignment can get a verdict. So it is applied at most once, and a worker that
// sends it again is told the earlier verdict.

import type { AssignmentId, PeerId, Version } from '../../../base/ids.js'
import { rateAt } from '../../inner/learning-rate.js'
import { clampSpeed } from '../../outer/dylu.js'
import { costsOf } from '../../outer/round-costs.js'
import { maxStaleness, stalenessWeight } from '../../outer/staleness.js'
import { isPrivate } from '../../swarmfile/private.js'
import { endTurn, mergeProblem, mergeRecord } from '../apart/merge-turns.js'
import { onPayloadHeld } from '../following/following.js'
import { dropPayloads } from '../following/payloads.js'
import { isSettled } from '../following/replica.js'
import type { LeaderState } from '../leader-state.js'
import {
  type AppliedRound,
  type ApplyEntry,
  type Assignment,
  type Entry,
  verdictsOf,
} from '../ledger/entries.js'
import { memberOf } from '../ledger/ledger.js'
import type { UpdateSize } from '../ledger/manifest.js'
import { type Part, partsOf } from '../ledger/manifest.js'
import type { GiveUp, Manifest } from '../messages.js'
import type { Arrival, PeerSetup } from '../state.js'
import {
  changeReplica,
  changeRounds,
  changeTimes,
  emit,
  refuse,
  type StepContext,
  send,
} from '../step-context.js'
import { shareOfTeam } from '../teams/leader/grouping.js'
import {
  comesWithTeam,
  type JudgedPart,
  judgePart,
  judgeTeam,
  stepsProblem,
} from '../teams/leader/judging.js'
import { reviewSharedRound } from '../teams/leader/reviewing.js'
import { dropLateRounds } from '../teams/leader/stragglers.js'
import { laterTransferFactor } from './membership/quick-join.js'
import { revokeIfBroken } from './membership/revoking.js'
import { holdsLease, nameOf, propose, sendEntries } from './raft/proposals.js'
import { outerStepFor } from './scheduling/applying-recipe.js'
import { onRoundSettled } from './scheduling/assigning.js'
import { failRound } from './scheduling/failed-rounds.js'
import { assignmentTime } from './scheduling/round-times.js'
import { stopIfDue } from './stop.js'
import { checkForHarm, compareTeammates, isProbing } from './watching.js'

/** The maximum number of contributions that are kept without a verdict. Usually there is one per worker. */
const maxArrived = 1_000
/** The same limit for each worker, on top of `run.roundsAhead`. It exceeds 1 because a replica's ledger may lag. */
const maxPerWorker = 4
/** Number of recent rounds whose overhead is kept. Older ones say little about the current state of the links. */
const overheadsKept = 16

/**
 * Handles a contribution whose payload has been checked. Unless `problem` is set, the payload is already durable. Every
 * replica keeps the contribution until there is a verdict, and the leader orders it.
 */
export function onContribution(ctx: StepContext, { from, manifest, problem, sketch }: Arrival): void {
  const { replica, lead, setup } = ctx.state
  const { assignment, payload } = manifest
  // A former replica still receives the contributions that were on their way.
  if (replica === null) return emit(ctx, { type: 'drop-payloads', payloads: [payload] })
  // Entries that name this payload may have arrived first and be waiting for it.
  if (problem === null) onPayloadHeld(ctx, payload)
  if (lead !== null) onPullEnded(ctx, manifest)
  if (lead !== null && !isAwaited(ctx, from, manifest)) return dropPayloads(ctx, [payload])
  if (lead === null && isSettled(replica, assignment)) return dropPayloads(ctx, [payload])
  const worker = replica.ledger.open.get(assignment)?.worker ?? replica.arrived.get(assignment)?.from ?? from
  if (worker !== from) {
    const reason = `${assignment}: it was assigned to ${nameOf(ctx, worker)}`
    refuse(ctx, 'contribution', nameOf(ctx, from), reason)
    return dropPayloads(ctx, [payload])
  }
  const arrival = { from, manifest, problem, ...(sketch && { sketch }) }
  const all = replica.arrived.set(assignment, arrival)
  const surplus = surplusArrivals([...all.values()], from, setup)
  changeReplica(ctx, { arrived: all.deleteAll(surplus.map((one) => one.manifest.assignment)) })
  // A second contribution for a round replaces the first.
  const gone = [replica.arrived.get(assignment), ...surplus].flatMap((one) => one?.manifest.payload ?? [])
  dropPayloads(ctx, gone)
  // During a probe, only the new arrival is judged. The earlier ones are waiting for the probe to end.
  orderArrived(ctx, lead !== null && isProbing(lead) ? arrival : undefined)
}

/** The oldest contributions beyond the limits per worker and in total. Each may be as large as the model. */
function surplusArrivals(all: readonly Arrival[], from: PeerId, { run }: PeerSetup): readonly Arrival[] {
  const own = all.filter((one) => one.from === from)
  return [...new Set([...all.slice(0, -maxArrived), ...own.slice(0, -(maxPerWorker + run.roundsAhead))])]
}

/**
 * Judges the stored contributions of open assignments, in order of arrival. Suspects come last, because their
 * contributions are compared with those that were applied before.
 *
 * @param only restricts the call to this contribution
 */
export function orderArrived(ctx: StepContext, only?: Arrival): void {
  const { lead, replica } = ctx.state
  if (lead === null || replica === null || lead.proposed.finished !== null || !holdsLease(ctx)) return
  const awaited = (only ? [only] : [...replica.arrived.values()]).filter(
    ({ from, manifest }) => lead.proposed.open.get(manifest.assignment)?.worker === from,
  )
  const isSuspect = ({ from }: Arrival) => Number(lead.watch.suspects.includes(from))
  for (const arrival of awaited.sort((a, b) => isSuspect(a) - isSuspect(b))) orderContribution(ctx, arrival)
}

/** Proposes the verdict on one contribution, unless it has to wait for a probe. */
function orderContribution(ctx: StepContext, arrival: Arrival): void {
  const { from, manifest, problem } = arrival
  const { lead, setup } = ctx.state
  const assignment = lead?.proposed.open.get(manifest.assignment)
  if (lead === null || assignment === undefined || lead.proposed.finished !== null) return
  const mismatch = mismatchWith(manifest, assignment, lead.proposed.version, setup) ?? problem
  if (manifest.apart !== undefined || assignment.merge !== undefined)
    return orderMerge(
      ctx,
      assignment,
      manifest,
      mismatch ?? mergeProblem(manifest, assignment, lead.proposed, setup),
    )
  if (mismatch !== null) return refuseRound(ctx, from, assignment.id, mismatch)
  const own = judgePart(partsOf(manifest)[0], assignment, lead.proposed, setup)
  if (own.problem !== null) return refuseRound(ctx, from, assignment.id, own.problem, own.moved)
  const team = manifest.parts === undefined ? [own] : judgeTeam(manifest, own, lead.proposed, setup)
  if ('reason' in team)
    return (team.blamesHead ? refuseRound : refuseWithoutBlame)(ctx, from, assignment.id, team.reason)
  const staleness = lead.proposed.version - manifest.base
  const rule = setup.run.outer.staleness
  const weight = stalenessWeight(staleness, rule)
  if (weight === null) {
    const reason = `it is ${staleness} versions behind, but run.outer.staleness: ${rule} allows at most ${maxStaleness}`
    return refuseWithoutBlame(ctx, from, assignment.id, reason)
  }
  const finding = checkForHarm(ctx, arrival)
  if (finding === 'undecided') return
  if (finding !== 'sound')
    return (finding.isCopy ? refuseWithoutBlame : refuseRound)(ctx, from, assignment.id, finding.reason)
  const rounds = team.map(({ round }) => round)
  // After shared steps the parts are nearly equal, which says nothing about how well the machines agree.
  if (rounds.some(({ sharing }) => sharing !== undefined)) reviewSharedRound(ctx, team)
  else compareTeammates(ctx, team)
  const dropped = dropLateRounds(ctx, assignment, manifest)
  const chosen = outerStepFor(ctx, rounds, staleness)
  proposeApply(ctx, manifest, team, {
    ...(assignment.fragment !== undefined && { fragment: assignment.fragment }),
    ...chosen,
    weight: weight * (chosen?.weight ?? shareOfTeam(rounds, lead.proposed, setup.run)),
    ...scheduledOuterRate(setup, assignment),
  })
  onRoundSettled(ctx, ...rounds.map(({ worker }) => worker), ...dropped)
  if (isPrivate(setup.run)) refuseInvalidParts(ctx, assignment, manifest)
}

/**
 * Refuses the rounds that a site's team head reports as invalid. The leader never sees the parts of a site, so it
 * trusts the team head, whose own contribution it has just accepted.
 */
function refuseInvalidParts(ctx: StepContext, { team }: Assignment, { invalid = [] }: Manifest): void {
  for (const { assignment, worker } of team?.rounds ?? [])
    if (invalid.includes(assignment) && isOpen(ctx, assignment))
      refuseRound(ctx, worker, assignment, 'the head of its site found its update invalid')
}

/**
 * Expires the rounds of a site's machines once their team head's round is closed. Their parts can no longer leave the
 * site, and if a machine did not notice that, all sites would wait for it.
 */
export function expireStrandedParts(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || !isPrivate(setup.run)) return
  for (const { id, worker, head } of lead.proposed.open.values())
    if (head !== undefined && !comesWithTeam(lead.proposed, id) && isOpen(ctx, id))
      failRound(ctx, worker, 'expire', id, "its steps did not get into its site's contribution")
}

const isOpen = ({ state: { lead } }: StepContext, id: AssignmentId): boolean =>
  lead?.proposed.finished === null && lead.proposed.open.has(id)

/** Refuses a contribution without counting a failure, because honest workers also send stale or duplicate updates. */
function refuseWithoutBlame(
  ctx: StepContext,
  worker: PeerId,
  assignment: AssignmentId,
  reason: string,
): void {
  propose(ctx, { kind: 'refuse', assignment, worker, reason, stale: true })
  onRoundSettled(ctx, worker)
}

/** Refuses a contribution as faulty, and revokes its worker if that has happened too often in a row. */
function refuseRound(
  ctx: StepContext,
  worker: PeerId,
  id: AssignmentId,
  reason: string,
  moved?: UpdateSize,
): void {
  failRound(ctx, worker, 'refuse', id, reason, moved)
  revokeIfBroken(ctx, worker, reason)
}

/**
 * Applies or refuses a model that was trained without a leader. After a refusal, the worker stays in the queue, and
 * decides itself whether to use another turn.
 */
function orderMerge(ctx: StepContext, round: Assignment, manifest: Manifest, problem: string | null): void {
  const from = round.worker
  const { lead } = ctx.state
  if (problem !== null) return refuseRound(ctx, from, manifest.assignment, problem)
  if (lead === null || manifest.apart === undefined) return
  endTurn(ctx, from)
  proposeApply(ctx, manifest, [{ part: manifest, round, problem }], {
    weight: 1,
    apart: mergeRecord(from, manifest.apart, lead.proposed),
  })
  onRoundSettled(ctx, from)
}

/** Fields of an apply entry that do not come from the manifest. */
type LeaderChoices = Pick<ApplyEntry, 'fragment' | 'weight' | 'learningRate' | 'tuned' | 'apart'>

/** Proposes the `apply` entry for a contribution, and records the timing of each round in it. */
function proposeApply(
  ctx: StepContext,
  { payload, codec, base }: Manifest,
  team: readonly JudgedPart[],
  choices: LeaderChoices,
): void {
  const { lead } = ctx.state
  if (lead === null) return
  const [own, ...parts] = team.map(({ part, round: { worker }, moved }): AppliedRound => {
    const { assignment, steps, loss, bookmark } = part
    const { speed, overheadMs } = measureRound(ctx, part)
    if (overheadMs !== null) noteOverhead(ctx, worker, overheadMs, part.busyMs)
    return { assignment, worker, steps, speed, loss, ...(moved && { moved }), ...(bookmark && { bookmark }) }
  })
  const { version } = lead.proposed
  propose(ctx, {
    kind: 'apply',
    ...own,
    payload,
    codec,
    version: version + 1,
    staleness: version - base,
    ...choices,
    ...(parts.length > 0 && { parts }),
  })
  // The stop rule is checked at once, so that the contribution that reaches a limit is the last one applied.
  stopIfDue(ctx)
}

/**
 * Records the overhead of a round and, if the batch is split, its transfer time.
 *
 * @param busyMs the time spent on loading, encoding and saving. Any excess over the expected time is not the link's
 *   fault.
 */
function noteOverhead(ctx: StepContext, worker: PeerId, ms: number, busyMs = 0): void {
  const { lead, setup } = ctx.state
  if (lead === null) return
  const { overheads, overheadsByWorker, transfers } = lead.times
  const scale = laterTransferFactor(memberOf(lead.proposed, worker), setup)
  const withSample = (known: readonly number[] = [], newMs = ms) =>
    [...known, scale * newMs].slice(-overheadsKept)
  changeTimes(ctx, {
    overheads: withSample(overheads),
    overheadsByWorker: overheadsByWorker.update(worker, withSample),
  })
  if (setup.splitting === undefined) return
  const delayMs = Math.max(0, busyMs - costsOf(ctx.state).contributingMs)
  changeTimes(ctx, {
    transfers: transfers.update(worker, (known) => withSample(known, Math.max(0, ms - delayMs))),
  })
}

/**
 * If workers send gradients, the outer step uses the learning rate scheduled for that position. If they send
 * pseudo-gradients, it uses the run's outer learning rate.
 */
function scheduledOuterRate({ run: { inner }, scheduleSteps }: PeerSetup, round: Assignment) {
  return inner.method === 'gradient' ? { learningRate: rateAt({ inner, scheduleSteps }, round, 1) } : {}
}

/**
 * Returns a round's speed and overhead. The reported speed is capped by the time since the assignment. If an earlier
 * leader assigned the round, that time is unknown, so the speed is taken as reported and the overhead is null.
 */
function measureRound(
  ctx: StepContext,
  { assignment, steps, speed: reported, aheadMs = 0, waitedMs = 0, shared }: Part,
) {
  const startedAt = ctx.state.lead?.times.assignedAt.get(assignment)
  if (startedAt === undefined || steps === 0) return { speed: reported, overheadMs: null }
  const openMs = Math.max(0, ctx.at - startedAt - waitedMs - (shared?.ms ?? 0) - (shared?.meetingMs ?? 0))
  const elapsedMs = openMs + aheadMs
  const speed = clampSpeed(reported, steps, elapsedMs)
  return { speed, overheadMs: Math.min(openMs, Math.max(0, elapsedMs - (steps / speed) * 1000)) }
}

/** Pulls the payload of an awaited contribution by its hash, after the worker has offered it or chunks were lost. */
export function onOffer(ctx: StepContext, from: PeerId, manifest: Manifest): void {
  const { lead } = ctx.state
  if (lead === null || lead.proposed.finished !== null) return
  if (!isAwaited(ctx, from, manifest) || lead.rounds.pulling.includes(manifest.assignment)) return
  if (comesWithTeam(lead.proposed, manifest.assignment) && !isHeadLate(lead, manifest, ctx.at)) return
  changeRounds(ctx, { pulling: [...lead.rounds.pulling, manifest.assignment] })
  emit(ctx, { type: 'pull-contribution', from, manifest })
}

/** Whether a team member has used half its deadline. The other half is for sending its contribution itself. */
const isHeadLate = (lead: LeaderState, { assignment }: Manifest, at: number): boolean =>
  at - assignmentTime(lead, assignment) > (lead.proposed.open.get(assignment)?.deadlineMs ?? 0) / 2

/** Marks a pull as finished. If it failed, the worker's next offer starts another one. */
export function onPullEnded(ctx: StepContext, { assignment }: Manifest): void {
  const pulling = ctx.state.lead?.rounds.pulling ?? []
  changeRounds(ctx, { pulling: pulling.filter((id) => id !== assignment) })
}

/** Expires a round that its worker has given up. The data returns to the shard, and the worker gets another round. */
export function onGiveUp(
  ctx: StepContext,
  from: PeerId,
  { assignment: id, reason, apart, isTrained }: GiveUp,
): void {
  const { lead } = ctx.state
  if (lead === null || lead.proposed.finished !== null || !holdsLease(ctx)) return
  if (isTrained && !isAwaited(ctx, from, { assignment: id })) return
  if (lead.proposed.open.get(id)?.worker !== from) return
  if (lead.proposed.open.get(id)?.merge !== undefined && apart === undefined) endTurn(ctx, from)
  failRound(ctx, from, 'expire', id, `the worker gave up: ${reason}`)
}

/**
 * Whether the assignment is open and belongs to this worker. If not, the worker is told to stop offering it: it gets
 * the verdict again, or hears that the leader has no record of its round.
 */
function isAwaited(ctx: StepContext, from: PeerId, { assignment }: Pick<Manifest, 'assignment'>): boolean {
  const { lead } = ctx.state
  if (lead === null) return false
  const open = lead.proposed.open.get(assignment)
  if (open?.worker === from) return true
  if (resendVerdict(ctx, from, assignment)) return false
  const reason =
    open !== undefined ? `it was assigned to ${nameOf(ctx, open.worker)}` : 'there is no such open assignment'
  refuse(ctx, 'contribution', nameOf(ctx, from), `${assignment}: ${reason}`, { assignment })
  const forgotten = { assignment, outcome: null, version: null }
  send(ctx, from, { type: 'settled', epoch: ctx.state.generation, term: lead.term, ...forgotten })
  return false
}

/** Tells a worker how its round ended. Returns false if the ledger has no record of it. */
export function resendVerdict(ctx: StepContext, worker: PeerId, assignment: AssignmentId): boolean {
  const { lead, replica, generation } = ctx.state
  if (lead === null || replica === null) return false
  const settles = (entry: Entry): boolean =>
    verdictsOf(entry).some((one) => one.assignment === assignment && one.worker === worker)
  const verdict = replica.log.findLast(settles)
  if (verdict !== undefined) {
    // A verdict that is not committed yet is sent once it is.
    if (verdict.index <= replica.ledger.index) sendEntries(ctx, worker, [verdict])
    return true
  }
  const settled = lead.proposed.members.get(worker)?.settled.find((one) => one.assignment === assignment)
  if (settled !== undefined)
    send(ctx, worker, { type: 'settled', epoch: generation, term: lead.term, ...settled })
  return settled !== undefined
}

/** Returns how a contribution differs from its assignment, or null if it matches. */
function mismatchWith(
  manifest: Manifest,
  assignment: Assignment,
  newest: Version,
  { run }: PeerSetup,
): string | null {
  const { base, fragment, after } = assignment
  const mayBeNewer = after !== null && manifest.base > base && manifest.base <= newest
  if (manifest.base !== base && !mayBeNewer)
    return `it starts from version ${manifest.base}, but version ${base} was assigned`
  const ofSteps = stepsProblem(manifest.steps, assignment, run)
  if (ofSteps !== null) return ofSteps
  if (manifest.fragment !== fragment)
    return `it covers fragment ${manifest.fragment ?? 'none'}, but fragment ${fragment ?? 'none'} was assigned`
  return null
}
