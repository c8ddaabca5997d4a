// Converts a decoder for llama.cpp and programs built on it: their names, order of rotary pairs, and terms
// for sizes.
import { UserError } from '../../../base/user-error.js'
import type { AdapterConfig } from '../../../protocol/swarmfile/adapter-schema.js'
import type { LazyTensor } from '../../../protocol/vectors/layout.js'
import { viewOf } from '../../../protocol/vectors/layout.js'
import { loraLayout, targetsOf } from '../adapters/lora.js'
import { NORM_EPSILON } from '../config.js'
import { scaledFrequency } from '../operations/rope-frequencies.js'
import type { Decoder } from './decoder.js'
import { lazy, namesOf, slicesOf, transposed, whole } from './tensors.js'

export interface GgufModel {
  readonly architecture: string
  /** Keyed without the architecture's prefix. */
  readonly integers: Readonly<Record<string, number>>
  readonly floats: Readonly<Record<string, number>>
  readonly tensors: readonly GgufTensor[]
}

export interface GgufTensor extends Omit<LazyTensor, 'read'> {
  /** Its values in order. All slices but the last are multiples of any block's size. */
  slices(): AsyncIterable<Float32Array> | Iterable<Float32Array>
}

const names: readonly (readonly [theirs: RegExp, name: string])[] = [
  [/^transformer\.wte\.|^model\.embed_tokens\./, 'token_embd.'],
  [/^transformer\.wpe\./, 'position_embd.'],
  [/^transformer\.ln_f\.|^model\.norm\./, 'output_norm.'],
  [/^lm_head\./, 'output.'],
  [/^(?:transformer\.h|model\.layers)\.(\d+)\./, 'blk.$1.'],
  [/ln_1\.|input_layernorm\./, 'attn_norm.'],
  [/ln_2\.|post_attention_layernorm\./, 'ffn_norm.'],
  [/attn\.c_attn\./, 'attn_qkv.'],
  [/(?<!self_)attn\.c_proj\.|self_attn\.o_proj\./, 'attn_output.'],
  [/self_attn\.([qkv])_proj\./, 'attn_$1.'],
  [/self_attn\.([qk])_norm\./, 'attn_$1_norm.'],
  [/mlp\.c_fc\.|mlp\.up_proj\./, 'ffn_up.'],
  [/mlp\.c_proj\.|mlp\.down_proj\./, 'ffn_down.'],
  [/mlp\.gate_proj\./, 'ffn_gate.'],
]

/** @throws UserError for an architecture that llama.cpp does not support */
export function ggufModel(tensors: readonly LazyTensor[], decoder: Decoder): GgufModel {
  const named = tensors.map(renamed)
  return decoder.kind === 'gpt' ? ofGpt(named, decoder.config) : ofLlama(named, decoder.config)
}

const renamed = (tensor: LazyTensor): LazyTensor => ({
  ...tensor,
  name: names.reduce((name, [theirs, own]) => name.replace(theirs, own), tensor.name),
})

const unchanged = (tensor: LazyTensor): GgufTensor => ({
  ...tensor,
  async *slices() {
    for (const slice of slicesOf(tensor)) yield await tensor.read(...slice)
  },
})

/** Adapters are named after their layers, and the rows of B are in the order of theirs. @throws like `ggufModel` */
export function ggufAdapters(
  theta: Float32Array,
  decoder: Decoder,
  adapter: AdapterConfig,
): Pick<GgufModel, 'architecture' | 'tensors'> {
  const { prefix } = namesOf(decoder)
  const placed = new Map(loraLayout(decoder, adapter).tensors.map((tensor) => [tensor.name, tensor]))
  const tensorOf = (own: string, name: string) => {
    const tensor = placed.get(own)!
    return renamed(lazy({ name, shape: tensor.shape, data: viewOf(theta, tensor) }))
  }
  const tensors = targetsOf(decoder, adapter).flatMap(({ weight: { name }, a, b }) => {
    const up = tensorOf(b, `${prefix}${name}.lora_b`)
    return [
      unchanged(tensorOf(a, `${prefix}${name}.lora_a`)),
      decoder.kind === 'llama' ? paired(up, decoder.config) : unchanged(up),
    ]
  })
  return { architecture: ggufModel([], decoder).architecture, tensors }
}

type ConfigOf<Kind extends Decoder['kind']> = Extract<Decoder, { readonly kind: Kind }>['config']

function ofGpt(named: readonly LazyTensor[], config: ConfigOf<'gpt'>): GgufModel {
  const { family, context, width, layers, heads } = config
  if (family !== 'gpt2')
    throw new UserError(
      'usage',
      'llama.cpp has no architecture for a GPT-Neo',
      'export it for transformers, without --gguf, or train a model with another preset',
    )
  return {
    architecture: 'gpt2',
    integers: {
      context_length: context,
      embedding_length: width,
      block_count: layers,
      feed_forward_length: 4 * width,
      'attention.head_count': heads,
    },
    floats: { 'attention.layer_norm_epsilon': NORM_EPSILON },
    // In transformers, the matrices of its layers are [in, out].
    tensors: named.map((tensor) =>
      /^blk\..*\.weight$/.test(tensor.name) ? transposedTensor(tensor) : unchanged(tensor),
    ),
  }
}

function transposedTensor(tensor: LazyTensor): GgufTensor {
  if (tensor.shape.length !== 2) return unchanged(tensor)
  const [rows, columns] = tensor.shape
  async function* slices() {
    yield transposed(await whole(tensor), columns)
  }
  return { name: tensor.name, shape: [columns, rows], slices }
}

function ofLlama(named: readonly LazyTensor[], config: ConfigOf<'llama'>): GgufModel {
  const { variant, heads, keyHeads, headSize } = config
  return {
    architecture: variant,
    integers: {
      context_length: config.positions,
      embedding_length: config.width,
      block_count: config.layers,
      feed_forward_length: config.hidden,
      vocab_size: config.vocabulary,
      'attention.head_count': heads,
      'attention.head_count_kv': keyHeads,
      'attention.key_length': headSize,
      'attention.value_length': headSize,
      'rope.dimension_count': headSize,
    },
    floats: { 'attention.layer_norm_rms_epsilon': config.epsilon, 'rope.freq_base': config.theta },
    tensors: [...named.map((tensor) => paired(tensor, config)), ...slowedDown(config)],
  }
}

/**
 * In a Llama, the two values that are rotated together are adjacent in llama.cpp, and half a head apart in
 * transformers.
 */
function paired(tensor: LazyTensor, { variant, headSize }: ConfigOf<'llama'>): GgufTensor {
  if (variant !== 'llama' || !/\.attn_[qk]\./.test(tensor.name)) return unchanged(tensor)
  const [rows, columns = 1] = tensor.shape
  async function* slices() {
    const apart = await whole(tensor)
    const data = new Float32Array(apart.length)
    for (let row = 0; row < rows; row++) {
      const place = row % headSize
      const from = row - place + ((place % 2) * headSize) / 2 + Math.floor(place / 2)
      data.set(apart.subarray(from * columns, (from + 1) * columns), row * columns)
    }
    yield data
  }
  return { ...tensor, slices }
}

/** The factor by which each rotation is slowed down; empty if none is. */
function slowedDown({ scaling, headSize, theta }: ConfigOf<'llama'>): GgufTensor[] {
  if (scaling === null) return []
  const data = Float32Array.from({ length: headSize / 2 }, (_, i) => {
    const frequency = theta ** ((-2 * i) / headSize)
    return frequency / scaledFrequency(frequency, scaling)
  })
  return [{ name: 'rope_freqs.weight', shape: [data.length], slices: () => [data] }]
}
