// The initial parameters of a run: random ones from its seed, or those of an existing model.

import { stat } from 'node:fs/promises'
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { silentListener } from '../../data/corpus-source.js'
import type { HubListener } from '../../data/hub/hub.js'
import { isBuiltinTokenizer } from '../../data/open-tokenizer.js'
import { sameTokens } from '../../data/same-tokens.js'
import type { Tokenizer } from '../../data/tokenizer.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { type Genesis, genesisDifference } from '../../protocol/swarmfile/genesis.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { digestVector } from '../../protocol/vectors/digest.js'
import { type Layout, viewOf, withFewerRows } from '../../protocol/vectors/layout.js'
import type { Architecture } from '../../training/model/architecture.js'
import { sizesOf } from '../../training/model/config.js'
import { portableModel } from '../../training/model/custom/load.js'
import { architectureOf, type DataShape, resolveAny } from '../../training/model/kinds.js'
import type { Dataset } from '../dataset/dataset.js'
import { ensureLocalModel, publicAddress } from '../pretrained/hub-model.js'
import { isPretrained, readPretrained } from '../pretrained/pretrained.js'
import { runPaths } from '../store/run-paths.js'
import { checkpointMetadata, loadCheckpoint } from './checkpoints.js'
import { chooseCheckpoint } from './chosen-checkpoint.js'
import { baseModelIn, originIn } from './origin.js'
import { checkpointedModel } from './run-checkpoints.js'

/**
 * @param from a run folder, a checkpoint, or a folder in the format of transformers (`run.warmStart`)
 * @throws UserError if there is nothing to start from
 */
export async function initialParameters(
  from: string | undefined,
  { layout }: Architecture,
  trainer: Pick<Trainer, 'initial'>,
): Promise<Float32Array> {
  if (from === undefined) return trainer.initial()
  const place = await ensureLocalModel(from)
  if (isPretrained(place)) {
    const { model, vocabulary, theta } = await readPretrained(place)
    return withFewerRows(theta, architectureOf(model, { vocabulary }).layout, layout)
  }
  let its = layout
  const { theta } = await loadCheckpoint(await checkpointAt(place), (metadata) => {
    const known = checkpointedModel(metadata)
    // Other kinds may need a program that may not be loaded here.
    if (known?.model.kind === 'gpt') its = architectureOf(known.model, known.data).layout
    return its
  })
  return withFewerRows(theta, its, layout)
}

/** What a run's genesis says about its warm start; empty if it has none. @throws like `warmStartDigest` */
export async function warmStartOf(
  run: RunConfig,
  dataset: Pick<Dataset, 'tokens' | 'tokenizer' | 'manifest'>,
  listener?: HubListener,
): Promise<Pick<Genesis, 'warmStart' | 'warmStartFrom' | 'base' | 'nothingToForget'>> {
  if (run.warmStart === undefined) return {}
  const theta = await startingParameters(run.warmStart, run.model, dataset, listener)
  const warmStartFrom = await publicAddress(run.warmStart, listener)
  const place = await ensureLocalModel(run.warmStart, listener)
  const origin = isPretrained(place) ? null : originIn(await checkpointMetadata(await checkpointAt(place)))
  const nothingToForget =
    origin?.data?.content === dataset.manifest.content ||
    isUntrained(theta, layoutOf({ model: run.model, data: dataset.tokens }))
  return {
    warmStart: digestVector(theta, sha256),
    base: origin === null ? await baseModelIn(place) : { ...origin.base, isIndirect: true },
    ...(warmStartFrom !== null && { warmStartFrom }),
    ...(nothingToForget && { nothingToForget }),
  }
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
  { warmStart, model }: RunConfig,
  dataset: Pick<Dataset, 'tokens' | 'tokenizer'>,
  listener?: HubListener,
): Promise<Hash | undefined> {
  if (warmStart === undefined) return undefined
  return digestVector(await startingParameters(warmStart, model, dataset, listener), sha256)
}

async function startingParameters(
  warmStart: string,
  model: ModelChoice,
  { tokens, tokenizer }: Pick<Dataset, 'tokens' | 'tokenizer'>,
  listener: HubListener = silentListener,
): Promise<Float32Array> {
  const from = await ensureLocalModel(warmStart, listener)
  const wanted: WarmStartRequest = { from, model, data: tokens, tokenizer }
  return isPretrained(from) ? fromPretrained(wanted) : fromCheckpoint(wanted)
}

/** What a run should start from. */
interface WarmStartRequest {
  readonly from: string
  readonly model: ModelChoice
  readonly data: DataShape
  readonly tokenizer: Tokenizer | null
}

async function fromPretrained(wanted: WarmStartRequest): Promise<Float32Array> {
  const { model, vocabulary, theta, tokenizer } = await readPretrained(wanted.from)
  const isOther = tokenizer !== null && wanted.tokenizer !== null && !sameTokens(tokenizer, wanted.tokenizer)
  if (isOther) throw otherTokenizer(wanted, tokenizer.name)
  const data = { vocabulary }
  checkSizes(wanted, model, data)
  return withFewerRows(theta, architectureOf(model, data).layout, layoutOf(wanted))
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

async function checkpointAt(from: string): Promise<string> {
  const found = await stat(from).catch(() => null)
  const path = found?.isDirectory() ? (await chooseCheckpoint(runPaths(from).checkpoints))?.path : from
  if (found !== null && path !== undefined) return path
  throw new UserError(
    'config',
    `run.warmStart: there is no checkpoint at ${from}`,
    'give a run folder with checkpoints, a safetensors file, or a folder written by `skein export` or transformers',
  )
}
