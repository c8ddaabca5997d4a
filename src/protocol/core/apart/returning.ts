// The worker's side of merging what it trained without a leader.
//
// Once it has a leader again, the worker asks for a merge turn (see merge-turns.ts). It keeps its own model until the
// merge is applied, turns out to be unnecessary, or has failed too often.

import type { AssignmentId, Version } from '../../../base/ids.js'
import { settlingRounds } from '../../outer/apart.js'
import { currentEpochPlan, currentStopRule, stopReason } from '../leading/stop.js'
import type { Assignment, MergeTurn, Verdict } from '../ledger/entries.js'
import type { Manifest, MergeEvaluation } from '../ledger/manifest.js'
import { averagingWeight, stepsBeyond, stintsOf } from '../ledger/stints.js'
import type { PeerState } from '../state.js'
import { changeApart, changeWorker, emit, report, type StepContext, warn } from '../step-context.js'
import { pauseApart } from './training.js'

/** A merge is skipped if the run lacks at most this many rounds per peer of the branch, as it sends a whole model. */
const negligibleRounds = 4
/** After this many failed merges, the model itself is probably at fault, and the worker gives up. */
const maxFailures = 4

/** The field by which a message to the leader asks for a turn to merge. */
export function turnRequest({ worker: { apart, now, pending } }: PeerState): { apart?: true } {
  if (apart === null || apart.trained.steps === 0) return {}
  const hasTurn = now.phase !== 'idle' && now.assignment.merge !== undefined
  const isWaiting = pending.some(({ manifest, version }) => manifest.apart !== undefined && version === null)
  return hasTurn || isWaiting ? {} : { apart: true }
}

/** Starts the merge once the worker has its turn and the run's model. Returns false if it has nothing to add. */
export function startMerge(ctx: StepContext, assignment: Assignment, { ran, merged }: MergeTurn): boolean {
  const { worker, setup } = ctx.state
  if (worker.apart === null) return false
  const { rounds: _, ...apart } = worker.apart.trained
  const stints = stintsOf(setup.self.id, apart)
  const [all, lacking] = [stepsBeyond(stints), stepsBeyond(stints, merged)]
  const isNew = lacking === all
  const isKnown = stepsBeyond(stints.slice(-1), merged) < apart.steps
  if (isKnown && lacking <= negligibleRounds * setup.run.localSteps * stints.length) {
    endApart(ctx, null)
    return false
  }
  // After a forced recovery, the run may have fewer steps than before.
  const weight = averagingWeight(lacking, Math.max(0, ran - apart.ran - (all - lacking)))
  const isEnding = endsSoon(ctx, assignment.base, ran + lacking)
  emit(ctx, { type: 'merge-apart', assignment, apart, weight, isNew, isEnding, speed: worker.speed ?? 0 })
  return true
}

/** Whether the run ends within `settlingRounds` rounds. The outer buffer size stands in for the number of workers. */
function endsSoon(ctx: StepContext, version: Version, steps: number): boolean {
  const {
    setup: { run, tokensPerStep },
    worker,
    beganAt,
  } = ctx.state
  const rounds = settlingRounds * run.outer.bufferSize
  const roundMs = worker.speed ? (1_000 * run.localSteps) / worker.speed : 0
  const ledger = { version: version + rounds, steps: steps + rounds * run.localSteps }
  const aheadMs = settlingRounds * roundMs
  const soon = { elapsedMs: ctx.at - beganAt + aheadMs, date: ctx.date + aheadMs }
  return (
    stopReason(currentStopRule(ctx), {
      ledger,
      tokensPerStep,
      epochPlan: currentEpochPlan(ctx.state),
      loss: null,
      ...soon,
    }) !== null
  )
}

/** Whether this assignment is a merge that the worker is computing now. */
export const isMerging = ({ worker: { now } }: PeerState, id: AssignmentId): boolean =>
  now.phase === 'training' && now.assignment.id === id && now.assignment.merge !== undefined

/** Handles the verdict on a merge. If the worker has trained further while it waited, it needs another turn. */
export function onMergeJudged(
  ctx: StepContext,
  sent: NonNullable<Manifest['apart']>,
  outcome: Verdict['kind'] | null,
): void {
  if (outcome !== 'apply') return onMergeFailed(ctx)
  pauseApart(ctx)
  if (ctx.state.worker.apart?.trained.steps === sent.steps) endApart(ctx, sent.measured ?? null)
}

/**
 * Discards the model that the worker trained without a leader, and reports that the worker has rejoined the run.
 *
 * @param measured null if another peer had already merged the branch's model
 */
export function endApart(ctx: StepContext, measured: MergeEvaluation | null): void {
  const { worker, setup } = ctx.state
  if (worker.apart === null) return
  const { trained } = worker.apart
  const rejoined = { since: trained.since, steps: stepsBeyond(stintsOf(setup.self.id, trained)), measured }
  changeWorker(ctx, { apart: null, rejoined })
  emit(ctx, { type: 'forget-apart' })
  report(ctx, { type: 'rejoined', ...rejoined })
}

export function onMergeFailed(ctx: StepContext): void {
  pauseApart(ctx)
  const { apart } = ctx.state.worker
  if (apart === null) return
  const failures = apart.failures + 1
  if (failures < maxFailures) return changeApart(ctx, { failures })
  changeWorker(ctx, { apart: null })
  const message = `${failures} attempts failed to merge the ${apart.trained.steps} steps that this peer trained without a leader. It continues from the run's model instead; its own is still among the checkpoints.`
  warn(ctx, message)
}
