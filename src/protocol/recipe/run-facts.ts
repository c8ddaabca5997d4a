// What the leader knows when it tunes a run.

import type { Horizon } from '../outer/horizon.js'
import type { Links } from './exchange.js'
import type { ModelFacts } from './plan.js'
import type { TeamChoice } from './shared-steps.js'
import type { WorkerMeasurement } from './worker-weights.js'

/** All inputs of the recipe, including the leader's current measurements. */
export interface RunFacts extends ModelFacts {
  readonly workers: readonly WorkerMeasurement[]
  /** The number of contributions per round. By default each worker sends one. */
  readonly contributions?: number
  readonly teams?: readonly TeamChoice[]
  /** Whether even a single worker would wait after each round, either for remote voters or for its GPU's host. */
  readonly commitsSlowly?: boolean
  /** The time between rounds that every worker loses, in steps of the fastest worker. */
  readonly pause: number
  /** Set if the links may decide the codec. */
  readonly links?: Links
  /** The CPU time that a replica spends per round on encoding and outer steps, in steps of the fastest worker. */
  readonly upkeep?: number
  /** Whether the leader trains on a GPU whose host may need longer for `upkeep` than a round lasts. */
  readonly hasSlowHost?: boolean
  /** The current multiplier on the number of epochs. It is undefined unless the stop rule is `epochs: auto`. */
  readonly epochFactor?: number
  /** The run's progress, assuming rounds of `defaultSteps` steps. It is null if the end cannot be predicted. */
  readonly horizon: Horizon | null
  /** The learning rate that a run without a plan has, and keeps. */
  readonly keptRate?: number
}
