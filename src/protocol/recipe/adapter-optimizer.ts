// Chooses between AdamW and Muon for the adapters of a new run.

import { sizesOf } from '../inner/muon-work.js'
import { allows } from '../swarmfile/combinations.js'
import type { FittedValues } from '../swarmfile/fitted.js'
import type { Packing } from '../swarmfile/genesis.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { isFineTune, minPretrainedWidth, recipeChooses, whitensAdapters } from './choices.js'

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
 * @param batch the batch size in rows
 * @param isTimed whether a time limit replaces the run's stop rule
 */
export function chooseAdapterOptimizer(
  run: RunConfig,
  packing: Packing | undefined,
  batch: number,
  isTimed = false,
): FittedValues {
  const isBetter = !isTimed && suitsMuon(run) && packing !== undefined && isSmallSetOfFacts(packing, batch)
  if (!isBetter && !whitensAdapters(run)) return {}
  return { 'inner.method': 'muon', ...(recipeChooses(run, 'inner.beta1') && { 'inner.beta1': momentum }) }
}

/** The founder of a federated run cannot know the kind of data at the other sites. */
const suitsMuon = (run: RunConfig): boolean =>
  isFineTune(run) &&
  !isPrivate(run) &&
  run.stop.epochs !== undefined &&
  run.adapter !== undefined &&
  run.adapter.rank >= ranks.least &&
  run.adapter.rank <= ranks.most &&
  optimizerKeys.every((key) => recipeChooses(run, key)) &&
  allows(run, 'muon') &&
  sizesOf(run.model).width >= minPretrainedWidth

/**
 * Muon gains by needing fewer repetitions, of which long answers and large datasets get few anyway. On labels it loses
 * accuracy with several machines, and others may join at any time.
 */
const isSmallSetOfFacts = ({ labels, answerTokens, rows }: Packing, batch: number): boolean =>
  !labels && answerTokens <= datasetLimits.answerTokens && rows / batch <= datasetLimits.stepsPerEpoch
