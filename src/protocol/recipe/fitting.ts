// The settings that the recipe chooses once, when a new run's dataset is known.

import { UserError } from '../../base/user-error.js'
import type { TokenSplit } from '../ports/trainer.js'
import { allows, obstacleTo, remedyFor } from '../swarmfile/combinations.js'
import { type FittedValues, withValues } from '../swarmfile/fitted.js'
import type { Packing } from '../swarmfile/genesis.js'
import { innerSchema, replayWeight } from '../swarmfile/inner-schema.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { isChosen, isFineTune, learnsLabels } from './choices.js'
import { type Pass, passesOf, stepsOfPasses } from './epochs.js'
import { adapterWeightDecay, type ModelFacts, promptDropoutFor } from './tuning.js'

/** Steps that an epoch over plain text should have. */
const minStepsPerPass = 25
/** The warm-up takes at most this share of a run. */
const warmupShare = 0.1
const usual = innerSchema.parse({})

/** The length of the warm-up in a run of so many steps. */
export const warmupFor = (steps: number, most = usual.warmupSteps): number =>
  Math.min(most, Math.ceil(warmupShare * steps))

interface DatasetFacts {
  readonly tokens: TokenSplit
  readonly rowsPerStep?: number
  readonly isSmall: boolean
  /** The model's context length. */
  readonly context: number
  /** Set if `--for` or `--until` replaces the stop rule, so that epochs do not limit the steps. */
  readonly isTimed?: boolean
}

/** @throws UserError if the settings contradict each other */
export function fitToDataset(
  written: RunConfig,
  { tokens, rowsPerStep, isSmall, context, isTimed }: DatasetFacts,
): RunConfig {
  const { packing } = tokens
  // A round stays in its shard, so in small shards it would read the same rows again and again.
  const isOne = isSmall && isChosen(written, 'data.shards') && (packing ?? written.stop.epochs) !== undefined
  const batch = rowsPerStep ?? (isTimed ? written.inner.batch : rowsOfText(written, tokens, context))
  return withValues(written, {
    'inner.minLearningRate': minRateOf(written),
    ...(isOne && { 'data.shards': 1 }),
    'inner.batch': batch,
    ...teamwork(written, packing),
    ...(choosesReplay(written) && { 'inner.replay': packing?.labels ? 0 : replayWeight }),
    ...(packing !== undefined && packing.context !== context && { 'model.context': packing.context }),
  })
}

/** Warm-up and regularization, for a run that counts epochs. */
export function fitToLength(model: ModelFacts, pass?: Pass, packing?: Packing): RunConfig {
  const { run } = model
  const steps = stepsOfPasses(run.stop, pass)
  if (steps === undefined) return run
  const newData = packing === undefined ? 'text' : 'answers'
  return withValues(run, {
    ...(isFineTune(run) &&
      learnsLabels(run, packing) && {
        'inner.promptDropout': run.inner.promptDropout ?? promptDropoutFor(passesOf(run.stop, pass) ?? 1),
      }),
    ...(isChosen(run, 'inner.warmupSteps') && {
      'inner.warmupSteps': warmupFor(steps, run.inner.warmupSteps),
    }),
    ...(run.adapter !== undefined &&
      isChosen(run, 'inner.weightDecay') && {
        'inner.weightDecay': learnsLabels(run, packing)
          ? 0
          : adapterWeightDecay({ ...model, newData }, steps),
      }),
  })
}

/** A file that lists several clusters has to ask for it, because it changes how much work a version stands for. */
export const withAggregation = (run: RunConfig, listedClusters: number): RunConfig =>
  run.recipe !== undefined && listedClusters === 1 && allows(run, 'aggregate')
    ? withValues(run, { 'outer.aggregate': run.outer.aggregate ?? true })
    : run

/** Only a founder has `warmStart`. So the sites of a private run keep its choice, also if it was founded without replay. */
const choosesReplay = (run: RunConfig): boolean =>
  isFineTune(run) && run.inner.replay === undefined && allows(run, 'replay')

/** Whether workers split a batch, and overlap training with transfers. @throws UserError if asked for in vain */
function teamwork(run: RunConfig, packing: Packing | undefined): FittedValues {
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
    ...(canSplit && isChosen(run, 'inner.batch') && { 'inner.split': split ?? true }),
  }
}

/** In large steps, a few epochs over a short text would be over before the model has moved. */
function rowsOfText(run: RunConfig, tokens: TokenSplit, context: number): number {
  const { batch } = run.inner
  if (run.stop.epochs === undefined || !isChosen(run, 'inner.batch') || tokens.sample !== undefined)
    return batch
  return Math.max(1, Math.min(batch, Math.floor(tokens.train.length / context / minStepsPerPass)))
}

/** The rate must never rise above its peak. */
function minRateOf(run: RunConfig): number {
  const { learningRate: peak, minLearningRate: least } = run.inner
  if (least <= peak || isChosen(run, 'inner.learningRate')) return least
  // Only a run with a recipe records which keys were written.
  const isDefault = least === usual.minLearningRate && !run.given?.includes('inner.minLearningRate')
  if (isDefault) return Number((peak * (least / usual.learningRate)).toPrecision(6))
  throw new UserError(
    'config',
    `run.inner.minLearningRate is ${least}, above the peak of ${peak} in run.inner.learningRate, so the rate would rise to the end`,
    'lower it, or leave it out with --set run.inner.minLearningRate=null',
  )
}
