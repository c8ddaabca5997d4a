// What unequal workers are worth together, and how much each counts in an outer step.
import { sum } from '../../base/statistics.js'

/** What the leader has measured of a worker. */
export interface Measured {
  /** Steps per second, as a share of the fastest worker's. */
  readonly speed: number
  /** Time per round that it loses to transfers beyond what everyone does, in steps of the fastest worker. */
  readonly overhead: number
  /** Where a batch is split: the whole time of its transfers in the same unit, without delays from a busy processor. */
  readonly transfer?: number
  /** Set if it trains on during that time. */
  readonly overlaps?: boolean
  /** Its share of a batch, if workers split one. */
  readonly batch?: number
}

/** A worker that could train for less than this share of a round takes several rounds' time for one of its own. */
export const leastBusy = 0.25

/** The steps that each worker takes in a round of `steps`, as a share of those; 0 if its link cannot keep up. */
export const sharesOf = (workers: readonly Measured[], steps: number): number[] =>
  workers.map(({ speed, overhead, overlaps }) => {
    const busy = 1 - overhead / steps
    return busy < leastBusy ? 0 : speed * (overlaps ? 1 : busy)
  })

/** The batches that each worker reads while the fastest takes a step. */
export const batchesOf = (workers: readonly Measured[]): number[] =>
  workers.map(({ speed, batch = 1 }) => speed * batch)

const moment = (shares: readonly number[], power: number): number =>
  sum(shares.map((share) => share ** power))

/** The number of equal machines whose mean has as little noise as the weighted mean of these. */
export const machinesOf = (shares: readonly number[]): number =>
  moment(shares, 3) === 0 ? 1 : Math.max(1, moment(shares, 2) ** 2 / moment(shares, 3))

/** Most that the weights of a round may add up to. Where even few steps reach the minimum, more would overshoot. */
const maxWeight = 1.1

/**
 * The weight of a contribution in its round. It is in proportion to its steps, and such that the round as a whole goes
 * as far as its fastest worker alone: the plain mean of a fast and a slow worker would halve the fast one's progress.
 */
export function weightOf(share: number, shares: readonly number[]): number {
  const most = Math.max(...shares)
  if (!(most > 0)) return 1
  return Math.min(share, most) / Math.max(moment(shares, 2) / most, sum(shares) / maxWeight)
}

/** The weight where workers split a batch: the contribution's share of the tokens that a round is expected to learn. */
export const weightByTokens = (share: number, batch: number, workers: readonly Measured[]): number =>
  Math.min(1, (Math.min(1, share) * batch) / sum(batchesOf(workers)))
