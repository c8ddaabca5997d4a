// Rounds that end at a time. The leader sets a beat, and each worker trains until its contribution has to leave to
// arrive on it. Rounds of a fixed count would drift apart, as the time of a step varies by a third on shared machines.

import type { PeerId } from '../../../base/ids.js'
import { lateShare, stepsIn } from '../../inner/round-plan.js'
import { shareOfAlignedRound } from '../../outer/grace.js'
import { leastBusy } from '../../recipe/worker-weights.js'
import type { Cadence, LeaderState } from '../leader-state.js'
import { memberOf } from '../ledger/ledger.js'
import { fastestOf, overheadOf, speedOf } from './round-times.js'

/** Whether a round of the current window is still out. */
export const isAnyDue = ({ head }: LeaderState): boolean =>
  head.open.some(({ plan }) => plan?.window === head.window)

/** The beat that rounds which begin now have to keep to; null if they begin a new window. */
export function runningCadence(lead: LeaderState, at: number): Cadence | null {
  const { cadence } = lead.rounds
  if (cadence === null || !isAnyDue(lead)) return null
  return at < cadence.dueAt + (shareOfAlignedRound / 2) * cadence.everyMs ? cadence : null
}

/** How long a worker that arrives now waits for the others. One that is far ahead of the beat trains on instead. */
export function waitMs({ dueAt, everyMs }: Cadence, at: number, overlaps = false): number {
  // It trains while it waits, and a window that falls apart costs everybody one more delta.
  if (overlaps) return Math.max(0, dueAt + everyMs - at)
  return dueAt - at > everyMs / 2 ? 0 : Math.max(0, dueAt + shareOfAlignedRound * everyMs - at)
}

/** A worker's round until the first beat that leaves it enough time to train. A team keeps the beat of its head. */
export function roundUntil(
  { dueAt, everyMs, steps }: Cadence,
  lead: LeaderState,
  worker: PeerId,
  at: number,
  overlaps = false,
  head = worker,
) {
  const fastest = fastestOf(lead.head) ?? (1000 * steps) / everyMs
  const stepMsOf = (id: PeerId) => 1000 / (speedOf(memberOf(lead.head, id)) ?? fastest)
  const firstMsOf = (id: PeerId) => dueAt - at - overheadOf(lead, id)
  const stepMs = stepMsOf(worker)
  const leastMs = Math.max(stepMsOf(head) / (1 + lateShare), (leastBusy * 1000 * steps) / fastest)
  // With overlap, the others train on while they wait for one that is a little late.
  const lateMs = (head === worker ? overlaps : memberOf(lead.head, head).ahead !== undefined)
    ? everyMs / 2
    : 0
  const missed = Math.max(0, Math.ceil((leastMs - firstMsOf(head) - lateMs) / everyMs))
  const forMs = Math.max(firstMsOf(worker) + missed * everyMs, overlaps || head !== worker ? stepMs : 0)
  return {
    forMs,
    steps: stepsIn(forMs + (overlaps ? overheadOf(lead, worker) : 0), stepMs),
    isDue: missed === 0,
    /** From now to its end, in steps of the fastest worker. */
    span: ((dueAt - at) / everyMs + missed) * steps,
  }
}
