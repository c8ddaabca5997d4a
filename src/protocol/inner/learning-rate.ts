// Computes the inner learning rate. Without a recipe it follows Eq. 3, whose schedule advances with the shard rather
// than with the worker. With a recipe, the plan of each round contains its rates.
import type { InnerConfig } from '../swarmfile/inner-schema.js'
import type { PlannedRound } from './round-plan.js'

export interface Schedule {
  readonly peak: number
  readonly min: number
  readonly warmupSteps: number
  /** T: the step at which the cosine reaches `min`. It need not be a whole number. */
  readonly totalSteps: number
}

/**
 * Linear warm-up to `peak`, then half a cosine down to `min` at `totalSteps`, and `min` from then on (Eq. 3).
 *
 * @param step local steps taken on the shard before this one
 */
export function learningRateAt(step: number, { peak, min, warmupSteps, totalSteps }: Schedule): number {
  if (step < warmupSteps) return (peak * step) / warmupSteps
  const decaySteps = totalSteps - warmupSteps
  const ratio = decaySteps > 0 ? Math.min(1, (step - warmupSteps) / decaySteps) : 1
  return min + 0.5 * (peak - min) * (1 + Math.cos(Math.PI * ratio))
}

/** The learning rate schedules of a run, for all shards. */
export interface Schedules {
  readonly inner: Pick<InnerConfig, 'learningRate' | 'minLearningRate' | 'warmupSteps'>
  /** Total local steps scheduled on each shard, T_i of Eq. 3. */
  readonly scheduleSteps: readonly number[]
}

/** A position in the training data. */
export interface DataPosition {
  readonly shard: number
  /** Local steps taken on the shard before this one. */
  readonly position: number
}

/** The learning rate at a position in the data. */
export function scheduledRate(
  { inner, scheduleSteps }: Schedules,
  { shard, position }: DataPosition,
): number {
  const { learningRate: peak, minLearningRate: min, warmupSteps } = inner
  return learningRateAt(position, { peak, min, warmupSteps, totalSteps: scheduleSteps[shard] })
}

/** Returns the learning rate of a step in a round. Steps count from 1. */
export function rateAt(schedules: Schedules, round: PlannedRound, step: number): number {
  const { shard, position, scheduled = position, steps, plan } = round
  if (plan === undefined) return scheduledRate(schedules, { shard, position: scheduled + step - 1 })
  const { from, to, warmed, warmupSteps = schedules.inner.warmupSteps } = plan.rates
  const warm = Math.min(1, (warmed + step) / Math.max(1, warmupSteps))
  return warm * (from + (to - from) * Math.min(1, (step - 1) / steps))
}

/** Returns T_i for every shard, by dividing the local steps of all workers in proportion to the shard sizes. */
export function shardScheduleSteps(totalSteps: number, shardSizes: readonly number[]): number[] {
  const whole = shardSizes.reduce((sum, size) => sum + size, 0)
  return shardSizes.map((size) => (totalSteps * size) / whole)
}
