// The recipe's table, with a row for each kind of training. The constants are empirical: see docs/reference/recipe.md.

import type { RunConfig } from '../swarmfile/run-schema.js'
import { whitensAdapters } from './choices.js'

/**
 * The peak learning rate is `rate` for a model of the reference size, on one machine, in a run of up to `shortRun` steps.
 * It is multiplied by each of the following, to the negative of its power: the parameters or the width relative to
 * the reference, the smallness of the frozen weights, and the steps relative to `shortRun`.
 */
interface Kind {
  readonly rate: number
  readonly powers: { parameters?: number; width?: number; gain?: number; length: number }
  readonly shortRun: number
  /** Averaging does not replace sequential steps. Machines that take fewer than these each need a higher rate. */
  readonly sequentialSteps: number
  /** With a split batch, the rate grows with this power of the machines. Muon leaves part of that to the outer step. */
  readonly splitPower: number
  /** Answers of this many tokens get one epoch. Short ones tend to be facts, which need more. */
  readonly oneEpochAnswer: number
}

export const reference = { parameters: 110_000, batchTokens: 512, width: 576, gain: 4 }

/** A fine-tune picks up the style of answers at once, but needs about this many steps to learn their facts. */
export const sequentialSteps = 150

const usual = { shortRun: 350, sequentialSteps, splitPower: 0.4, oneEpochAnswer: 400 }
const fromScratch = { ...usual, powers: { parameters: 0.4, length: 1 / 3 }, sequentialSteps: 0 }
const adapters = { ...usual, oneEpochAnswer: 1_200 }

const kinds = {
  scratchWithMuon: { ...fromScratch, rate: 0.016 },
  scratchWithAdamw: { ...fromScratch, rate: 0.0056 },
  allWeights: { ...usual, rate: 1e-3, powers: { parameters: 1 / 3, length: 1 / 3 } },
  // An update is the product of two trained matrices, so the rate follows the root of the frozen weights' size.
  adaptersWithAdamw: { ...adapters, rate: 1e-3, powers: { width: 0.5, gain: 0.5, length: 1 / 3 } },
  // Muon's steps do not shrink with the gradient, so their noise adds up like a random walk.
  adaptersWithMuon: {
    ...adapters,
    ...{ rate: 5e-3, powers: { width: 0.5, gain: 1, length: 0.5 } },
    ...{ shortRun: 60, sequentialSteps: 0, splitPower: 0.3 },
  },
} satisfies Record<string, Kind>

/** @param canForget whether the run fine-tunes a model that has learned something else */
export function kindOf(run: RunConfig, canForget = false): Kind {
  if (run.adapter !== undefined)
    return whitensAdapters(run) ? kinds.adaptersWithMuon : kinds.adaptersWithAdamw
  if (canForget) return kinds.allWeights
  return run.inner.method === 'muon' ? kinds.scratchWithMuon : kinds.scratchWithAdamw
}
