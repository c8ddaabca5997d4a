// Chooses between AdamW and Muon for the adapters of a new run.

import { allows } from '../swarmfile/combinations.js'
import type { FittedValues } from '../swarmfile/fitted.js'
import type { Packing } from '../swarmfile/genesis.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { isFineTune, recipeChooses, whitensAdapters } from './choices.js'
import { gains } from './tuning.js'

/** Muon's momentum for adapters. Their runs have so few steps that the default would delay gradients too much. */
const momentum = 0.6

/** A user who sets one of these without naming an optimizer has chosen it for AdamW. */
const optimizerKeys = [
  'inner.method',
  'inner.learningRate',
  'inner.minLearningRate',
  'inner.weightDecay',
  'inner.beta1',
  'inner.beta2',
  'outer.learningRate',
  'outer.momentum',
] as const

/** Muon whitens as many directions as the rank, and its cost grows steeply with that. */
const ranks = { least: 8, most: 32 }

const datasetLimits = { answerTokens: 48, stepsPerEpoch: 200 }

/**
 * Muon beats AdamW on SmolLM2, whose weights are large. Granite's are small, and with Muon it recognizes fewer facts in
 * new wordings. So Muon is chosen only for weights like SmolLM2's.
 *
 * @param batch the batch size in rows
 * @param weightGain that of the base model; undefined if it was not measured
 * @param machines how many are expected to train
 */
export function chooseAdapterOptimizer(
  run: RunConfig,
  packing: Packing | undefined,
  batch: number,
  weightGain = 0,
  machines = run.startPeers,
): FittedValues {
  const isBetter =
    weightGain >= gains.fitted &&
    suitsMuon(run) &&
    packing !== undefined &&
    hasFewShortAnswers(packing, batch) &&
    // On labels, Muon loses a few points of accuracy when many machines share the run.
    !(packing.labels && machines > 4)
  if (!isBetter && !whitensAdapters(run)) return {}
  return { 'inner.method': 'muon', ...(recipeChooses(run, 'inner.beta1') && { 'inner.beta1': momentum }) }
}

/** Whether a run's settings leave the choice open. The founder of a federated run cannot know the other sites' data. */
export const suitsMuon = (run: RunConfig): boolean =>
  isFineTune(run) &&
  !isPrivate(run) &&
  run.stop.epochs !== undefined &&
  run.adapter !== undefined &&
  run.adapter.rank >= ranks.least &&
  run.adapter.rank <= ranks.most &&
  optimizerKeys.every((key) => recipeChooses(run, key)) &&
  allows(run, 'muon')

/** Muon gains by needing fewer repetitions, of which long answers and large datasets get few anyway. */
const hasFewShortAnswers = ({ answerTokens, rows }: Packing, batch: number): boolean =>
  answerTokens <= datasetLimits.answerTokens && rows / batch <= datasetLimits.stepsPerEpoch
