// The training task of a simulation: either an exact toy without delay, or the
// real model with real gradients.

import type { PeerId } from '../../base/ids.js'
import { isHandle, type Vector } from '../../base/vectors.js'
import type { PeerSetup } from '../../protocol/core/state.js'
import type { Evaluation, InnerState, Round } from '../../protocol/ports/trainer.js'

/** Figures of a run that depend on its data. */
export type SwarmFigures = Pick<
  PeerSetup,
  | 'shardSizes'
  | 'scheduleSteps'
  | 'tokensPerStep'
  | 'examples'
  | 'isLastResult'
  | 'epochPlan'
  | 'newData'
  | 'weightGain'
  | 'splitting'
  | 'realParameters'
>

export interface TrainedRound {
  /** theta at the start minus theta at the end, flat. The caller may modify it. */
  readonly gradient: Float32Array
  /** Mean loss of the steps. */
  readonly loss: number
  /** Loss of every step, if the task provides it. */
  readonly losses?: readonly number[]
  /** The number of predictions in the batch, if the round only computes its gradient. */
  readonly targets?: number
  /** The inner optimizer's state after the round, if the task has one. */
  readonly inner?: InnerState
}

export type Validation = Pick<Evaluation, 'loss' | 'accuracy'>

/**
 * A task may take real time, during which virtual time stands still: its promises are awaited before
 * anything else happens.
 */
export interface SimulatedTask {
  /** Length of theta. */
  readonly dimensions: number
  /** Whether it can take half a step (`Round.halfStep`). If not, a team averages the updates of whole steps, as with SGD. */
  readonly takesHalfSteps?: boolean
  /** The initial parameters, which are the same for every call. */
  initial(): Float32Array
  /** Takes the local steps of a round, without modifying `theta`. Rejects if a result is not finite. */
  train(
    theta: Float32Array,
    round: Omit<Round, 'theta'>,
    /** The inner state after the worker's previous round; null before its first. */
    inner: InnerState | null,
    worker: PeerId,
  ): TrainedRound | Promise<TrainedRound>
  /** Evaluates on held-out data. @param batches those of a validation by default */
  evaluate(theta: Float32Array, batches?: number): Validation | Promise<Validation>
}

/** Simulated peers keep no vectors in files. */
export function inMemory(vector: Vector): Float32Array {
  if (isHandle(vector)) throw new Error('a simulated peer was given a handle instead of an array')
  return vector
}
