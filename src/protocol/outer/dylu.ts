// Dynamic local updates (DyLU), Eq. 6: workers take steps in proportion to their speed, so that they finish
// together. Speeds are in local steps per second.
import { median } from '../../base/statistics.js'

/** Tolerance before rounding down, so that 0.58 / 0.58 * 50 does not come out as 49. */
const rounding = 1e-9

/** steps_w = max(1, floor(v_w / max v * H)), at most H (Eq. 6). */
export function localSteps(speed: number, fastest: number, H: number): number {
  const steps = Math.floor((speed / fastest) * H * (1 + rounding))
  return Math.min(H, Math.max(1, steps))
}

/** When the rounds of other workers end: the first after `firstMs`, and then one every `everyMs`. */
export interface Ends {
  readonly firstMs: number
  readonly everyMs: number
}

/**
 * Adjusts the steps of a round so that it ends together with a round of other workers, up to half a round
 * earlier or later than it would. Workers that end together restart from the same version. Without this, a
 * worker that was away or is on a slow link would always end its rounds at different times from the others.
 * This is not in the paper.
 *
 * @param speed steps per second of the worker
 * @param roundMs duration of a round with `steps`, including transfers
 */
export function alignedSteps(
  steps: number,
  speed: number,
  roundMs: number,
  { firstMs, everyMs }: Ends,
): number {
  const apartMs = firstMs + Math.round((roundMs - firstMs) / everyMs) * everyMs - roundMs
  return Math.max(1, Math.round(steps + (apartMs * speed) / 1000))
}

/** From this number of workers on, a single speed measured far too high must not slow everyone else down. */
const crowd = 8
/** Percentile of the speeds that counts as the fastest in such a crowd. With 8 workers, it ignores the top one. */
const crowdPercentile = 0.9

/** max v of Eq. 6: the highest speed, or a high percentile with 8 or more workers; null if there are none. */
export function fastestSpeed(speeds: readonly number[]): number | null {
  if (speeds.length === 0) return null
  const sorted = new Float64Array(speeds).sort()
  const last = sorted.length - 1
  return sorted[sorted.length < crowd ? last : Math.floor(crowdPercentile * last)]
}

/** The current estimate of a worker's speed: the median of its recent rounds; null if there are none. */
export function robustSpeed(recent: readonly number[]): number | null {
  return recent.length === 0 ? null : median(recent)
}

/** An honest worker spends at least a quarter of the time between assignment and arrival on its steps. */
const maxSpeedFactor = 4

/**
 * Limits a self-reported speed to what the arrival time allows: the steps took at most the time since the
 * assignment, and at least a quarter of it.
 *
 * @param reported steps per second according to the worker; anything but a positive number counts as the
 * lowest possible speed
 * @param elapsedMs time from sending the assignment to the arrival of the contribution; if it is not
 * positive, there is no limit
 */
export function clampSpeed(reported: number, steps: number, elapsedMs: number): number {
  if (!(elapsedMs > 0)) return reported
  const least = (steps * 1000) / elapsedMs
  return reported > least ? Math.min(reported, maxSpeedFactor * least) : least
}
