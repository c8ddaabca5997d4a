// What a round of a run with a recipe is told besides its steps: its data, its learning rates, and when it ends.

import { sum } from '../../base/statistics.js'

/** A range of a shard, measured in local steps with a whole batch. */
export interface Interval {
  readonly position: number
  readonly steps: number
}

/** The learning rate goes in a line `from` the round's start `to` its expected end. */
export interface Rates {
  readonly from: number
  readonly to: number
  /** Steps that the run has taken, one after the other. The warm-up continues from there. */
  readonly warmed: number
  /** The length of the warm-up, in place of `inner.warmupSteps`. */
  readonly warmupSteps?: number
}

/** A worker's part of a batch that is split. */
export interface BatchShare {
  /** A multiple of `shareUnit`, so that positions add up exactly. */
  readonly share: number
  /** The time of such a step, where a whole batch takes 1. */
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
  /** The data, in the order in which it is read. The round ends when it runs out. */
  readonly intervals: readonly Interval[]
  readonly rates: Rates
  /** Set if the round also ends once it has trained for this long. */
  readonly forMs?: number
  /** Set if each step reads only a part of a batch. */
  readonly batch?: BatchShare
  /** In place of the run's. */
  readonly adamw?: BatchSettings
  /** This many steps of the data are for training on until the next round, which then begins with them. */
  readonly ahead?: number
  /** For a user's loop: the share of the run that is over at the round's start, and at its expected end. */
  readonly progress?: readonly [from: number, to: number]
}

/** A round of any run. */
export interface Planned extends Interval {
  readonly shard: number
  readonly plan?: RoundPlan
}

export const intervalsOf = ({ position, steps, plan }: Omit<Planned, 'shard'>): readonly Interval[] =>
  plan?.intervals ?? [{ position, steps }]

/** The share of a batch that each step reads. */
export const batchShareOf = ({ plan }: Pick<Planned, 'plan'>): number => plan?.batch?.share ?? 1

/** The most steps that a round may take. */
export const maxSteps = (round: Planned): number =>
  Math.floor(sum(intervalsOf(round).map(({ steps }) => steps)) / batchShareOf(round)) -
  (round.plan?.ahead ?? 0)

/** The data that is left after some steps of a round. */
export function unread(round: Planned, taken: number): Interval[] {
  let before = 0
  return intervalsOf(round).flatMap(({ position, steps }) => {
    const read = Math.max(0, taken * batchShareOf(round) - before)
    before += steps
    return read < steps ? [{ position: position + read, steps: steps - read }] : []
  })
}

/** The data that a step reads, counting from 1. */
export const dataAt = (round: Planned, step: number): Interval[] =>
  firstSteps(unread(round, step - 1), batchShareOf(round))

/** The position in the shard that a step reads, counting from 1. */
export const positionAt = (round: Planned, step: number): number =>
  round.plan === undefined ? round.position + step - 1 : unread(round, step - 1)[0].position

/** A round may end this share of its time late, rather than a whole step early. */
export const lateShare = 0.1

/** The number of steps that end closest to a time, without being too late. At least one. */
export const stepsIn = (forMs: number, stepMs: number): number =>
  Math.max(1, Math.floor(Math.min(forMs + stepMs / 2, forMs * (1 + lateShare)) / stepMs))

/** Whether a round goes on after `taken` steps in `ms`. */
export function shouldContinue(round: Planned, taken: number, ms: number): boolean {
  const forMs = round.plan?.forMs
  return taken < maxSteps(round) && (taken === 0 || forMs === undefined || taken < stepsIn(forMs, ms / taken))
}

/** A copy of a round that ends after `taken` steps instead of at a time. */
export function cutAt<One extends Planned>(round: One, taken: number): One {
  if (round.plan === undefined) return round
  const { rates, batch, adamw } = round.plan
  const intervals = firstSteps(round.plan.intervals, taken * batchShareOf(round))
  return { ...round, plan: { rates, intervals, ...(batch && { batch }), ...(adamw && { adamw }) } }
}

/** The rest of a round after `taken` steps, with the same data and learning rates. */
export function restOf(round: Planned & { readonly plan: RoundPlan }, taken: number): Required<Planned> {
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

/** As much of the intervals as these steps read. */
export function firstSteps(intervals: readonly Interval[], steps: number): Interval[] {
  let left = steps
  return intervals.flatMap((interval) => {
    const taken = Math.min(left, interval.steps)
    left -= taken
    return taken > 0 ? [{ position: interval.position, steps: taken }] : []
  })
}

/** What is left of the intervals without the `removed` ones. An interval may be endless. */
export const outside = (intervals: readonly Interval[], removed: readonly Interval[]): readonly Interval[] =>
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
