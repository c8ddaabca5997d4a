// Loads a trained model: from a checkpoint of a run, or from a folder saved by transformers or PEFT.

import { existsSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { computeThreads } from '../../base/node/compute-threads.js'
import { UserError } from '../../base/user-error.js'
import { isBuiltinTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import { withSpecialTokens } from '../../data/tokenizers/special-tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { Adapted, ModelTrainer, TokenSplit, TrainerSetup } from '../../protocol/ports/trainer.js'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import { innerSchema } from '../../protocol/swarmfile/inner-schema.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { group } from '../../protocol/swarmfile/unvalidated.js'
import { openTrainer } from '../../training/engine/threads/thread-trainer.js'
import { architectureOf, type DataShape } from '../../training/model/kinds.js'
import {
  loadTransformersCheckpoint,
  openTransformers,
  type TrainedTransformers,
} from '../external/trained-transformers.js'
import { describeTransformers } from '../external/transformers-model.js'
import { deviceOf, type EngineOptions } from '../options/resolve.js'
import { cachedBase } from '../pretrained/base-file.js'
import { cachedTokenizer } from '../pretrained/image-token.js'
import { ollamaNameError } from '../pretrained/ollama-names.js'
import { noTokenizerError, thetaOf, whyTransformers } from '../pretrained/pretrained.js'
import { pretrainedTemplate } from '../pretrained/pretrained-template.js'
import { objectsIn } from '../pretrained/pretrained-tokens.js'
import { runPaths } from '../store/run-paths.js'
import { checkpointMetadata, loadCheckpoint } from './checkpoints.js'
import { type CheckpointChoice, type ChosenCheckpoint, chooseCheckpoint } from './chosen-checkpoint.js'
import { type BaseListener, cacheFrozenBase } from './frozen-base.js'
import { type Origin, originIn } from './origin.js'
import { checkpointModel, checkpointTokenizer } from './run-checkpoints.js'
import { isHuggingFaceFolder, openStoredModel, requireCheckpointedModel } from './stored-model.js'

/** All that is known without reading the weights. */
export interface DescribedModel {
  /** The checkpoint, or the folder of another program. */
  readonly place: string
  /** The file with the weights; the tokenizer is beside it. */
  readonly path: string
  readonly model: ModelChoice
  /** The adapters' settings, if only adapters were trained. */
  readonly adapter?: AdapterConfig
  /** Shape of the data it was trained on. */
  readonly data: DataShape
  /** A name for people, such as `version 48`. */
  readonly name: string
  readonly tokenizer: Tokenizer
  /** The chat template it was trained with; null if it was not trained on conversations. */
  readonly template: string | null
  /** The validation losses of this version and of the one that its run began with; null if unknown. */
  readonly losses: { readonly own: number | null; readonly first: number | null }
  /** What its checkpoint says about the run; absent for a model saved by another program. */
  readonly origin?: Origin
}

export interface TrainedModel extends DescribedModel, Pick<TrainerSetup, 'documentEnd'> {
  readonly theta: Float32Array
  readonly adapted?: Adapted
  /** The model's description, if only transformers can compute it. */
  readonly transformers?: TrainedTransformers
}

/** The value of `run.data.tokenizer` for a run that starts from the model. */
export function tokenizerSetting({ path, tokenizer: { name } }: DescribedModel): string {
  if (isBuiltinTokenizer(name)) return name
  return existsSync(cachedTokenizer(name)) ? cachedTokenizer(name) : join(dirname(path), 'tokenizer.json')
}

/**
 * Finds a checkpoint of a run folder, a given checkpoint, or a model saved by transformers or PEFT.
 *
 * @param read gets more of it. A run in progress deletes old checkpoints; it is then called again with a newer one
 * @param choice which one of a run folder; see `chooseCheckpoint`
 * @param say told why it is that one, unless that is obvious, and what skein does not implement of it
 * @throws UserError if there is none
 */
export async function withModel<Result>(
  place: string,
  read: (model: DescribedModel) => Result | Promise<Result>,
  choice?: CheckpointChoice,
  say: (note: string) => void = () => {},
): Promise<Result> {
  if (
    choice !== undefined &&
    existsSync(place) &&
    (isHuggingFaceFolder(place) || !statSync(place).isDirectory())
  )
    throw new UserError(
      'usage',
      `${place} is a single model, not a run with several checkpoints`,
      'leave out --checkpoint',
    )
  if (isHuggingFaceFolder(place)) return read(await ofFolder(place, say))
  const { path, note } = await checkpointPath(place, choice)
  try {
    const described = await ofCheckpoint(path)
    if (note !== null) say(note)
    return await read(described)
  } catch (error) {
    if (existsSync(path)) throw error
    return withModel(place, read, choice, say)
  }
}

/** Reads no weights. @throws like `withModel` */
export const describeModel = (place: string, say?: (note: string) => void): Promise<DescribedModel> =>
  withModel(place, (described) => described, undefined, say)

/** @throws like `withModel` */
export const loadTrainedModel = (
  place: string,
  choice?: CheckpointChoice,
  say?: (note: string) => void,
  listener?: BaseListener,
): Promise<TrainedModel> =>
  withModel(
    place,
    async (described) => ({ ...described, ...(await weightsOf(described, listener)) }),
    choice,
    say,
  )

async function weightsOf(
  { place, model, data, adapter }: DescribedModel,
  listener?: BaseListener,
): Promise<Pick<TrainedModel, 'theta' | 'adapted' | 'transformers'>> {
  if (model.kind === 'transformers')
    return isHuggingFaceFolder(place)
      ? { theta: new Float32Array(), transformers: { folder: place } }
      : loadTransformersCheckpoint(place, listener)
  if (adapter === undefined && !isHuggingFaceFolder(place))
    return { theta: (await loadCheckpoint(place, () => architectureOf(model, data).layout)).theta }
  const stored = await openStoredModel(place, listener)
  if (stored.adapters === undefined) return { theta: await thetaOf(stored) }
  const { theta, adapter: own } = stored.adapters
  const base = stored.frozen?.path ?? cachedBase(await cacheFrozenBase(stored, own.baseBits, listener))
  return { theta, adapted: { adapter: own, base } }
}

async function ofCheckpoint(path: string): Promise<DescribedModel> {
  const metadata = await checkpointMetadata(path)
  if (group(metadata?.model).kind === 'loop')
    throw new UserError(
      'usage',
      `${path} holds the parameters of your own program, whose model skein cannot compute`,
      `load them there: skein.load(model, ${JSON.stringify(path)})`,
    )
  const { model, data, tokenizer, specialTokens, adapted } = requireCheckpointedModel(metadata, path)
  const version = `version ${metadata?.version}`
  return {
    place: path,
    path,
    data,
    adapter: adapted?.adapter,
    name:
      metadata?.apart === undefined
        ? version
        : `the unmerged model (${version} plus ${group(metadata.apart).steps} steps without a leader)`,
    model: await checkpointModel(path, model),
    tokenizer: withSpecialTokens(await checkpointTokenizer(path, tokenizer), specialTokens),
    template: metadata?.template ?? null,
    losses: { own: metadata?.loss ?? null, first: metadata?.firstLoss ?? null },
    origin: originIn(metadata),
  }
}

/** A folder's model as transformers computes it, whatever its architecture. */
export async function ofTransformers(place: string): Promise<DescribedModel> {
  const found = await describeTransformers(place)
  return {
    ...found,
    place,
    data: { vocabulary: found.tokenizer.vocabulary },
    name: 'the model',
    template: await pretrainedTemplate(place),
    losses: { own: null, first: null },
  }
}

async function ofFolder(place: string, say: (note: string) => void): Promise<DescribedModel> {
  const why = await whyTransformers(place)
  if (why !== null) {
    say(`transformers computes the model, as ${why}`)
    return ofTransformers(place)
  }
  const { path, model, vocabulary, tokenizer, adapters, baseFolder = place } = await openStoredModel(place)
  if (tokenizer === null) throw noTokenizerError(baseFolder)
  const [config] = await objectsIn(baseFolder, 'config.json')
  if ('vision_config' in config) say('only the text model is used, so a merged export will not read images')
  return {
    place,
    path,
    model,
    adapter: adapters?.adapter,
    data: { vocabulary },
    name: 'the model',
    tokenizer,
    template: (await pretrainedTemplate(place)) ?? (await pretrainedTemplate(baseFolder)),
    losses: { own: null, first: null },
  }
}

export interface ReadOptions extends EngineOptions {
  /**
   * Whether generation may use int8. With `auto`, text is generated from the base's int8 copy if this machine has one.
   * Off by default.
   */
  readonly int8?: 'auto' | 'off'
  readonly threads?: number
}

/**
 * Opens an engine with the model.
 * @param heldOut the data that `evaluate` measures
 * @param warn called if the engine fails and another one replaces it
 */
export function openTrained(
  trained: TrainedModel,
  options: ReadOptions,
  heldOut: TokenSplit['heldOut'],
  warn: (message: string) => void,
  threads = options.threads ?? computeThreads(),
): Promise<ModelTrainer> {
  const setup = { ...setupToRead(trained, options, heldOut), threads }
  if (trained.transformers === undefined) return openTrainer(setup, warn)
  return openTransformers(trained.transformers, { ...setup, microBatch: 1 }, warn)
}

export function setupToRead(
  { model, data, adapted, documentEnd }: TrainedModel,
  options: ReadOptions,
  heldOut: TokenSplit['heldOut'],
): TrainerSetup {
  const tokens: TokenSplit = { ...data, train: new Uint16Array(0), heldOut }
  return {
    model,
    adapted,
    documentEnd,
    onlyReads: true,
    ...(options.int8 === 'auto' && { int8: true }),
    inner: innerSchema.parse(data.packing?.row === undefined ? {} : { batch: 1 }),
    seed: 0,
    tokens,
    shards: 1,
    scheduleSteps: [1],
    engine: options.engine,
    device: deviceOf(options),
    threads: computeThreads(),
    slowdown: 1,
  }
}

async function checkpointPath(place: string, choice?: CheckpointChoice): Promise<ChosenCheckpoint> {
  if (!existsSync(place))
    throw (
      ollamaNameError(place) ??
      new UserError(
        'storage',
        `the run folder ${place} does not exist`,
        'give the folder that the run printed when it ended, as in runs/trio',
      )
    )
  if (!statSync(place).isDirectory()) return { path: place, note: null }
  const chosen = await chooseCheckpoint(runPaths(place).checkpoints, choice)
  if (chosen !== null) return chosen
  throw new UserError(
    'storage',
    `the run in ${place} has no checkpoint yet`,
    'let it run longer, or write checkpoints more often: --set run.checkpoints.everyVersions=4',
  )
}
