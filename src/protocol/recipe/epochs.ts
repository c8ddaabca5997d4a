// Chooses the number of epochs for `epochs: auto`, and converts epochs to steps.

import type { Packing } from '../swarmfile/genesis.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'
import { trainsClassifier, whitensAdapters } from './choices.js'
import { kindOf, sequentialSteps } from './kinds.js'

/** The length of an epoch, and the number of epochs that suits the dataset. */
export interface EpochPlan {
  /** The number of local steps in one epoch. */
  readonly steps: number
  /** The number of epochs that `epochs: auto` stands for. */
  readonly auto: number
  /** The run's steps at epoch 0. It is not zero if the epochs of an earlier stage had another length. */
  readonly from?: number
}

/** The epochs that a run has completed after this many local steps. */
export const epochsAfter = (steps: number, plan: Omit<EpochPlan, 'auto'>): number =>
  (steps - (plan.from ?? 0)) / plan.steps

/**
 * A dataset of `oneEpoch` steps gets one epoch, and a quarter of it two. A classifier's accuracy still rises when its loss
 * no longer falls, so it gets more.
 */
const limits = { usual: { oneEpoch: 700, most: 8 }, labels: { oneEpoch: 10_000, most: 6 } }
const textEpochs = 2

/** With Muon, adapters need only so many epochs or steps. The loss on facts first stays at chance for a while. */
export const whitenedRun = { epochs: 3, labelEpochs: 4, steps: 40 }

/**
 * Chooses the epochs of a single worker, for its data and its optimizer. Runs without a stored plan take theirs from
 * here whenever they start, so a change must leave those as they are.
 *
 * @param steps those of one epoch
 */
export function epochPlanOf(
  run: RunConfig,
  steps: number,
  data?: Pick<Packing, 'labels'> & { readonly answerTokens?: number },
): EpochPlan {
  const isClassifier = trainsClassifier(run, data)
  const { oneEpoch, most } = isClassifier ? limits.labels : limits.usual
  const byAnswers = Math.max(
    textEpochs,
    Math.sqrt(kindOf(run).oneEpochAnswer / (data?.answerTokens ?? Infinity)),
  )
  const byMuon = Math.max(
    data?.labels ? whitenedRun.labelEpochs : whitenedRun.epochs,
    whitenedRun.steps / steps,
  )
  const epochs = Math.min(
    most,
    Math.sqrt(oneEpoch / steps),
    isClassifier ? most : byAnswers,
    whitensAdapters(run) && !isPrivate(run) ? byMuon : most,
  )
  return { steps, auto: Math.max(1, Math.round(epochs)) }
}

/**
 * Returns the automatic number of epochs for n workers. It is sqrt(n) times that of a single worker, because averaging
 * keeps only part of what each worker has learned. A short run with adapters gets up to n times as many, because
 * parallel steps do not replace sequential ones.
 */
export function epochsForWorkers({ steps, auto }: EpochPlan, workers: number, hasAdapters: boolean): number {
  const sequentialFactor = hasAdapters ? workers * Math.min(1, sequentialSteps / (auto * steps)) : 1
  return Math.round(auto * Math.max(Math.sqrt(workers), sequentialFactor))
}

/** Returns the stop rule's number of epochs. It is undefined if there is none, or if `auto` cannot be resolved yet. */
export const epochCount = ({ epochs }: StopConfig, epochPlan: EpochPlan | undefined): number | undefined =>
  epochs === 'auto' ? epochPlan?.auto : epochs

/** Converts the stop rule's epochs to local steps, summed over all workers. */
export function stepsOfEpochs(stop: StopConfig, epochPlan: EpochPlan | undefined): number | undefined {
  const epochs = epochCount(stop, epochPlan)
  return epochPlan === undefined || epochs === undefined
    ? undefined
    : Math.ceil((epochPlan.from ?? 0) + epochs * epochPlan.steps)
}
