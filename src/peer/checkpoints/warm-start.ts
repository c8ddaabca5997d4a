// The initial parameters of a run: random ones from its seed, or those of an existing model.

import { existsSync } from 'node:fs'
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { silentListener } from '../../data/corpus-source.js'
import { copyToCache } from '../../data/hub/cache.js'
import type { HubListener } from '../../data/hub/hub.js'
import { sameTokens } from '../../data/same-tokens.js'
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
import { type BaseListener, baseOf } from './frozen-base.js'
import { baseModelIn, type Origin, originIn } from './origin.js'
import { checkpointedModel } from './run-checkpoints.js'
import {
  checkpointAt,
  hasAdapters,
  isForeign,
  mergedTensors,
  openStoredModel,
  type StoredModel,
} from './stored-model.js'
import {
  checkAdapters,
  checkSizes,
  layoutOf,
  otherTokenizer,
  type WarmStartRequest,
} from './warm-start-checks.js'

/**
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
  if (await isConverted(place)) return wholeTheta(await openStoredModel(place), layout)
  let its = layout
  const { theta } = await loadCheckpoint(await checkpointAt(place), (metadata) => {
    const known = checkpointedModel(metadata)
    // Other kinds may need a program that may not be loaded here.
    if (known?.model.kind === 'gpt') its = architectureOf(known.model, known.data).layout
    return its
  })
  return withFewerRows(theta, its, layout)
}

/** Whether the parameters are stored in another form than that of a run which trains all weights. */
const isConverted = async (place: string): Promise<boolean> => isForeign(place) || hasAdapters(place)

async function wholeTheta(stored: StoredModel, layout: Layout): Promise<Float32Array> {
  const { model, vocabulary } = stored
  const theta = await thetaOf({ model, vocabulary, tensors: mergedTensors(stored) })
  return withFewerRows(theta, architectureOf(model, { vocabulary }).layout, layout)
}

/**
 * What a run's genesis says about its warm start; empty if it has none. With adapters, it stores their base.
 * @throws like `warmStartDigest`
 */
export async function warmStartOf(
  run: RunConfig,
  dataset: Pick<Dataset, 'tokens' | 'tokenizer' | 'manifest'>,
  listener?: BaseListener,
): Promise<Start> {
  const start = await startOf(run, dataset, listener)
  if (start === null) return {}
  const { place, theta, stored } = start
  const origin = isForeign(place) ? null : originIn(await checkpointMetadata(await checkpointAt(place)))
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
      : { frozen: await frozenOf(stored!, run.adapter, listener), allowsInt8: true }),
  }
}

/** The model to name in cards. It is indirect if an earlier run or its adapters lie in between. */
async function baseModelOf({ place, stored }: FirstVersion, origin: Origin | null): Promise<BaseModel> {
  if (origin !== null) return { ...origin.base, isIndirect: true }
  const folder = stored?.baseFolder ?? place
  return { ...(await baseModelIn(folder)), ...(folder !== place && { isIndirect: true }) }
}

/** Where other peers get the model; empty if it is not public. */
async function addressOf(from: string, listener?: HubListener): Promise<Pick<Start, 'warmStartFrom'>> {
  const warmStartFrom = await publicAddress(from, listener)
  return warmStartFrom === null ? {} : { warmStartFrom }
}

/** Puts the base into the cache. */
async function frozenOf(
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
  return { ...(await baseOf(stored, baseBits, listener)), ...(from !== null && { from }) }
}

/** People save a new model with transformers to choose its sizes. The first step moves every gain from 1. */
function isUntrained(theta: Float32Array, { tensors }: Layout): boolean {
  const gains = tensors.filter(({ name }) => /\.(gain|delta)$/.test(name))
  // Some families store the difference from 1.
  const isInitial = (gain: (typeof gains)[number]) =>
    viewOf(theta, gain).every((value) => value === (gain.name.endsWith('.gain') ? 1 : 0))
  return gains.length > 0 && gains.every(isInitial)
}

/**
 * A digest that identifies a warm start wherever its file is; undefined if the run has none.
 *
 * @param listener told about anything that has to be fetched first
 * @throws UserError if there is nothing to start from, or its model or tokenizer differs from the run's
 */
export async function warmStartDigest(
  run: RunConfig,
  dataset: Pick<Dataset, 'tokens' | 'tokenizer'>,
  listener?: HubListener,
): Promise<Hash | undefined> {
  const start = await startOf(run, dataset, listener)
  return start === null ? undefined : digestVector(start.theta, sha256)
}

/** The parameters of version 0, and where they are from. */
interface FirstVersion {
  readonly place: string
  readonly theta: Float32Array
  readonly stored?: StoredModel
}

/** Null if the parameters come from the seed alone. */
async function startOf(
  { warmStart, model, adapter, seed }: RunConfig,
  { tokens, tokenizer }: Pick<Dataset, 'tokens' | 'tokenizer'>,
  listener: HubListener = silentListener,
): Promise<FirstVersion | null> {
  if (warmStart === undefined && adapter !== undefined) throw noBase()
  if (warmStart === undefined) return null
  const place = await ensureLocalModel(warmStart, listener)
  const wanted: WarmStartRequest = { from: place, model, data: tokens, tokenizer }
  if (adapter === undefined && !(await isConverted(place)))
    return { place, theta: await fromCheckpoint(wanted) }
  const stored = await openStoredModel(place, listener)
  if (stored.tokenizer !== null && tokenizer !== null && !sameTokens(stored.tokenizer, tokenizer))
    throw otherTokenizer(wanted, stored.tokenizer.name)
  checkSizes(wanted, stored.model, { vocabulary: stored.vocabulary })
  if (adapter === undefined) return { place, stored, theta: await wholeTheta(stored, layoutOf(wanted)) }
  if (stored.adapters !== undefined) checkAdapters(wanted, adapter, stored.adapters.adapter)
  return {
    place,
    stored,
    theta: stored.adapters?.theta ?? architectureOf(model, tokens, adapter).initial(seed),
  }
}

const noBase = (): UserError =>
  new UserError(
    'config',
    'run.adapter trains adapters for a trained model, but none is given',
    'name one with --from, as in --from hf://HuggingFaceTB/SmolLM2-135M-Instruct; to train from scratch, use skein up solo',
  )

async function fromCheckpoint(wanted: WarmStartRequest): Promise<Float32Array> {
  const layout = layoutOf(wanted)
  let its = layout
  const { theta } = await loadCheckpoint(await checkpointAt(wanted.from), (metadata) => {
    const { tokenizer } = wanted
    // Files from other programs have no metadata, so the names and shapes of the tensors have to be enough.
    if (metadata !== null && tokenizer !== null && metadata.tokenizer !== tokenizer.name)
      throw otherTokenizer(wanted, metadata.tokenizer)
    const known = checkpointedModel(metadata)
    if (known !== null) checkSizes(wanted, known.model, known.data)
    if (known?.model.kind === 'gpt') its = layoutOf(known)
    return its
  })
  return withFewerRows(theta, its, layout)
}
