// Provides a run's initial parameters, which are either random or come from an existing model (a warm start).

import { existsSync } from 'node:fs'
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { silentListener } from '../../data/corpus/source.js'
import { copyToCache } from '../../data/hub/cache.js'
import type { HubListener } from '../../data/hub/hub.js'
import { sameTokens } from '../../data/tokenizers/same-tokens.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import type { BaseModel, FrozenBase } from '../../protocol/swarmfile/base-model.js'
import type { Start } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { digestVector } from '../../protocol/vectors/digest.js'
import { type Layout, viewOf, withFewerRows } from '../../protocol/vectors/layout.js'
import type { Architecture } from '../../training/model/architecture.js'
import { architectureOf } from '../../training/model/kinds.js'
import { weightGainOf } from '../../training/model/pretrained/weight-gain.js'
import type { Dataset } from '../dataset/dataset.js'
import { cachedBase } from '../pretrained/base-file.js'
import { ensureLocalModel, publicAddress } from '../pretrained/hub-model.js'
import { decoderOf, thetaOf } from '../pretrained/pretrained.js'
import { checkpointMetadata, loadCheckpoint } from './checkpoints.js'
import { type BaseListener, cacheFrozenBase } from './frozen-base.js'
import { baseModelIn, type Origin, originIn } from './origin.js'
import { checkpointedModel } from './run-checkpoints.js'
import {
  checkpointAt,
  hasAdapters,
  isHuggingFaceFolder,
  mergedTensors,
  openStoredModel,
  type StoredModel,
} from './stored-model.js'
import {
  checkAdapters,
  checkSizes,
  layoutOf,
  tokenizerMismatchError,
  type WarmStartRequest,
} from './warm-start-checks.js'

/**
 * Returns the parameters of version 0. In a run with adapters, these are the stored adapters or else new ones.
 *
 * @param from a run folder, a checkpoint, or a folder in the format of transformers or PEFT (`run.warmStart`)
 * @throws UserError if there is nothing to start from
 */
export async function initialParameters(
  from: string | undefined,
  { layout, frozen }: Architecture,
  trainer: Pick<Trainer, 'initial'>,
): Promise<Float32Array> {
  if (from === undefined) return trainer.initial()
  const place = await ensureLocalModel(from)
  if (frozen !== undefined)
    return (await hasAdapters(place)) ? (await openStoredModel(place)).adapters!.theta : trainer.initial()
  if (await needsConversion(place)) return mergedParameters(await openStoredModel(place), layout)
  return checkpointParameters(place, layout)
}

/** Reads a checkpoint into the run's layout. @param wanted what its metadata has to match, unless that is known */
async function checkpointParameters(
  place: string,
  layout: Layout,
  wanted?: WarmStartRequest,
): Promise<Float32Array> {
  let storedLayout = layout
  const { theta } = await loadCheckpoint(await checkpointAt(place), (metadata) => {
    // Files from other programs have no metadata, so the names and shapes of the tensors have to be enough.
    if (metadata !== null && wanted?.tokenizer && metadata.tokenizer !== wanted.tokenizer.name)
      throw tokenizerMismatchError(wanted, metadata.tokenizer)
    const known = checkpointedModel(metadata)
    if (wanted !== undefined && known !== null) checkSizes(wanted, known)
    // Only a GPT's layout may differ from the run's. Other kinds may need a custom module, which may
    // not be loaded here.
    if (known?.model.kind === 'gpt') storedLayout = layoutOf(known)
    return storedLayout
  })
  return withFewerRows(theta, storedLayout, layout)
}

/** Whether a stored model needs conversion for a full fine-tune, because it has another format or unmerged adapters. */
const needsConversion = async (place: string): Promise<boolean> =>
  isHuggingFaceFolder(place) || hasAdapters(place)

async function mergedParameters(stored: StoredModel, layout: Layout): Promise<Float32Array> {
  const { model, vocabulary } = stored
  const theta = await thetaOf({ model, vocabulary, tensors: mergedTensors(stored) })
  return withFewerRows(theta, architectureOf(model, { vocabulary }).layout, layout)
}

/**
 * Returns the genesis fields that describe a warm start, or none for a run from scratch. In a run with adapters, this
 * also writes the frozen base to the cache.
 *
 * @throws like `warmStartDigest`
 */
export async function warmStartOf(
  run: RunConfig,
  dataset: Pick<Dataset, 'tokens' | 'tokenizer' | 'manifest'>,
  listener?: BaseListener,
): Promise<Start> {
  const start = await loadFirstVersion(run, dataset, listener)
  if (start === null) return {}
  const { place, theta, stored } = start
  const origin = isHuggingFaceFolder(place)
    ? null
    : originIn(await checkpointMetadata(await checkpointAt(place)))
  const { layout } = architectureOf(run.model, dataset.tokens, run.adapter)
  const isSameData = !isPrivate(run) && origin?.data?.content === dataset.manifest.content
  const nothingToForget = isSameData || isUntrained(theta, layout)
  const weightGain =
    run.adapter && (await weightGainOf(stored!.tensors, decoderOf(stored!.model, stored!.vocabulary)))
  return {
    warmStart: digestVector(theta, sha256),
    base: await baseModelOf(start, origin),
    ...(nothingToForget && { nothingToForget }),
    ...(weightGain && { weightGain }),
    ...(run.adapter === undefined
      ? await addressOf(run.warmStart!, listener)
      : { frozen: await prepareFrozenBase(stored!, run.adapter, listener), allowsInt8: true }),
  }
}

/** Returns the weight gain of a model in the format of transformers, or undefined for adapters and checkpoints. */
export async function gainOfPlainModel(from: string, listener?: HubListener): Promise<number | undefined> {
  const place = await ensureLocalModel(from, listener)
  if (!isHuggingFaceFolder(place) || (await hasAdapters(place))) return undefined
  const { tensors, model, vocabulary } = await openStoredModel(place)
  return weightGainOf(tensors, decoderOf(model, vocabulary))
}

/**
 * Returns the base model for model cards. It is marked as indirect if the run starts from a fine-tune of that model.
 */
async function baseModelOf({ place, stored }: FirstVersion, origin: Origin | null): Promise<BaseModel> {
  if (origin !== null) return { ...origin.base, isIndirect: true }
  const folder = stored?.baseFolder ?? place
  return { ...(await baseModelIn(folder)), ...(folder !== place && { isIndirect: true }) }
}

/** Returns the address from which other peers can download the model. The result is empty if it is not public. */
async function addressOf(from: string, listener?: HubListener): Promise<Pick<Start, 'warmStartFrom'>> {
  const warmStartFrom = await publicAddress(from, listener)
  return warmStartFrom === null ? {} : { warmStartFrom }
}

/** Writes the frozen base to the cache. A checkpoint's own base is reused if it has the requested precision. */
async function prepareFrozenBase(
  stored: StoredModel,
  { baseBits }: AdapterConfig,
  listener?: BaseListener,
): Promise<FrozenBase> {
  if (stored.frozen !== undefined && stored.adapters?.adapter.baseBits === baseBits) {
    const { path, ...frozen } = stored.frozen
    if (!existsSync(cachedBase(frozen))) await copyToCache(cachedBase(frozen), path)
    return frozen
  }
  const from = stored.baseFolder === undefined ? null : await publicAddress(stored.baseFolder, listener)
  return { ...(await cacheFrozenBase(stored, baseBits, listener)), ...(from !== null && { from }) }
}

/**
 * Whether a model is freshly initialized, as when a user saves a new model with transformers just to choose its sizes.
 * All normalization gains of such a model are exactly 1, and the first training step would change them.
 */
function isUntrained(theta: Float32Array, { tensors }: Layout): boolean {
  const gains = tensors.filter(({ name }) => /\.(gain|delta)$/.test(name))
  // Some families store the difference from 1.
  const isInitial = (gain: (typeof gains)[number]) =>
    viewOf(theta, gain).every((value) => value === (gain.name.endsWith('.gain') ? 1 : 0))
  return gains.length > 0 && gains.every(isInitial)
}

/**
 * Returns the digest of a warm start's parameters, which does not depend on their path, or undefined without one.
 *
 * @param listener receives the progress of downloads
 * @throws UserError if there is nothing to start from, or its model or tokenizer differs from the run's
 */
export async function warmStartDigest(
  run: RunConfig,
  dataset: Pick<Dataset, 'tokens' | 'tokenizer'>,
  listener?: HubListener,
): Promise<Hash | undefined> {
  const start = await loadFirstVersion(run, dataset, listener)
  return start === null ? undefined : digestVector(start.theta, sha256)
}

/** The parameters of version 0, and where they are from. */
interface FirstVersion {
  readonly place: string
  readonly theta: Float32Array
  readonly stored?: StoredModel
}

/** Loads the initial model and checks it against the run. Returns null if the run starts from scratch. */
async function loadFirstVersion(
  { warmStart, model, adapter, seed }: RunConfig,
  { tokens, tokenizer }: Pick<Dataset, 'tokens' | 'tokenizer'>,
  listener: HubListener = silentListener,
): Promise<FirstVersion | null> {
  if (warmStart === undefined && adapter !== undefined) throw missingBaseError()
  if (warmStart === undefined) return null
  const place = await ensureLocalModel(warmStart, listener)
  const wanted: WarmStartRequest = { from: place, model, data: tokens, tokenizer }
  if (adapter === undefined && !(await needsConversion(place)))
    return { place, theta: await checkpointParameters(place, layoutOf(wanted), wanted) }
  const stored = await openStoredModel(place, listener)
  if (stored.tokenizer !== null && tokenizer !== null && !sameTokens(stored.tokenizer, tokenizer))
    throw tokenizerMismatchError(wanted, stored.tokenizer.name)
  checkSizes(wanted, { model: stored.model, data: { vocabulary: stored.vocabulary } })
  if (adapter === undefined) return { place, stored, theta: await mergedParameters(stored, layoutOf(wanted)) }
  if (stored.adapters !== undefined) checkAdapters(wanted, adapter, stored.adapters.adapter)
  return {
    place,
    stored,
    theta: stored.adapters?.theta ?? architectureOf(model, tokens, adapter).initial(seed),
  }
}

const missingBaseError = (): UserError =>
  new UserError(
    'config',
    'run.adapter trains adapters for a trained model, but none is given',
    'name one with --from, as in --from hf://HuggingFaceTB/SmolLM2-135M-Instruct; to train from scratch, use skein up solo',
  )
