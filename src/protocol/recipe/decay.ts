// How the learning rate moves over a run: it holds, decays linearly, and rises again if the run is extended.

import { clamp } from '../../base/statistics.js'
import type { Horizon } from '../outer/horizon.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { recipeChooses } from './choices.js'

/** The learning rate decays over the last `decayShare` of a run, down to `finalShare` of its peak. */
export const decayShare = 0.6
const finalShare = 0.02

/**
 * Returns the inner learning rates at two points of the run, ignoring warm-up. The rate stays at `peak`, and
 * then decays linearly.
 *
 * @param rounds the two points, in rounds from now
 */
export function ratesBetween(
  horizon: Horizon | null,
  rounds: readonly [number, number],
  peak: number,
  run: RunConfig,
) {
  const { done, perRound } = horizon ?? { done: 0, perRound: 0 }
  const least = recipeChooses(run, 'inner.minLearningRate')
    ? finalShare * peak
    : Math.min(peak, run.inner.minLearningRate)
  const [from, to] = rounds.map(
    (ahead) => least + (peak - least) * clamp((1 - done - ahead * perRound) / decayShare, 0, 1),
  )
  return { from, to }
}

/** A learning rate that has decayed rises again over this share of the steps that were left then. */
const rewarmShare = 0.1

/**
 * Limits a learning rate after the run was extended, or at the start of a run that continues another. The model has
 * settled at the rate `from`, and a jump would undo that.
 *
 * @param done the share of the run that is complete
 * @param since the share that was complete when it was extended
 */
export const rewarmed = (rate: number, from: number, done: number, since: number): number =>
  Math.min(rate, from + (rate - from) * clamp((done - since) / (rewarmShare * (1 - since)), 0, 1))
