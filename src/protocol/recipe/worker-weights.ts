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
  /** The worker's share of a full batch, if workers split the batch or share their steps. */
  readonly batch?: number
  /** Names the team with which the worker shares its steps. Its speed is then that of the team. */
  readonly team?: string
}

/** Counts each team that shares its steps as one worker with a larger batch, since it trains one model. */
export function independentWorkers(workers: readonly WorkerMeasurement[]): WorkerMeasurement[] {
  return workers.flatMap((worker) => {
    if (worker.team === undefined) return worker
    const team = workers.filter((one) => one.team === worker.team)
    return team[0] === worker ? { ...worker, batch: sum(team.map(({ batch = 1 }) => batch)) } : []
  })
}

/** A worker that could train for less than this fraction of a round gets rounds that span several deadlines. */
export const minTrainingShare = 0.25

/** Returns the full batches that each worker reads in a round, as a fraction of `steps`, or 0 if its link cannot keep up. */
export const stepShares = (workers: readonly WorkerMeasurement[], steps: number): number[] =>
  workers.map(({ speed, overhead, overlaps, batch = 1 }) => {
    const busy = 1 - overhead / steps
    // With overlap, a contribution may be half a round late.
    return busy + (overlaps ? 0.5 : 0) < minTrainingShare ? 0 : speed * batch * (overlaps ? 1 : busy)
  })

/** Returns the number of full batches that each worker reads while the fastest worker takes one step. */
export const batchesOf = (workers: readonly WorkerMeasurement[]): number[] =>
  workers.map(({ speed, batch = 1 }) => speed * batch)

/** Returns the effective number of machines: how many of the fastest would do the work of all. */
export const effectiveMachines = (shares: readonly number[]): number =>
  sum(shares) > 0 ? sum(shares) / Math.max(...shares) : 1

/** Returns the weight of a contribution, which is its share of the round's expected steps. */
export const weightOf = (share: number, shares: readonly number[]): number =>
  sum(shares) > 0 ? Math.min(share, Math.max(...shares)) / sum(shares) : 1

/** Returns the weight of a contribution with a split batch, which is its share of the round's expected tokens. */
export const weightByTokens = (share: number, batch: number, workers: readonly WorkerMeasurement[]): number =>
  Math.min(1, (Math.min(1, share) * batch) / sum(batchesOf(workers)))
