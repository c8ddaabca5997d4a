// Ends a round whose loss or gradient is not finite, and names the step and its data.

import { UserError } from '../../../base/user-error.js'
import { positionAt } from '../../../protocol/inner/round-plan.js'
import type { Round } from '../../../protocol/ports/trainer.js'
import { isFiniteStep, type StepMetrics } from '../engine.js'

export function requireFinite(metrics: StepMetrics, round: Round, step: number): void {
  if (isFiniteStep(metrics)) return
  const { loss, norm } = metrics
  const what = Number.isFinite(loss) ? `the gradient's norm is ${norm}` : `the loss is ${loss}`
  const place = `position ${positionAt(round, step)} of shard ${round.shard}`
  throw new UserError(
    'training',
    `${what} at local step ${step} of ${round.steps} (${place}); the round is discarded`,
    'lower run.inner.learningRate or run.outer.learningRate, or warm up longer with run.inner.warmupSteps',
  )
}
