// Chooses the number of epochs for `epochs: auto`, and converts epochs to steps.

import type { Packing } from '../swarmfile/genesis.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'
import { trainsClassifier, whitensAdapters } from './choices.js'

/** The length of an epoch, and the number of epochs that suits the dataset. */
export interface EpochPlan {
  /** The number of local steps in one epoch. */
  readonly steps: number
  /** The number of epochs that `epochs: auto` stands for. */
  readonly auto: number
}

/** A dataset of this many steps gets one epoch. The limit follows a square root, so a quarter of the data gets two. */
const singleEpochSteps = 700
/**
 * The number of epochs is also limited by sqrt(this constant / answer length). Short answers tend to be facts, which
 * need many repetitions, while a model overfits on long answers after two epochs.
 */
const singleEpochAnswerTokens = { whole: 400, adapters: 1_200 }
const [textEpochs, maxAutoEpochs] = [2, 8]

/**
 * Chooses the number of epochs for a single worker, from the size of the dataset and the length of its answers.
 *
 * @param answerTokens the mean number of targets per conversation, or undefined for other data
 * @param hasAdapters whether the run trains adapters, which learn facts more slowly than a full fine-tune
 */
export function planEpochs(
  steps: number,
  answerTokens = Number.POSITIVE_INFINITY,
  hasAdapters = false,
): EpochPlan {
  const byAnswers = Math.max(
    textEpochs,
    Math.sqrt(singleEpochAnswerTokens[hasAdapters ? 'adapters' : 'whole'] / answerTokens),
  )
  return {
    steps,
    auto: Math.max(1, Math.round(Math.min(maxAutoEpochs, byAnswers, Math.sqrt(singleEpochSteps / steps)))),
  }
}

/** A classifier's accuracy still rises when its loss no longer falls, so it gets more epochs. */
const classifierLimits = { most: 6, singleEpochSteps: 10_000 }

export const planLabelEpochs = (steps: number): EpochPlan => ({
  steps,
  auto: Math.max(
    1,
    Math.round(Math.min(classifierLimits.most, Math.sqrt(classifierLimits.singleEpochSteps / steps))),
  ),
})

/**
 * With Muon, adapters need this many epochs, and at least this many optimizer steps. Two epochs are often enough, but
 * the loss on facts first stays at chance for a time that depends on the seed.
 */
export const whitenedRun = { epochs: 3, labelEpochs: 4, steps: 40 }

/** Chooses the epochs of a run for its kind of data and its optimizer. @param steps those of one epoch */
export function epochPlanOf(run: RunConfig, steps: number, packing: Packing | undefined): EpochPlan {
  const plan = trainsClassifier(run, packing)
    ? planLabelEpochs(steps)
    : planEpochs(steps, packing?.answerTokens, run.adapter !== undefined)
  if (!whitensAdapters(run)) return plan
  const needed = Math.max(
    packing?.labels ? whitenedRun.labelEpochs : whitenedRun.epochs,
    Math.round(whitenedRun.steps / steps),
  )
  return { steps, auto: Math.min(plan.auto, needed) }
}

/** Adapters pick up the style of answers at once, but need about this many sequential steps to learn their facts. */
const adapterSequentialSteps = 150

/**
 * Returns the automatic number of epochs for n workers. It is sqrt(n) times that of a single worker, because averaging
 * keeps only part of what each worker has learned. A short run with adapters gets up to n times as many, because
 * parallel steps do not replace sequential ones.
 */
export function epochsForWorkers({ steps, auto }: EpochPlan, workers: number, hasAdapters: boolean): number {
  const sequentialFactor = hasAdapters ? workers * Math.min(1, adapterSequentialSteps / (auto * steps)) : 1
  return Math.round(auto * Math.max(Math.sqrt(workers), sequentialFactor))
}

/** Returns the stop rule's number of epochs. It is undefined if there is none, or if `auto` cannot be resolved yet. */
export const epochCount = ({ epochs }: StopConfig, epochPlan: EpochPlan | undefined): number | undefined =>
  epochs === 'auto' ? epochPlan?.auto : epochs

/** Converts the stop rule's epochs to local steps, summed over all workers. */
export function stepsOfEpochs(stop: StopConfig, epochPlan: EpochPlan | undefined): number | undefined {
  const epochs = epochCount(stop, epochPlan)
  return epochPlan === undefined || epochs === undefined ? undefined : Math.ceil(epochs * epochPlan.steps)
}
