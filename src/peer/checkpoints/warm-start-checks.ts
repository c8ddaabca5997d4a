// Refuses to start a run from a model with other sizes, another tokenizer or other adapters.
import { UserError } from '../../base/user-error.js'
import { isBuiltinTokenizer } from '../../data/open-tokenizer.js'
import type { Tokenizer } from '../../data/tokenizer.js'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { genesisDifference } from '../../protocol/swarmfile/genesis.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import type { Layout } from '../../protocol/vectors/layout.js'
import { layerOf, targetsOf } from '../../training/model/adapters/lora.js'
import { sizesOf } from '../../training/model/config.js'
import { portableModel } from '../../training/model/custom/load.js'
import { architectureOf, type DataShape, resolveAny } from '../../training/model/kinds.js'
import { decoderOf } from '../pretrained/pretrained.js'

/** What a run should start from. */
export interface WarmStartRequest {
  readonly from: string
  readonly model: ModelChoice
  readonly data: DataShape
  readonly tokenizer: Tokenizer | null
}

export const layoutOf = ({ model, data }: Sized): Layout => architectureOf(model, data).layout

export function checkAdapters(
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

export function checkSizes(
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

export function otherTokenizer({ from, tokenizer }: WarmStartRequest, its: string): UserError {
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
