// Computes the effective number of machines among unequal workers, and the weight of each worker in an outer step.
import { sum } from '../../base/statistics.js'

/** The leader's measurements of a worker. */
export interface WorkerMeasurement {
  /** The worker's steps per second, relative to the fastest worker. */
  readonly speed: number
  /**
   * The time per round that this worker loses beyond the pause common to all workers, in steps of the fastest worker.
   */
  readonly overhead: number
  /** With a split batch, the worker's total transfer time in the same unit, excluding delays from a busy CPU. */
  readonly transfer?: number
  /** Whether the worker keeps training during its transfers. */
  readonly overlaps?: boolean
  /** The worker's share of a full batch, if workers split the batch. */
  readonly batch?: number
}

/** A worker that could train for less than this fraction of a round gets rounds that span several deadlines. */
export const minTrainingShare = 0.25

/** Returns the fraction of `steps` that each worker completes in a round, or 0 if its link cannot keep up. */
export const stepShares = (workers: readonly WorkerMeasurement[], steps: number): number[] =>
  workers.map(({ speed, overhead, overlaps }) => {
    const busy = 1 - overhead / steps
    return busy < minTrainingShare ? 0 : speed * (overlaps ? 1 : busy)
  })

/** Returns the number of full batches that each worker reads while the fastest worker takes one step. */
export const batchesOf = (workers: readonly WorkerMeasurement[]): number[] =>
  workers.map(({ speed, batch = 1 }) => speed * batch)

const moment = (shares: readonly number[], power: number): number =>
  sum(shares.map((share) => share ** power))

/**
 * Returns the effective number of machines: the number of equal machines whose mean has as little noise as the weighted
 * mean of workers with these shares.
 */
export const effectiveMachines = (shares: readonly number[]): number =>
  moment(shares, 3) === 0 ? 1 : Math.max(1, moment(shares, 2) ** 2 / moment(shares, 3))

/** The limit on the sum of a round's weights. A larger sum would overshoot where even a few steps reach the minimum. */
const maxTotalWeight = 1.1

/**
 * Returns the weight of a contribution, which is proportional to its steps. The weights are normalized so that a round
 * moves the model about as far as its fastest worker would alone. The plain mean of a fast and a very slow worker would
 * halve the fast worker's progress.
 */
export function weightOf(share: number, shares: readonly number[]): number {
  const maxShare = Math.max(...shares)
  if (!(maxShare > 0)) return 1
  return Math.min(share, maxShare) / Math.max(moment(shares, 2) / maxShare, sum(shares) / maxTotalWeight)
}

/** Returns the weight of a contribution with a split batch, which is its share of the round's expected tokens. */
export const weightByTokens = (share: number, batch: number, workers: readonly WorkerMeasurement[]): number =>
  Math.min(1, (Math.min(1, share) * batch) / sum(batchesOf(workers)))
