// Estimates a run's progress and remaining length, according to the limit that will end it first.

import { type EpochPlan, stepsOfEpochs } from '../recipe/epochs.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { type TokenCount, tokensAfter } from '../swarmfile/schedule.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'

/** The progress of a run so far. */
export interface RunPosition extends TokenCount {
  readonly version: number
  /** Local steps of all workers together. */
  readonly steps: number
  readonly epochPlan?: EpochPlan
  /** The steps of the run that this one continues. Both then count as one run. */
  readonly priorSteps?: number
  /** The elapsed and remaining time, or null if the run has no time limit. */
  readonly time: { readonly elapsedMs: number; readonly leftMs: number } | null
}

/** The progress that one round of all workers adds. */
export interface RoundIncrement {
  readonly versions: number
  readonly steps: number
  /** The duration of the round, or null until a speed is known. */
  readonly ms: number | null
}

/** A run's progress towards the limit that will end it. */
export interface Horizon {
  readonly by: 'versions' | 'steps' | 'epochs' | 'time'
  /** The fraction of the run that is complete. */
  readonly done: number
  /** The fraction of the run that one round takes. */
  readonly perRound: number
}

export const roundsLeft = ({ done, perRound }: Horizon): number => Math.max(0, 1 - done) / perRound

/**
 * Returns the progress towards the nearest limit, or null if the end cannot be predicted. If `inner.scheduleSteps` is
 * set, it replaces all other limits.
 */
export function horizonOf(
  { inner: { scheduleSteps } }: Pick<RunConfig, 'inner'>,
  stop: StopConfig,
  { version, steps, epochPlan, time, priorSteps = 0, ...count }: RunPosition,
  increment: RoundIncrement,
): Horizon | null {
  const limit = (by: Horizon['by'], done: number, each: number, all?: number): Horizon[] =>
    all === undefined ? [] : [{ by, done: done / all, perRound: each / all }]
  if (scheduleSteps !== undefined) return limit('steps', steps, increment.steps, scheduleSteps)[0]
  const limits = [
    ...limit('versions', version, increment.versions, stop.versions),
    ...limit('steps', steps, increment.steps, stop.steps),
    ...limit('steps', tokensAfter(steps, count), increment.steps * count.tokensPerStep, stop.tokens),
    ...limit('epochs', steps, increment.steps, stepsOfEpochs(stop, epochPlan)),
    ...(time === null
      ? []
      : limit('time', time.elapsedMs, increment.ms ?? 1, Math.max(1, time.elapsedMs + time.leftMs))),
  ]
  const nearest = limits.sort((a, b) => roundsLeft(a) - roundsLeft(b)).at(0)
  if (nearest === undefined || priorSteps === 0) return nearest ?? null
  const prior = (priorSteps * nearest.perRound) / increment.steps
  return { ...nearest, done: (prior + nearest.done) / (prior + 1), perRound: nearest.perRound / (prior + 1) }
}
