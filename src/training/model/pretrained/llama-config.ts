// Converts the sizes of any family from and to a config.json of Hugging Face's transformers.

import * as z from 'zod'
import type { ModelChoice } from '../../../protocol/swarmfile/model-schema.js'
import { families, familyOf } from '../families/families.js'
import type { Json, LlamaConfig } from '../families/family.js'
import type { RopeScaling } from '../operations/rope-frequencies.js'
import { type PretrainedSizes, size } from './sizes.js'

/** Rotary positions in the format of versions before 5, which later versions and other programs also read. */
export const llamaJson = (model: LlamaConfig): Json => ({
  ...familyOf(model).fixed,
  architectures: [familyOf(model).architecture],
  model_type: model.variant,
  max_position_embeddings: model.positions,
  hidden_size: model.width,
  intermediate_size: model.hidden,
  num_hidden_layers: model.layers,
  num_attention_heads: model.heads,
  num_key_value_heads: model.keyHeads,
  head_dim: model.headSize,
  hidden_act: 'silu',
  rms_norm_eps: model.epsilon,
  rope_theta: model.theta,
  rope_scaling: model.scaling && scalingJson(model.scaling),
  tie_word_embeddings: !model.ownHead,
  attention_dropout: 0,
  ...(familyOf(model).toJson?.(model) ?? model.options),
})

const scalingJson = ({ factor, lowFrequency, highFrequency, earlierContext }: RopeScaling) => ({
  rope_type: 'llama3',
  factor,
  low_freq_factor: lowFrequency,
  high_freq_factor: highFrequency,
  original_max_position_embeddings: earlierContext,
})

const stretched = z.object({
  rope_type: z.literal('llama3', { error: 'expected positions as they are or stretched as by llama3' }),
  factor: z.number().positive(),
  low_freq_factor: z.number().positive(),
  high_freq_factor: z.number().positive(),
  original_max_position_embeddings: size,
})

/** Version 5 of transformers has all settings of the rotation in one object. In the oldest files, its type is `type`. */
function withFlatRope(json: Json): Json {
  const given = (json.rope_scaling ?? json.rope_parameters ?? {}) as Json
  const rope_type = given.rope_type ?? given.type ?? 'default'
  return {
    ...json,
    rope_theta: given.rope_theta ?? json.rope_theta,
    partial_rotary_factor: given.partial_rotary_factor ?? json.partial_rotary_factor,
    rope_scaling: rope_type === 'default' ? null : { ...given, rope_type },
  }
}

/** Other values would mean a different model. A missing key has the default value of transformers. */
const common = z.object({
  vocab_size: size,
  max_position_embeddings: size,
  hidden_size: size,
  intermediate_size: size,
  num_hidden_layers: size,
  num_attention_heads: size,
  num_key_value_heads: size.nullish(),
  head_dim: size.nullish(),
  hidden_act: z.literal('silu').default('silu'),
  rms_norm_eps: z.number().positive().default(1e-6),
  rope_theta: z.number().positive().nullish(),
  rope_scaling: stretched.nullable(),
  partial_rotary_factor: z.literal(1).nullish(),
  tie_word_embeddings: z.boolean().default(false),
})

/**
 * Sequence length in training, unless `run.model.context` says otherwise. These models accept long texts,
 * and training on the longest possible ones would exceed the memory of most machines.
 */
const USUAL_CONTEXT = 512

/** @throws ZodError for a value that is not implemented */
export function llamaSizes(variant: LlamaConfig['variant'], given: Json): PretrainedSizes {
  const family = families[variant]
  const flat = withFlatRope({ ...family.defaults, ...given })
  for (const [key, value] of Object.entries(family.fixed ?? {}))
    z.object({ [key]: z.literal(value ? [value] : [value, null]).optional() }).parse(flat)
  const json = { ...flat, ...family.fromJson?.(flat) }
  const options = family.options?.parse(
    entriesIf(json, (_, value) => value != null),
  ) as ModelChoice['options']
  const theirs = common.parse(entriesIf(json, (key) => options?.[key] === undefined))
  const { hidden_size: width, num_attention_heads: heads, max_position_embeddings: positions } = theirs
  const scaling = theirs.rope_scaling && {
    factor: theirs.rope_scaling.factor,
    lowFrequency: theirs.rope_scaling.low_freq_factor,
    highFrequency: theirs.rope_scaling.high_freq_factor,
    earlierContext: theirs.rope_scaling.original_max_position_embeddings,
  }
  return {
    vocabulary: theirs.vocab_size,
    choice: {
      ...{ kind: 'llama', preset: 'smol-135m', variant, width, heads },
      layers: theirs.num_hidden_layers,
      keyHeads: theirs.num_key_value_heads ?? heads,
      headSize: theirs.head_dim ?? width / heads,
      hidden: theirs.intermediate_size,
      context: Math.min(positions, USUAL_CONTEXT),
      rope: { theta: theirs.rope_theta ?? 10_000, positions, ...(scaling && { scaling }) },
      normEpsilon: theirs.rms_norm_eps,
      ownHead: !theirs.tie_word_embeddings,
      ...(options && { options }),
    },
  }
}

const entriesIf = (json: Json, keeps: (key: string, value: unknown) => boolean): Json =>
  Object.fromEntries(Object.entries(json).filter((entry) => keeps(...entry)))

/** The text model of a multimodal checkpoint. */
export const textConfigOf = ({ text_config, tie_word_embeddings }: Json): Json => ({
  ...(text_config as Json),
  ...(tie_word_embeddings != null && { tie_word_embeddings }),
  is_multimodal: true,
})
