// The number of tokens per local step, and the length of a run's learning-rate schedule.
import { type EpochPlan, stepsOfEpochs } from '../recipe/epochs.js'
import type { InnerConfig } from './inner-schema.js'
import type { RunConfig } from './run-schema.js'

/** An average, as PALSGD takes some steps without a gradient and skips their batches. */
export function tokensPerStep({ batch, pull }: InnerConfig, context: number): number {
  return batch * context * (1 - (pull?.probability ?? 0))
}

/** How a run's steps translate into tokens. */
export interface TokenCount {
  readonly tokensPerStep: number
  /** The tokens at step 0, if the steps of an earlier stage had another size. */
  readonly tokensFrom?: number
}

export const tokensAfter = (steps: number, { tokensPerStep, tokensFrom = 0 }: TokenCount): number =>
  tokensFrom + steps * tokensPerStep

/**
 * Length of the schedule, in rounds of the fastest worker, if no limit in steps, tokens or versions is set.
 */
const roundsWithoutLimit = 1_000

/**
 * `inner.scheduleSteps`, or else what the stop rule allows: exact for steps, tokens and epochs,
 * an upper bound for versions.
 */
export function scheduledSteps(
  run: RunConfig,
  context: number,
  epochPlan?: EpochPlan,
  tokensFrom = 0,
): number {
  const { inner, stop, localSteps } = run

  if (inner.scheduleSteps !== undefined) return inner.scheduleSteps
  if (stop.steps !== undefined) return stop.steps
  if (stop.tokens !== undefined) return Math.ceil((stop.tokens - tokensFrom) / tokensPerStep(inner, context))
  const byEpochs = stepsOfEpochs(stop, epochPlan)
  if (byEpochs !== undefined) return byEpochs
  return (stop.versions ?? roundsWithoutLimit) * localSteps
}
