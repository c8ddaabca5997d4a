// The settings that the recipe chooses once, when a new run's dataset is known.

import { toTwoDigits } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import { hasCycle } from '../outer/optimizer.js'
import type { TokenSplit } from '../ports/trainer.js'
import { allows, obstacleTo, remedyFor } from '../swarmfile/combinations.js'
import { type FittedValues, withValues } from '../swarmfile/fitted.js'
import type { Packing } from '../swarmfile/genesis.js'
import { innerSchema, replayWeight, replayWeightForVariedFacts } from '../swarmfile/inner-schema.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import type { SwarmFile } from '../swarmfile/schema.js'
import { isFineTune, recipeChooses, trainsClassifier } from './choices.js'
import { type EpochPlan, epochCount, stepsOfEpochs } from './epochs.js'
import { chooseAdapterOptimizer } from './optimizer.js'
import { innerRate, type ModelFacts } from './plan.js'

/** On plain text, the batch size is reduced until an epoch has at least this many steps. */
const minStepsPerEpoch = 25
/** The warm-up takes at most this share of a run. */
const warmupShare = 0.1
const defaults = innerSchema.parse({})

/** Returns the number of warm-up steps for a run of the given length. */
export const warmupFor = (steps: number, maxSteps = defaults.warmupSteps): number =>
  Math.min(maxSteps, Math.ceil(warmupShare * steps))

/** The answers of `similar facts` follow a few templates, and those of `varied facts` are free sentences, as in an FAQ. */
export type FactKind = 'similar facts' | 'varied facts'

interface DatasetFacts {
  readonly tokens: TokenSplit
  /** The batch size in rows, if packing has determined it. */
  readonly rowsPerStep?: number
  readonly isSmall: boolean
  /** The model's context length. */
  readonly context: number
  /** Set if `--for` or `--until` replaces the stop rule, so that epochs do not limit the steps. */
  readonly isTimed?: boolean
  /** The weight gain of the base model, if the optimizer depends on it. */
  readonly weightGain?: number
  /** The number of machines that are expected to train. */
  readonly machines?: number
  readonly facts?: FactKind
}

/**
 * Fits the optimizer, the shards, the batch size, the context length, replay, overlap and batch splitting to the dataset.
 *
 * @throws UserError if the settings contradict each other
 */
export function fitToDataset(
  written: RunConfig,
  { tokens, rowsPerStep, isSmall, context, isTimed, weightGain, machines, facts }: DatasetFacts,
): RunConfig {
  const { packing } = tokens
  // A small dataset gets a single shard. A round never leaves its shard, so it would repeat the rows of a tiny one,
  // and see only one topic of a sorted corpus.
  const usesOneShard = isSmall && recipeChooses(written, 'data.shards')
  const batch = rowsPerStep ?? (isTimed ? written.inner.batch : batchSizeForText(written, tokens, context))
  const optimizer = chooseAdapterOptimizer(written, packing, batch, weightGain, machines)
  const forgetsMore = facts === 'varied facts' && optimizer['inner.method'] === 'muon'
  const replay = forgetsMore ? replayWeightForVariedFacts : replayWeight
  return withValues(written, {
    'inner.minLearningRate': fitMinLearningRate(written),
    ...(usesOneShard && { 'data.shards': 1 }),
    'inner.batch': batch,
    ...optimizer,
    ...chooseSplitAndOverlap(written, packing),
    ...(choosesReplay(written) && { 'inner.replay': packing?.labels ? 0 : replay }),
    ...(packing !== undefined && packing.context !== context && { 'model.context': packing.context }),
  })
}

/**
 * The target for learning rate * weight decay * steps of adapters. Their decay pulls the model back to its base, which replay
 * mostly does already. A shorter run counts as `steps` long. Every site's decay shrinks the shared adapters, and a site
 * has to assume how many there are.
 */
const adapterDecay = { sum: 1.2, withReplay: 0.36, steps: 100, sites: 3 }

function adapterWeightDecay(model: ModelFacts, length: number): number {
  const { inner } = model.run
  const sum =
    adapterDecay[inner.replay ? 'withReplay' : 'sum'] / (isPrivate(model.run) ? adapterDecay.sites : 1)
  return toTwoDigits(sum / innerRate(model, length) / Math.max(length, adapterDecay.steps))
}

/** Where many prompts have the same answer, a model that reads them repeatedly should not rely on their exact words. */
const promptDropout = 0.1

/** Fits the warm-up, prompt dropout and weight decay to the length of a run whose stop rule counts epochs. */
export function fitToLength(
  model: ModelFacts,
  epochPlan?: EpochPlan,
  packing?: Packing,
  hasFacts = false,
): RunConfig {
  const { run } = model
  const steps = stepsOfEpochs(run.stop, epochPlan)
  if (steps === undefined) return run
  const newData = packing === undefined ? 'text' : 'answers'
  const answersRecur = (hasFacts || packing?.labels) && run.adapter !== undefined && !isPrivate(run)
  return withValues(run, {
    ...(isFineTune(run) &&
      answersRecur &&
      epochCount(run.stop, epochPlan)! > 1 && {
        'inner.promptDropout': run.inner.promptDropout ?? promptDropout,
      }),
    ...(recipeChooses(run, 'inner.warmupSteps') && {
      'inner.warmupSteps': warmupFor(steps, run.inner.warmupSteps),
    }),
    ...(run.adapter !== undefined &&
      recipeChooses(run, 'inner.weightDecay') && {
        'inner.weightDecay': trainsClassifier(run, packing)
          ? 0
          : adapterWeightDecay({ ...model, newData }, steps),
      }),
  })
}

/**
 * Fits the outer step to the workers. With the recipe, each cluster acts as one. Without it, N of Alg. 3 is the number
 * of workers that the run begins with, as far as the activation allows.
 *
 * @param machines how many are started for the run
 */
export function fitToWorkers(run: RunConfig, file: SwarmFile, machines = file.peers.length): RunConfig {
  const { aggregate, activation } = run.outer
  if (run.recipe !== undefined && allows(run, 'aggregate'))
    return withValues(run, { 'outer.aggregate': aggregate ?? true })
  if (!file.fitsBufferSize || !hasCycle(run.outer)) return run
  const clusters = new Set(file.peers.map(({ cluster }) => cluster)).size
  const workers = aggregate && clusters > 1 ? clusters : Math.max(machines, run.startPeers)
  return withValues(run, { 'outer.bufferSize': Math.min(workers, Math.floor(1 / activation)) })
}

/** Models of this size train on GPUs, which would wait for seconds in every round while the update is encoded and sent. */
const minOverlapParameters = 2 ** 24

/** Turns on overlap by default for a large model that is trained as a whole. */
export const withOverlap = (run: RunConfig, parameters: number): RunConfig =>
  run.adapter === undefined && parameters >= minOverlapParameters && allows(run, 'overlap')
    ? withValues(run, { 'inner.overlap': run.inner.overlap ?? true })
    : run

/**
 * Whether the recipe decides about replay. Only the founder has `warmStart`, so the other sites of a federated run
 * never decide, and keep the founder's setting even if the run has no replay.
 */
const choosesReplay = (run: RunConfig): boolean =>
  isFineTune(run) && run.inner.replay === undefined && allows(run, 'replay')

/**
 * Decides whether workers split a batch, and whether they overlap training with transfers.
 *
 * @throws UserError if the user has turned on either feature and the run cannot use it
 */
function chooseSplitAndOverlap(run: RunConfig, packing: Packing | undefined): FittedValues {
  const { split, overlap } = run.inner
  const canOverlap = allows(run, 'overlap')
  const canSplit = allows(run, 'split') && packing?.fill !== undefined
  const impossible = overlap && !canOverlap ? 'overlap' : split && !canSplit ? 'split' : null
  if (impossible !== null) {
    const reason = obstacleTo(run, impossible)?.reason ?? 'the dataset has no conversations'
    throw new UserError(
      'config',
      `run.inner.${impossible} cannot be used, because ${reason}`,
      remedyFor(impossible),
    )
  }
  if (!isFineTune(run) || run.adapter === undefined) return {}
  return {
    ...(canOverlap && { 'inner.overlap': overlap ?? true }),
    ...(canSplit && recipeChooses(run, 'inner.batch') && { 'inner.split': split ?? true }),
  }
}

/** Returns the batch size for plain text. With large batches, a few epochs on a short text would be too few steps. */
function batchSizeForText(run: RunConfig, tokens: TokenSplit, context: number): number {
  const { batch } = run.inner
  if (run.stop.epochs === undefined || !recipeChooses(run, 'inner.batch') || tokens.sample !== undefined)
    return batch
  return Math.max(1, Math.min(batch, Math.floor(tokens.train.length / context / minStepsPerEpoch)))
}

/**
 * Returns a minimum learning rate that does not exceed the peak. If the user's peak is below the default minimum, the
 * minimum is scaled down with it.
 *
 * @throws UserError if the user has set a minimum above the peak
 */
function fitMinLearningRate(run: RunConfig): number {
  const { learningRate: peak, minLearningRate: minimum } = run.inner
  if (minimum <= peak || recipeChooses(run, 'inner.learningRate')) return minimum
  // Only a run with a recipe records which keys were written.
  const isDefault = minimum === defaults.minLearningRate && !run.given?.includes('inner.minLearningRate')
  if (isDefault) return Number((peak * (minimum / defaults.learningRate)).toPrecision(6))
  throw new UserError(
    'config',
    `run.inner.minLearningRate is ${minimum}, above the peak of ${peak} in run.inner.learningRate, so the rate would rise to the end`,
    'lower it, or leave it out with --set run.inner.minLearningRate=null',
  )
}
