// Converts a decoder for llama.cpp and programs built on it: their names, order of rotary pairs, and terms
// for sizes.

import { UserError } from '../../../base/user-error.js'
import type { AdapterConfig } from '../../../protocol/swarmfile/adapter-schema.js'
import type { LazyTensor } from '../../../protocol/vectors/layout.js'
import { viewOf } from '../../../protocol/vectors/layout.js'
import { loraLayout, targetsOf } from '../adapters/lora.js'
import { NORM_EPSILON } from '../config.js'
import type { Entry } from '../families/table.js'
import { entriesOf } from '../llama-sizes.js'
import { frequenciesOf, type Rope } from '../operations/rope-frequencies.js'
import type { Decoder } from './decoder.js'
import { lazy, slicesOf, transposed, whole } from './tensors.js'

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

const gptNames: Readonly<Record<string, string>> = {
  wte: 'token_embd',
  wpe: 'position_embd',
  ln_f: 'output_norm',
  ln_1: 'attn_norm',
  ln_2: 'ffn_norm',
  'attn.c_attn': 'attn_qkv',
  'attn.c_proj': 'attn_output',
  'mlp.c_fc': 'ffn_up',
  'mlp.c_proj': 'ffn_down',
}

type Conversion = Pick<Entry, 'gguf' | 'ggufRow'>

/** Looks a tensor up by its name in transformers. */
function conversionsOf({ kind, config }: Decoder): (name: string) => Conversion {
  if (kind === 'llama') {
    const entries = new Map(entriesOf(config).map((entry) => [entry.name, entry]))
    return (name) => entries.get(name.replace(/^model\./, ''))!
  }
  return (name) => {
    const [, block, layer, role] = /^(?:transformer\.)?(?:h\.(\d+)\.)?(.+)\.(\w+)$/.exec(name)!
    return { gguf: `${block ? `blk.${block}.` : ''}${gptNames[layer]}.${role}` }
  }
}

/** @throws UserError for an architecture that llama.cpp does not support */
export function ggufModel(tensors: readonly LazyTensor[], decoder: Decoder): GgufModel {
  const conversionOf = conversionsOf(decoder)
  const rename = (tensor: LazyTensor) => ({ ...tensor, name: conversionOf(tensor.name).gguf })
  const convert = (tensor: LazyTensor) => converted(tensor, conversionOf(tensor.name))
  const { kind, config } = decoder
  return kind === 'gpt' ? ofGpt(tensors.map(rename), config) : ofLlama(tensors.map(convert), config)
}

function converted(tensor: LazyTensor, { gguf: name, ggufRow }: Conversion): GgufTensor {
  if (ggufRow === undefined) return unchanged({ ...tensor, name })
  const [, columns = 1] = tensor.shape
  async function* slices() {
    const values = await whole(tensor)
    yield values.map((_, at) => values[ggufRow!(Math.floor(at / columns)) * columns + (at % columns)])
  }
  return { name, shape: tensor.shape, slices }
}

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
  const conversionOf = conversionsOf(decoder)
  const { tensors: placed } = loraLayout(decoder, adapter)
  const factors = new Map(placed.map((one) => [one.name, lazy({ ...one, data: viewOf(theta, one) })]))
  const tensors = targetsOf(decoder, adapter).flatMap(({ weight, a, b }) => {
    const { gguf, ggufRow } = conversionOf(weight.name)
    return [
      converted(factors.get(a)!, { gguf: `${gguf}.lora_a` }),
      converted(factors.get(b)!, { gguf: `${gguf}.lora_b`, ggufRow }),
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

function ofLlama(tensors: readonly GgufTensor[], config: ConfigOf<'llama'>): GgufModel {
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
    tensors: [...tensors, ...slowedDown(config)],
  }
}

/** The factor by which each rotation is slowed down; empty if none is. */
function slowedDown(rope: Rope): GgufTensor[] {
  if (rope.scaling === null) return []
  const unscaled = frequenciesOf({ ...rope, scaling: null })
  const data = Float32Array.from(frequenciesOf(rope), (frequency, i) => unscaled[i] / frequency)
  return [{ name: 'rope_freqs.weight', shape: [data.length], slices: () => [data] }]
}
