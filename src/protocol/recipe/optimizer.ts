// Chooses between AdamW and Muon for a new run. The choice holds throughout, as the two keep different states.

import { sizesOf, stepCost, supportsMuon } from '../inner/muon-work.js'
import { allows } from '../swarmfile/combinations.js'
import type { FittedValues } from '../swarmfile/fitted.js'
import type { Packing } from '../swarmfile/genesis.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { group } from '../swarmfile/unvalidated.js'
import { isFineTune, recipeChooses, whitensAdapters } from './choices.js'
import { recipeKeys } from './keys.js'
import { reference } from './kinds.js'

/**
 * Adds the recipe's stop rule and inner optimizer to a run, and records in `given` which keys the user has set. That
 * list is needed because an explicit value cannot be told from a default once the defaults are filled in.
 *
 * @param written `run` as it is in the file, with `--set` applied
 */
export function withRecipe(run: RunConfig, written: unknown): RunConfig {
  if (run.recipe === undefined) return run
  const isWritten = (key: string) =>
    key.split('.').reduce((at, part) => group(at)[part], written) !== undefined
  const stop = isFineTune(run) && !isWritten('stop') ? ({ epochs: 'auto' } as const) : run.stop
  const listed = { ...run, stop, given: run.given ?? recipeKeys.filter(isWritten) }
  return recipeChooses(listed, 'inner.method') && prefersMuon(run)
    ? { ...listed, inner: { ...run.inner, method: 'muon' } }
    : listed
}

/** Muon is chosen if its step costs at most this many AdamW steps. In all trials, AdamW needed over twice as many. */
const maxMuonStepCost = 2
/** A pretrained model of at least this width was probably trained with AdamW. Muon is untested on such models. */
const minPretrainedWidth = 256
/** Assumed before the tokenizer is loaded. A larger output layer would reduce Muon's relative cost. */
const assumedVocabulary = 4096

/** Whether Muon is expected to beat AdamW on all weights. */
export const prefersMuon = ({ model, inner, data, warmStart, adapter }: RunConfig): boolean =>
  supportsMuon(model) &&
  adapter === undefined &&
  (warmStart === undefined || sizesOf(model).width < minPretrainedWidth) &&
  stepCost(
    { model, inner: { ...inner, method: 'muon' } },
    data.tokenizer === 'byte' ? 256 : assumedVocabulary,
  ) <= maxMuonStepCost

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
    weightGain >= reference.gain &&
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
