// The plan of a round in a run with a recipe: which data the round reads, its learning rates, and when it ends.
//
// Two units occur here. Intervals of data are measured in full batches, while a round counts optimizer steps. They
// differ only if workers split a batch, because each step then reads a fraction of a full batch.

import { sum } from '../../base/statistics.js'

/** A range of a shard. Both fields count full batches, and may be fractional if workers split a batch. */
export interface Interval {
  readonly position: number
  readonly steps: number
}

/** The learning rates of a round, which change linearly from `from` at its start to `to` at its expected end. */
export interface Rates {
  readonly from: number
  readonly to: number
  /** The number of sequential steps that the run has already taken. The warm-up continues from this count. */
  readonly warmed: number
  /** The length of the warm-up, which overrides `inner.warmupSteps`. */
  readonly warmupSteps?: number
}

/** The fraction of a batch that a worker reads in each step when workers split the batch. */
export interface BatchShare {
  /** The fraction itself. It is a multiple of `shareUnit`, so that data positions add up without rounding errors. */
  readonly share: number
  /** The duration of a step with this share, relative to a step with a full batch. */
  readonly cost: number
}

export const shareUnit = 1 / 64

/** The settings of AdamW that depend on the batch size. */
export interface BatchSettings {
  readonly beta1?: number
  readonly beta2: number
  readonly weightDecay?: number
}

export interface RoundPlan {
  /** The data of the round, in the order in which it is read. The round ends at the latest when the data runs out. */
  readonly intervals: readonly Interval[]
  readonly rates: Rates
  /** The training time after which a timed round ends, even if data is left. */
  readonly forMs?: number
  /** The worker's share of a split batch. It is absent if each step reads a full batch. */
  readonly batch?: BatchShare
  /** Optimizer settings that override those of the run. */
  readonly adamw?: BatchSettings
  /**
   * The number of steps at the end of `intervals` that are reserved for overlap. The worker may take this many steps
   * while it waits for its next round, and they count towards that round.
   */
  readonly ahead?: number
  /**
   * With a sparse codec, the share of the residual that the round subtracts from its base version. The model will move
   * that way once the residuals of all workers are sent, so without it the worker would learn the same again.
   */
  readonly lookahead?: number
  /** For a user's training loop, the fraction of the run that is complete at the round's start and expected end. */
  readonly progress?: readonly [from: number, to: number]
}

/** The data and length of a round. Without a plan, it reads `steps` consecutive batches from `position`. */
export interface PlannedRound extends Interval {
  readonly shard: number
  readonly plan?: RoundPlan
  /** The round's position in the schedule of Eq. 3, if that is not its position in the data. */
  readonly scheduled?: number
}

export const intervalsOf = ({ position, steps, plan }: Omit<PlannedRound, 'shard'>): readonly Interval[] =>
  plan?.intervals ?? [{ position, steps }]

/** The share of a batch that each step reads. */
export const batchShareOf = ({ plan }: Pick<PlannedRound, 'plan'>): number => plan?.batch?.share ?? 1

/** Returns the maximum number of steps that a round's data allows, excluding the steps reserved for overlap. */
export const maxSteps = (round: PlannedRound): number =>
  Math.floor(sum(intervalsOf(round).map(({ steps }) => steps)) / batchShareOf(round)) -
  (round.plan?.ahead ?? 0)

/** Returns the data of a round that is still unread after `taken` steps. */
export function unread(round: PlannedRound, taken: number): Interval[] {
  let before = 0
  return intervalsOf(round).flatMap(({ position, steps }) => {
    const read = Math.max(0, taken * batchShareOf(round) - before)
    before += steps
    return read < steps ? [{ position: position + read, steps: steps - read }] : []
  })
}

/** Returns the data that a step reads. Steps count from 1. */
export const dataAt = (round: PlannedRound, step: number): Interval[] =>
  truncateIntervals(unread(round, step - 1), batchShareOf(round))

/** Returns the numbers of the rows that a step reads, if a full batch has `batch` rows. Steps count from 1. */
export const rowsAt = (round: PlannedRound, step: number, batch: number): number[] =>
  dataAt(round, step).flatMap(({ position, steps }) =>
    Array.from({ length: Math.round(steps * batch) }, (_, i) => Math.round(position * batch) + i),
  )

/** Returns the position in the shard at which a step reads. Steps count from 1. */
export const positionAt = (round: PlannedRound, step: number): number =>
  round.plan === undefined ? round.position + step - 1 : unread(round, step - 1)[0].position

/** A timed round may overrun by this fraction of its duration, rather than end almost a whole step early. */
export const maxOverrunShare = 0.1

/** Returns the number of steps whose duration is closest to `forMs` within the allowed overrun, but at least 1. */
export const stepsIn = (forMs: number, stepMs: number): number =>
  Math.max(1, Math.floor(Math.min(forMs + stepMs / 2, forMs * (1 + maxOverrunShare)) / stepMs))

/** Decides whether a round takes another step, given that its first `taken` steps lasted `ms`. */
export function shouldContinue(round: PlannedRound, taken: number, ms: number): boolean {
  const forMs = round.plan?.forMs
  return taken < maxSteps(round) && (taken === 0 || forMs === undefined || taken < stepsIn(forMs, ms / taken))
}

/**
 * Returns a copy of a round that ends after `taken` steps instead of at a deadline. A round without a
 * plan is unchanged.
 */
export function truncateRound<One extends PlannedRound>(round: One, taken: number): One {
  if (round.plan === undefined) return round
  const { rates, batch, adamw } = round.plan
  const intervals = truncateIntervals(round.plan.intervals, taken * batchShareOf(round))
  return { ...round, plan: { rates, intervals, ...(batch && { batch }), ...(adamw && { adamw }) } }
}

/** Returns the remainder of a round after `taken` steps, which continues its data and its learning rate schedule. */
export function remainderOfRound(
  round: PlannedRound & { readonly plan: RoundPlan },
  taken: number,
): PlannedRound & { readonly plan: RoundPlan } {
  const { shard, steps, plan } = round
  const { from, to, warmed } = plan.rates
  const intervals = unread(round, taken)
  const rates = {
    ...plan.rates,
    from: from + (to - from) * Math.min(1, taken / steps),
    warmed: warmed + taken,
  }
  return {
    shard,
    position: intervals[0].position,
    steps: Math.max(1, steps - taken),
    plan: { ...plan, intervals, rates },
  }
}

/** Truncates a list of intervals to a total length of `steps`. */
export function truncateIntervals(intervals: readonly Interval[], steps: number): Interval[] {
  let left = steps
  return intervals.flatMap((interval) => {
    const taken = Math.min(left, interval.steps)
    left -= taken
    return taken > 0 ? [{ position: interval.position, steps: taken }] : []
  })
}

/** Subtracts the `removed` intervals from a list of intervals. An interval may have infinite length. */
export const subtractIntervals = (
  intervals: readonly Interval[],
  removed: readonly Interval[],
): readonly Interval[] =>
  removed.reduce(
    (left, gap) =>
      left.flatMap((interval) => {
        const { position, steps } = interval
        if (position >= gap.position + gap.steps || position + steps <= gap.position) return interval
        const after = Math.max(position, gap.position + gap.steps)
        return [
          { position, steps: Math.min(steps, gap.position - position) },
          { position: after, steps: position + steps - after },
        ].filter((part) => part.steps > 0)
      }),
    intervals,
  )
