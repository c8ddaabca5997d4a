// How far a run is and how much of it is left, by whichever limit will end it first.

import type { RunConfig } from '../swarmfile/run-schema.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'
import { type Pass, stepsOfPasses } from './epochs.js'

/** Where a run stands. */
export interface RunPosition {
  readonly version: number
  /** Local steps of all workers together. */
  readonly steps: number
  readonly tokensPerStep: number
  readonly pass?: Pass
  /** Null without a limit in time. */
  readonly time: { readonly elapsedMs: number; readonly leftMs: number } | null
}

/** What one round of all workers adds to it. */
export interface RoundIncrement {
  readonly versions: number
  readonly steps: number
  /** Null until a speed is known. */
  readonly ms: number | null
}

export interface Horizon {
  readonly by: 'versions' | 'steps' | 'passes' | 'time'
  /** Share of the run that is over, and the share that a round takes. */
  readonly done: number
  readonly perRound: number
}

export const roundsLeft = ({ done, perRound }: Horizon): number => Math.max(0, 1 - done) / perRound

/** Null if the end cannot be foreseen. `inner.scheduleSteps` takes the place of the stop rule. */
export function horizonOf(
  { inner: { scheduleSteps } }: Pick<RunConfig, 'inner'>,
  stop: StopConfig,
  { version, steps, tokensPerStep, pass, time }: RunPosition,
  stride: RoundIncrement,
): Horizon | null {
  const limit = (by: Horizon['by'], done: number, each: number, all?: number): Horizon[] =>
    all === undefined ? [] : [{ by, done: done / all, perRound: each / all }]
  if (scheduleSteps !== undefined) return limit('steps', steps, stride.steps, scheduleSteps)[0]
  const limits = [
    ...limit('versions', version, stride.versions, stop.versions),
    ...limit('steps', steps, stride.steps, stop.steps),
    ...limit('steps', steps * tokensPerStep, stride.steps * tokensPerStep, stop.tokens),
    ...limit('passes', steps, stride.steps, stepsOfPasses(stop, pass)),
    ...(time === null
      ? []
      : limit('time', time.elapsedMs, stride.ms ?? 1, Math.max(1, time.elapsedMs + time.leftMs))),
  ]
  return limits.sort((a, b) => roundsLeft(a) - roundsLeft(b))[0] ?? null
}
