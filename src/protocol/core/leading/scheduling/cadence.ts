// Timed rounds, which end at a deadline that all workers share.
//
// The leader sets deadlines at regular intervals, and each worker trains until its contribution has to leave in order
// to arrive on time. Rounds with a fixed number of steps would drift apart, because step times vary by a third on
// shared machines. Missing a shared deadline only makes a round late. It expires later, by its own `deadlineMs`.

import type { PeerId } from '../../../../base/ids.js'
import { median } from '../../../../base/statistics.js'
import { maxOverrunShare, stepsIn } from '../../../inner/round-plan.js'
import { shareOfAlignedRound } from '../../../outer/grace.js'
import { minTrainingShare } from '../../../recipe/worker-weights.js'
import { maxStretch } from '../../deadlines.js'
import type { Cadence, LeaderState } from '../../leader-state.js'
import { memberOf, presentReplicas, trains } from '../../ledger/ledger.js'
import { fastestOf, medianOverheadMs, speedOf } from './round-times.js'
import { isInOvertime } from './waiting.js'

/** Whether a round that the current window waits for is still open. */
export const hasOpenRoundInWindow = (lead: LeaderState, at: number): boolean =>
  lead.proposed.open.some(
    (round) => round.plan?.window === lead.proposed.window && !isInOvertime(lead, round, at),
  )

/** The cadence that rounds starting now have to follow; null if they start a new window with a new deadline. */
export function runningCadence(lead: LeaderState, at: number): Cadence | null {
  const { cadence } = lead.rounds
  if (cadence === null || !hasOpenRoundInWindow(lead, at)) return null
  // A far faster worker has joined or recovered since the deadline was set.
  if ((fastestOf(lead.proposed) ?? 0) > maxStretch * cadence.speed) return null
  return at < cadence.dueAt + (shareOfAlignedRound / 2) * cadence.everyMs ? cadence : null
}

/**
 * How long a worker that arrives now waits for the others. Without overlap, a worker that is more than half a round
 * early gets its next round at once.
 */
export function waitMs({ dueAt, everyMs }: Cadence, at: number, overlaps = false): number {
  // With overlap the worker trains while it waits, and closing the window early would need another broadcast.
  if (overlaps) return Math.max(0, dueAt + everyMs - at)
  return dueAt - at > everyMs / 2 ? 0 : Math.max(0, dueAt + shareOfAlignedRound * everyMs - at)
}

/**
 * How long before a deadline a worker with overlap sends its contribution. One from the leader's cluster has no way to
 * go to the leader, but the replicas in other clusters need it before their next round, so it leaves with theirs. Replicas
 * that cannot meet the deadline do not count: nobody waits for them, so ever shorter rounds would flood their links.
 */
function leadTimeMs(lead: LeaderState, worker: PeerId, everyMs: number): number {
  const { proposed } = lead
  const { cluster } = memberOf(proposed, worker)
  const ownMs = medianOverheadMs(lead, worker)
  if (proposed.leader === null || cluster !== memberOf(proposed, proposed.leader).cluster) return ownMs
  const remoteMs = presentReplicas(proposed)
    .filter((one) => one.cluster !== cluster && trains(one))
    .map(({ id }) => medianOverheadMs(lead, id))
  return Math.max(ownMs, median(remoteMs.filter((ms) => ms < everyMs)))
}

/**
 * Plans a round that ends at the first deadline that leaves the worker enough time to train. All members of a team aim
 * for the deadline of their team head. `isDue` says whether that is the deadline of the current window.
 */
export function planTimedRound(
  { dueAt, everyMs, steps }: Cadence,
  lead: LeaderState,
  worker: PeerId,
  at: number,
  overlaps = false,
  head = worker,
  sharedStepMs?: number,
) {
  const fastest = fastestOf(lead.proposed) ?? (1000 * steps) / everyMs
  const stepMsOf = (id: PeerId) => sharedStepMs ?? 1000 / (speedOf(memberOf(lead.proposed, id)) ?? fastest)
  const msUntilDue = (id: PeerId) =>
    dueAt - at - (overlaps ? leadTimeMs(lead, id, everyMs) : medianOverheadMs(lead, id))
  const stepMs = stepMsOf(worker)
  const minTrainingMs = Math.max(
    stepMsOf(head) / (1 + maxOverrunShare),
    (minTrainingShare * 1000 * steps) / fastest,
  )
  // With overlap, a worker may be up to half a round late, because the others keep training while they wait.
  const lateMs = (head === worker ? overlaps : memberOf(lead.proposed, head).ahead !== undefined)
    ? everyMs / 2
    : 0
  const skippedDeadlines = Math.max(0, Math.ceil((minTrainingMs - msUntilDue(head) - lateMs) / everyMs))
  const forMs = Math.max(
    msUntilDue(worker) + skippedDeadlines * everyMs,
    overlaps || head !== worker ? stepMs : 0,
  )
  return {
    forMs,
    steps: stepsIn(forMs + (overlaps ? leadTimeMs(lead, worker, everyMs) : 0), stepMs),
    isDue: skippedDeadlines === 0,
    /** The time from now to the round's deadline, in steps of the fastest worker. */
    span: ((dueAt - at) / everyMs + skippedDeadlines) * steps,
  }
}
