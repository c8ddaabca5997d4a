// Opens a decoder wherever it is stored: in a checkpoint, or in a folder of transformers or PEFT.
import { stat } from 'node:fs/promises'
import { UserError } from '../../base/user-error.js'
import { withSpecialTokens } from '../../data/tokenizers/special-tokens.js'
import type { FrozenBase } from '../../protocol/swarmfile/base-model.js'
import type { LazyTensor } from '../../protocol/vectors/layout.js'
import { merged } from '../../training/model/adapters/lora.js'
import { architectureOf } from '../../training/model/kinds.js'
import { lazy, toPretrained } from '../../training/model/pretrained/tensors.js'
import { baseTensors } from '../pretrained/base-file.js'
import { type Adapters, isPeft, openPeft } from '../pretrained/peft.js'
import { decoderOf, isPretrained, openPretrained, type PretrainedModel } from '../pretrained/pretrained.js'
import { runPaths } from '../store/run-paths.js'
import { type CheckpointMetadata, checkpointMetadata, loadCheckpoint } from './checkpoints.js'
import { chooseCheckpoint } from './chosen-checkpoint.js'
import { type BaseListener, checkpointBase } from './frozen-base.js'
import { type CheckpointedModel, checkpointedModel, checkpointTokenizer } from './run-checkpoints.js'

/** A decoder that has been opened. If it has adapters, `tensors` holds the base model without them. */
export interface StoredModel extends PretrainedModel {
  readonly adapters?: Adapters
  /** The folder in which transformers saved the tensors. */
  readonly baseFolder?: string
  /** The base of a checkpoint's adapters, and its path. */
  readonly frozen?: FrozenBase & { readonly path: string }
}

/** Whether a path is a transformers or PEFT folder, rather than one of skein's checkpoints. */
export const isHuggingFaceFolder = (location: string): boolean => isPeft(location) || isPretrained(location)

export const hasAdapters = async (location: string): Promise<boolean> =>
  isHuggingFaceFolder(location)
    ? isPeft(location)
    : (await checkpointMetadata(await checkpointAt(location)))?.adapted !== undefined

/** Opens the decoder in a folder or checkpoint. @throws UserError if it is not a supported decoder */
export async function openStoredModel(location: string, listener?: BaseListener): Promise<StoredModel> {
  if (isPeft(location)) return openPeft(location, listener)
  if (isPretrained(location)) return { ...(await openPretrained(location)), baseFolder: location }
  const path = await checkpointAt(location)
  const metadata = await checkpointMetadata(path)
  const { model, data, adapted, tokenizer: name, specialTokens } = requireCheckpointedModel(metadata, path)
  const { vocabulary } = data
  const decoder = decoderOf(model, vocabulary)
  const { theta } = await loadCheckpoint(path, () => architectureOf(model, data, adapted?.adapter).layout)
  const tokenizer = withSpecialTokens(await checkpointTokenizer(path, name), specialTokens)
  const common = { path, model, vocabulary, tokenizer }
  if (adapted === undefined) return { ...common, tensors: toPretrained(theta, decoder).map(lazy) }
  const { adapter, frozen } = adapted
  const base = await checkpointBase(path, frozen, adapter.baseBits, listener)
  const tensors = baseTensors(base, decoder, adapter.baseBits)
  return { ...common, tensors, adapters: { adapter, theta }, frozen: { ...frozen, path: base } }
}

/** Returns a model's tensors with its adapters, if any, merged into the weights. */
export const mergedTensors = ({
  model,
  vocabulary,
  tensors,
  adapters,
}: StoredModel): readonly LazyTensor[] =>
  adapters === undefined
    ? tensors
    : merged(tensors, adapters.theta, decoderOf(model, vocabulary), adapters.adapter)

/** @throws UserError if the metadata does not describe the model */
export function requireCheckpointedModel(
  metadata: CheckpointMetadata | null,
  path: string,
): CheckpointedModel {
  const known = checkpointedModel(metadata)
  if (known !== null) return known
  throw new UserError(
    'storage',
    `${path} does not say which model it contains`,
    'use a checkpoint written by skein, which has the model and tokenizer in its metadata',
  )
}

/** Resolves a run folder or a file to the path of a checkpoint. @throws UserError if there is no checkpoint */
export async function checkpointAt(from: string): Promise<string> {
  const found = await stat(from).catch(() => null)
  const path = found?.isDirectory() ? (await chooseCheckpoint(runPaths(from).checkpoints))?.path : from
  if (found !== null && path !== undefined) return path
  throw new UserError(
    'config',
    `run.warmStart: there is no checkpoint at ${from}`,
    'give a run folder with checkpoints, a safetensors file, or a folder written by `skein export` or transformers',
  )
}
