// Phi-3, Phi-3.5-mini and Phi-4-mini: a Llama with fused matrices, which may rotate a part of each head, and use LongRoPE.
// LongRoPE has other factors for texts beyond the original context. skein implements only those for shorter ones.
import * as z from 'zod'
import { count, positive } from '../../../protocol/swarmfile/values.js'
import type { Family } from './family.js'
import { finishBlock, llama, rotatedOf } from './llama.js'
import { linear } from './table.js'

const factors = z.array(positive).min(1)

const options = z.object({
  partial_rotary_factor: positive.max(1).default(1),
  sliding_window: count.optional(),
  original_max_position_embeddings: count.default(4096),
  /** The model's `max_position_embeddings`, which only exports need, as they do `long_factor`. */
  long_context: count.optional(),
  short_factor: factors.optional(),
  long_factor: factors.optional(),
  attention_factor: positive.default(1),
})
type Options = z.infer<typeof options>

const longRope = z.object({
  max_position_embeddings: count,
  original_max_position_embeddings: count.default(4096),
  rope_scaling: z.object({
    rope_type: z.enum(['longrope', 'su']),
    short_factor: factors,
    long_factor: factors,
    factor: positive.nullish(),
    attention_factor: positive.nullish(),
  }),
})

export const phi3: Family<Options> = {
  architecture: 'Phi3ForCausalLM',
  defaults: { rms_norm_eps: 1e-5 },
  options,

  fromJson(json) {
    if (json.rope_scaling === null) return {}
    const {
      rope_scaling: rope,
      max_position_embeddings: long,
      original_max_position_embeddings: short,
    } = longRope.parse(json)
    const stretch = Math.max(1, rope.factor ?? long / short)
    return {
      ...rope,
      // Rounded, as it becomes part of a run's id.
      attention_factor: Math.fround(
        rope.attention_factor ?? Math.sqrt(1 + Math.log(stretch) / Math.log(short)),
      ),
      long_context: long,
      max_position_embeddings: short,
      rope_scaling: null,
    }
  },
  toJson({ positions, options }) {
    const { short_factor, long_factor = short_factor, attention_factor, long_context, ...others } = options
    return {
      ...others,
      max_position_embeddings: long_context ?? positions,
      ...(short_factor && {
        rope_scaling: { rope_type: 'longrope', short_factor, long_factor, attention_factor },
      }),
    }
  },
  maxContext: ({ options }) => options.short_factor && options.original_max_position_embeddings,

  tensors(config, layer) {
    const { width, hidden, heads, keyHeads, headSize } = config
    const { inputNorm, oProj, mlpNorm, downProj } = llama.tensors(config, layer)
    return {
      inputNorm,
      qkvProj: {
        ...linear('attention.in', 'self_attn.qkv_proj', 'attn_qkv', (heads + 2 * keyHeads) * headSize, width),
        outputs: [heads, keyHeads, keyHeads].map((count) => count * headSize),
      },
      oProj,
      mlpNorm,
      gateUpProj: {
        ...linear('mlp.in', 'mlp.gate_up_proj', 'ffn_up', 2 * hidden, width),
        outputs: [hidden, hidden],
      },
      downProj,
    }
  },

  block(nn, x, config) {
    const { short_factor: factors, attention_factor: amplitude, sliding_window: window } = config.options
    const rope = { headSize: rotatedOf(config), ...(factors && { factors, amplitude }) }
    const [q, k, v] = nn.linear(nn.norm(x, 'inputNorm'), 'qkvProj')
    return finishBlock(nn, x, nn.attention(nn.rope(q, rope), nn.rope(k, rope), v, { window }))
  },

  gguf(config) {
    const { positions, options } = config
    const { short_factor } = options
    return {
      integers: {
        // llama.cpp ignores the window, so it is exact only for texts that fit into it.
        context_length: Math.min(positions, options.sliding_window ?? positions),
        'rope.dimension_count': rotatedOf(config),
        'rope.scaling.original_context_length': options.original_max_position_embeddings,
      },
      ...(short_factor && {
        floats: { 'rope.scaling.attn_factor': options.attention_factor },
        // llama.cpp chooses the factors by the size of its cache, whatever the length of the text.
        vectors: { rope_factors_short: short_factor, rope_factors_long: short_factor },
      }),
    }
  },
}
