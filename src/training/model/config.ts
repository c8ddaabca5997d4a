// The sizes of a model: named presets, and how a swarm file's choice becomes one configuration.
import { UserError } from '../../base/user-error.js'
import { type Family, gptPresets } from '../../protocol/swarmfile/gpt-presets.js'
import { llamaPresets } from '../../protocol/swarmfile/llama-presets.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { presetOf } from './preset.js'

/** A pre-norm GPT decoder with tied head. */
export interface ModelConfig {
  readonly family: Family
  /** Number of distinct tokens V. */
  readonly vocabulary: number
  /** Residual width D. */
  readonly width: number
  readonly layers: number
  readonly heads: number
  /** Size of one key or value. The attention is heads x headSize wide, and is projected back to the width. */
  readonly headSize: number
  /** Longest sequence T. */
  readonly context: number
}

/** Positions visible to every second block of GPT-Neo, including the current one. */
export const NEO_WINDOW = 256

/** Keeps the division of a layer normalisation finite for constant rows; GPT-2's value. */
export const NORM_EPSILON = 1e-5

/** The part of a swarm file's choice that concerns it. */
export type SizesChoice = Omit<ModelChoice, 'kind' | 'preset'> & { readonly preset: ModelChoice['preset'] }

/** Whether it is a language model; the others are classifiers, or known only to a user's loop. */
export const isOfLanguage = ({ kind }: Pick<ModelChoice, 'kind'>): boolean =>
  kind === 'gpt' || kind === 'llama' || kind === 'own' || kind === 'transformers'

/** Predictions per row of a batch: every token but the first, or one class. */
export function predictionsOf(choice: ModelChoice): number {
  const { kind, preset, context } = choice
  if (!isOfLanguage(choice)) return 1
  if (kind === 'transformers') return context ?? llamaPresets['smol-135m'].context
  const usual = kind === 'llama' ? presetOf(llamaPresets, preset, kind) : presetOf(gptPresets, preset, kind)
  return context ?? usual.context
}

/**
 * The preset with its overrides. Heads have size width / heads unless the preset or an override says otherwise.
 * @throws UserError for a preset of another kind, or if the heads do not divide the width and no head size
 * is given
 */
export function resolveModel(choice: SizesChoice, vocabulary: number): ModelConfig {
  const config = sizesOf(choice, vocabulary)
  const { heads, headSize, width } = config
  if (Number.isInteger(headSize)) return config
  throw new UserError(
    'config',
    `the model's ${heads} heads do not divide its width of ${width}`,
    'choose a width that is a multiple of the heads, or set run.model.headSize',
  )
}

/** The sizes of a custom model, unchecked because it may interpret them as it likes. */
export function sizesOf(choice: SizesChoice, vocabulary: number): ModelConfig {
  const preset = presetOf(gptPresets, choice.preset, 'gpt')
  const width = choice.width ?? preset.width
  const heads = choice.heads ?? preset.heads
  return {
    family: preset.family ?? 'gpt2',
    vocabulary,
    width,
    layers: choice.layers ?? preset.layers,
    heads,
    headSize: choice.headSize ?? preset.headSize ?? width / heads,
    context: choice.context ?? preset.context,
  }
}
