// Checks that the model from which a run starts has the run's sizes, tokenizer and adapter settings.
import { UserError } from '../../base/user-error.js'
import { isBuiltinTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { genesisDifference } from '../../protocol/swarmfile/difference.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import type { Layout } from '../../protocol/vectors/layout.js'
import { layerOf, targetsOf } from '../../training/model/adapters/lora.js'
import { sizesOf } from '../../training/model/config.js'
import { portableModel } from '../../training/model/custom/load.js'
import { architectureOf, type DataShape, resolveAny } from '../../training/model/kinds.js'
import { decoderOf } from '../pretrained/pretrained.js'

/** The location of an initial model, and the run's model, data shape and tokenizer, which it must match. */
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
  stored: AdapterConfig,
): void {
  const [here, there] = [own, stored].map((adapter) => {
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
 * Describes how a run's model differs from its initial model in kind, sizes or custom module, or returns '' if they
 * match. Comparing tensor shapes is not enough, because they do not show the number of attention heads. A GPT may have
 * a shorter context than its initial model, and then uses the first position embeddings.
 */
export function modelDifference(wanted: Sized, stored: Sized): string {
  const sizes = [wanted, stored].map(({ model, data }): { readonly context?: number } =>
    sizesFor(model, data),
  )
  const isShorter = wanted.model.kind === 'gpt' && (sizes[0].context ?? 0) <= (sizes[1].context ?? 0)
  const [here, there] = [wanted, stored].map(({ model }, i) => {
    const context = isShorter ? sizes[0].context : sizes[i].context
    return canonicalJson({ kind: model.kind, ...sizes[i], context, module: portableModel(model).module })
  })
  return genesisDifference(here, there)
}

function sizesFor(model: ModelChoice, data: DataShape): object {
  if (model.kind === 'gpt' || model.kind === 'own') return sizesOf(model, data.vocabulary)
  const { kind, config } = resolveAny(model, data)
  // With rotary position embeddings, the parameters do not depend on the context length.
  return kind === 'llama' ? { ...config, context: undefined, positions: undefined } : config
}

type Sized = Pick<WarmStartRequest, 'model' | 'data'>

export function checkSizes({ from, ...wanted }: WarmStartRequest, stored: Sized): void {
  const difference = modelDifference(wanted, stored)
  if (difference === '') return
  throw new UserError(
    'config',
    `run.warmStart: ${from} contains a different model from the one that the run trains: ${difference}`,
    mismatchRemedy,
  )
}

export function tokenizerMismatchError({ from, tokenizer }: WarmStartRequest, stored: string): UserError {
  const [own, other] = [tokenizer?.name ?? '', stored].map(shortName)
  return new UserError(
    'config',
    `run.warmStart: ${from} was trained with the tokenizer ${other}, but this run uses ${own}`,
    mismatchRemedy,
  )
}

/** Abbreviates the name of a custom tokenizer, which is the hash of its file. */
const shortName = (tokenizer: string): string =>
  isBuiltinTokenizer(tokenizer) ? tokenizer : `${tokenizer.slice(0, 12)}...`

const mismatchRemedy =
  'start with skein up FILE --from FOLDER, which also uses the sizes and tokenizer from there, or set run.model and run.data.tokenizer'
