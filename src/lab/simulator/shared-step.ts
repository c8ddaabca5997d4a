// One step of a simulated worker that shares its steps with a team.

import type { PeerId } from '../../base/ids.js'
import { batchShareOf, remainderOfRound, shareUnit, truncateRound } from '../../protocol/inner/round-plan.js'
import type { AverageGradient, InnerState, Round } from '../../protocol/ports/trainer.js'
import { subtract, sumOfSquares } from '../../protocol/vectors/vector.js'
import type { SimulatedTask, TrainedRound } from './task.js'

export interface SharedStep {
  readonly theta: Float32Array
  readonly inner: InnerState | null
  readonly loss: number
  readonly isLast: boolean
}

export interface SharedStepParts {
  readonly task: SimulatedTask
  readonly worker: PeerId
  readonly average: AverageGradient
  /** Waits for a result of the task while virtual time stands still. */
  readonly computed: (result: TrainedRound | Promise<TrainedRound>) => Promise<TrainedRound>
}

/** Takes the step of a round that follows the `taken` ones, which have led to `theta` and `inner`. */
export async function takeSharedStep(
  { plan, ...round }: Omit<Round, 'theta'>,
  taken: number,
  { theta, inner }: Pick<SharedStep, 'theta' | 'inner'>,
  { task, worker, average, computed }: SharedStepParts,
): Promise<SharedStep> {
  if (plan === undefined) throw new Error('only a round with a plan can be shared')
  const step = truncateRound(remainderOfRound({ ...round, plan }, taken), 1)
  const takeHalf = (which: Round['halfStep']) =>
    computed(task.train(theta, task.takesHalfSteps ? { ...step, halfStep: which } : step, inner, worker))
  const own = await takeHalf('gradient')
  const { gradient: values, loss, targets = batchShareOf(step) / shareUnit } = own
  const isLast = await average({ values, norm: Math.sqrt(sumOfSquares(values)), targets })
  const updated = task.takesHalfSteps ? await takeHalf(values) : own
  return { theta: subtract(theta, updated.gradient), inner: updated.inner ?? null, loss, isLast }
}
