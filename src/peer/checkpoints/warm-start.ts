// The initial parameters of a run: random ones from its seed, or those of an existing model.

import { existsSync } from 'node:fs'
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { silentListener } from '../../data/corpus-source.js'
import { copyToCache } from '../../data/hub/cache.js'
import type { HubListener } from '../../data/hub/hub.js'
import { isBuiltinTokenizer } from '../../data/open-tokenizer.js'
import { sameTokens } from '../../data/same-tokens.js'
import type { Tokenizer } from '../../data/tokenizer.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import type { FrozenBase } from '../../protocol/swarmfile/base-model.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { genesisDifference, type Start } from '../../protocol/swarmfile/genesis.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { digestVector } from '../../protocol/vectors/digest.js'
import { type Layout, viewOf, withFewerRows } from '../../protocol/vectors/layout.js'
import { layerOf, targetsOf } from '../../training/model/adapters/lora.js'
import type { Architecture } from '../../training/model/architecture.js'
import { sizesOf } from '../../training/model/config.js'
import { portableModel } from '../../training/model/custom/load.js'
import { architectureOf, type DataShape, resolveAny } from '../../training/model/kinds.js'
import type { Dataset } from '../dataset/dataset.js'
import { cachedBase } from '../pretrained/base-file.js'
import { ensureLocalModel, publicAddress } from '../pretrained/hub-model.js'
import { decoderOf, thetaOf } from '../pretrained/pretrained.js'
import { checkpointMetadata, loadCheckpoint } from './checkpoints.js'
import { type BaseListener, baseOf } from './frozen-base.js'
import { baseModelIn, originIn } from './origin.js'
import { checkpointedModel } from './run-checkpoints.js'
import {
  checkpointAt,
  hasAdapters,
  isForeign,
  mergedTensors,
  openStoredModel,
  type StoredModel,
} from './stored-model.js'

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
  const layout = architectureOf(run.model, dataset.tokens, run.adapter).layout
  const nothingToForget = origin?.data?.content === dataset.manifest.content || isUntrained(theta, layout)
  const folder = stored?.baseFolder ?? place
  const common = {
    warmStart: digestVector(theta, sha256),
    base:
      origin === null && folder === place
        ? await baseModelIn(place)
        : { ...(origin === null ? await baseModelIn(folder) : origin.base), isIndirect: true as const },
    ...(nothingToForget && { nothingToForget }),
  }
  if (run.adapter !== undefined) return { ...common, frozen: await frozenOf(stored!, run.adapter, listener) }
  const warmStartFrom = await publicAddress(run.warmStart!, listener)
  return { ...common, ...(warmStartFrom !== null && { warmStartFrom }) }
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
  const gains = tensors.filter(({ name }) => name.endsWith('.gain'))
  return gains.length > 0 && gains.every((gain) => viewOf(theta, gain).every((value) => value === 1))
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

/** The parameters of version 0 and where they are from; null if they come from the seed alone. */
async function startOf(
  { warmStart, model, adapter, seed }: RunConfig,
  { tokens, tokenizer }: Pick<Dataset, 'tokens' | 'tokenizer'>,
  listener: HubListener = silentListener,
): Promise<{ readonly place: string; readonly theta: Float32Array; readonly stored?: StoredModel } | null> {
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

export const noBase = (): UserError =>
  new UserError(
    'config',
    'run.adapter trains adapters for a trained model, but none is given',
    'name one with --from, as in --from hf://HuggingFaceTB/SmolLM2-135M-Instruct; to train from scratch, use skein up solo',
  )

function checkAdapters(
  { from, model, data }: WarmStartRequest,
  own: AdapterConfig,
  its: AdapterConfig,
): void {
  const [here, there] = [own, its].map((adapter) => {
    const layers = targetsOf(decoderOf(model, data.vocabulary), adapter).map(({ weight }) => layerOf(weight))
    return canonicalJson({ rank: adapter.rank, alpha: adapter.alpha, targets: [...new Set(layers)] })
  })
  if (here === there) return
  throw new UserError(
    'config',
    `run.adapter differs from the adapters in ${from}, which the run would continue: ${genesisDifference(here, there)}`,
    'leave those keys out and give the model with --from; or merge the adapters with skein export, and start from the result',
  )
}

/** What a run should start from. */
interface WarmStartRequest {
  readonly from: string
  readonly model: ModelChoice
  readonly data: DataShape
  readonly tokenizer: Tokenizer | null
}

const layoutOf = ({ model, data }: Sized): Layout => architectureOf(model, data).layout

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

/**
 * Describes how a model differs from the one it should start from, in kind, sizes or program; '' if it does
 * not. Shapes are not enough, because they are the same for models that differ only in their number of heads.
 * A GPT for shorter texts can start from one for longer texts, using its first positions.
 */
export function modelDifference(wanted: Sized, its: Sized): string {
  const sizes = [wanted, its].map(({ model, data }): { readonly context?: number } => sizesFor(model, data))
  const isShorter = wanted.model.kind === 'gpt' && (sizes[0].context ?? 0) <= (sizes[1].context ?? 0)
  const [here, there] = [wanted, its].map(({ model }, i) => {
    const context = isShorter ? sizes[0].context : sizes[i].context
    return canonicalJson({ kind: model.kind, ...sizes[i], context, module: portableModel(model).module })
  })
  return genesisDifference(here, there)
}

function sizesFor(model: ModelChoice, data: DataShape): object {
  if (model.kind === 'gpt' || model.kind === 'own') return sizesOf(model, data.vocabulary)
  const { kind, config } = resolveAny(model, data)
  // With rotary positions, a model is the same whatever the length of its texts.
  return kind === 'llama' ? { ...config, context: undefined, positions: undefined } : config
}

type Sized = Pick<WarmStartRequest, 'model' | 'data'>

function checkSizes(
  { from, model, data }: WarmStartRequest,
  itsModel: ModelChoice,
  itsData: DataShape,
): void {
  const difference = modelDifference({ model, data }, { model: itsModel, data: itsData })
  if (difference === '') return
  throw new UserError(
    'config',
    `run.warmStart: ${from} contains a different model from the one that the run trains: ${difference}`,
    useBoth,
  )
}

function otherTokenizer({ from, tokenizer }: WarmStartRequest, its: string): UserError {
  const [own, other] = [tokenizer?.name ?? '', its].map(shortName)
  return new UserError(
    'config',
    `run.warmStart: ${from} was trained with the tokenizer ${other}, but this run uses ${own}`,
    useBoth,
  )
}

/** Shortened, because a tokenizer file is named by the hash of its content. */
const shortName = (tokenizer: string): string =>
  isBuiltinTokenizer(tokenizer) ? tokenizer : `${tokenizer.slice(0, 12)}...`

const useBoth =
  'start with skein up FILE --from FOLDER, which also uses the sizes and tokenizer from there, or set run.model and run.data.tokenizer'
