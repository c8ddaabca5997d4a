// Completes the configuration of a new run once its data is known.

import { openTokens } from '../../base/node/token-file.js'
import { UserError } from '../../base/user-error.js'
import type { CorpusListener } from '../../data/corpus-source.js'
import { dataError } from '../../data/data-error.js'
import { shardAt } from '../../protocol/inner/batches.js'
import { sequencesIn } from '../../protocol/inner/conversations.js'
import { passesOf, stepsOfPasses } from '../../protocol/inner/passes.js'
import { adapterWeightDecay, promptDropoutFor } from '../../protocol/outer/recipe/tuning.js'
import { isExternal } from '../../protocol/swarmfile/external.js'
import { type FittedValues, withValues } from '../../protocol/swarmfile/fitted.js'
import type { Packing } from '../../protocol/swarmfile/genesis.js'
import { innerSchema, replayWeight } from '../../protocol/swarmfile/inner-schema.js'
import { isChosen, isFineTune, isTimed, learnsLabels } from '../../protocol/swarmfile/recipe.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { predictionsOf } from '../../training/model/config.js'
import { runFigures } from '../setup.js'
import { type Dataset, loadDataset } from './dataset.js'

/** Beyond this many tokens, shards spare tabs and readers of large corpora most of the text. */
const smallText = 4_000_000
/** Steps that a pass over plain text should have. */
const minStepsPerPass = 25
/** The warm-up takes at most this share of a run that counts passes. */
const warmupShare = 0.1

export interface FittedText {
  readonly dataset: Dataset
  /** The run's settings, fitted to this text. */
  readonly run: RunConfig
}

/** For a new run in which all peers train on the same text. @param texts stores the tokens of large ones */
export async function loadCommonText(
  written: RunConfig,
  listener?: CorpusListener,
  texts?: string,
  corpus = written.data.corpus,
): Promise<FittedText> {
  const dataset = await loadDataset(written, corpus, listener, { texts })
  return { dataset, run: fittedRun(written, dataset) }
}

/** @throws UserError if the settings contradict each other, or the data is too little for them */
export function fittedRun(written: RunConfig, dataset: Dataset): RunConfig {
  const { tokens, rowsPerStep, ensureShard } = dataset
  const { packing } = tokens
  const isSmall = tokens.train.length < smallText && ensureShard === undefined
  // A round stays in its shard, so in small shards it would read the same rows again and again.
  const isOne = isSmall && isChosen(written, 'data.shards') && (packing ?? written.stop.epochs) !== undefined
  const batch = rowsPerStep ?? rowsOfText(written, dataset)
  const run = withValues(written, {
    'inner.minLearningRate': minRateOf(written),
    ...(isOne && { 'data.shards': 1 }),
    'inner.batch': batch,
    ...teamwork(written, packing),
    ...(choosesReplay(written) && { 'inner.replay': packing?.labels ? 0 : replayWeight }),
    ...(packing !== undefined &&
      packing.context !== predictionsOf(written.model) && { 'model.context': packing.context }),
  })
  if (isSmall) checkShards(dataset, run.data.shards)
  const { pass, model, tokensPerStep } = runFigures({ run }, dataset)
  const steps = stepsOfPasses(run.stop, pass)
  if (steps === undefined) return run
  const newData = packing === undefined ? 'text' : 'answers'
  return withValues(run, {
    ...(isFineTune(run) &&
      learnsLabels(run, packing) && {
        'inner.promptDropout': run.inner.promptDropout ?? promptDropoutFor(passesOf(run.stop, pass) ?? 1),
      }),
    ...(isChosen(run, 'inner.warmupSteps') && {
      'inner.warmupSteps': Math.min(run.inner.warmupSteps, Math.ceil(warmupShare * steps)),
    }),
    ...(run.adapter !== undefined &&
      isChosen(run, 'inner.weightDecay') && {
        'inner.weightDecay': learnsLabels(run, packing)
          ? 0
          : adapterWeightDecay({ run, parameters: model.layout.size, tokensPerStep, newData }, steps),
      }),
  })
}

/** Only a founder has `warmStart`. So the sites of a private run keep its choice, also if it was founded without replay. */
const choosesReplay = (run: RunConfig): boolean =>
  isFineTune(run) && run.inner.replay === undefined && run.adapter !== undefined && !isExternal(run)

/** Whether workers split a batch, and overlap training with transfers. @throws UserError if asked for in vain */
function teamwork(run: RunConfig, packing: Packing | undefined): FittedValues {
  const { split, overlap, method, pull } = run.inner
  const canOverlap = isTimed(run) && !isExternal(run) && run.fragments === undefined && pull === undefined
  const canSplit = canOverlap && method === 'adamw' && packing?.fill !== undefined
  const impossible = overlap && !canOverlap ? 'overlap' : split && !canSplit ? 'split' : null
  if (impossible !== null)
    throw new UserError(
      'config',
      `run.inner.${impossible} needs ${canOverlap ? 'adapters that AdamW trains on conversations' : "the recipe's timed rounds on one of skein's own architectures, without private data, fragments or pulls"}`,
      `leave it out with --set run.inner.${impossible}=null`,
    )
  if (!isFineTune(run) || run.adapter === undefined) return {}
  return {
    ...(canOverlap && { 'inner.overlap': overlap ?? true }),
    ...(canSplit && isChosen(run, 'inner.batch') && { 'inner.split': split ?? true }),
  }
}

/** In large steps, a few passes over a short text would be over before the model has moved. */
function rowsOfText(run: RunConfig, { tokens }: Dataset): number {
  const { batch } = run.inner
  if (run.stop.epochs === undefined || !isChosen(run, 'inner.batch') || tokens.sample !== undefined)
    return batch
  return Math.max(
    1,
    Math.min(batch, Math.floor(tokens.train.length / predictionsOf(run.model) / minStepsPerPass)),
  )
}

/** The rate must never rise above its peak. */
function minRateOf(run: RunConfig): number {
  const { learningRate: peak, minLearningRate: least } = run.inner
  if (least <= peak || isChosen(run, 'inner.learningRate')) return least
  const usual = innerSchema.parse({})
  // Only a run with a recipe records which keys were written.
  const isDefault = least === usual.minLearningRate && !run.given?.includes('inner.minLearningRate')
  if (isDefault) return Number((peak * (least / usual.learningRate)).toPrecision(6))
  throw new UserError(
    'config',
    `run.inner.minLearningRate is ${least}, above the peak of ${peak} in run.inner.learningRate, so the rate would rise to the end`,
    'lower it, or leave it out with --set run.inner.minLearningRate=null',
  )
}

function checkShards({ tokens: { train, packing }, source }: Dataset, shards: number): void {
  if (packing === undefined) return
  for (let shard = 0; shard < shards; shard++) {
    const { start, length } = shardAt(train.length, shard, shards)
    const own = [...sequencesIn(openTokens(train), packing.context, start, start + length)]
    if (own.some(({ targets }) => targets > 0)) continue
    throw dataError(
      `the ${packing.conversations} conversations to train on in ${source} are too few for ${shards} shards`,
      'use more conversations, or --set run.recipe=auto --set run.data.shards=1',
    )
  }
}
