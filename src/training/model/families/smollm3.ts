// SmolLM3: a Llama in which every fourth layer has no rotary positions.
import * as z from 'zod'
import { everyNth, type Family, isSamePattern, perLayer } from './family.js'
import { finishBlock, llama, qkv } from './llama.js'

const usualPattern = everyNth<0 | 1>(4, 1, 0)
/** Despite the name, 1 stands for a layer that rotates. */
const options = z.object({
  no_rope_layers: z
    .array(z.literal([0, 1]))
    .min(1)
    .default(usualPattern),
})
const withoutWindows = z.object({ layer_types: z.array(z.literal('full_attention')).nullish() })

export const smollm3: Family<z.infer<typeof options>> = {
  architecture: 'SmolLM3ForCausalLM',
  defaults: { num_key_value_heads: 4, rope_theta: 2e6, no_rope_layer_interval: 4, tie_word_embeddings: true },
  fixed: { ...llama.fixed, use_sliding_window: false, rope_scaling: null },
  options,
  fromJson: (json) => ({
    ...withoutWindows.parse(json),
    no_rope_layers: json.no_rope_layers ?? everyNth(json.no_rope_layer_interval, 1, 0),
  }),
  toJson: ({ options, layers }) => ({ no_rope_layers: perLayer(options.no_rope_layers, layers) }),
  tensors: llama.tensors,

  block(nn, x, config, layer) {
    if (perLayer(config.options.no_rope_layers, config.layers)[layer] === 1)
      return llama.block(nn, x, config, layer)
    const [q, k, v] = qkv(nn, x)
    return finishBlock(nn, x, nn.attention(q, k, v))
  },

  gguf: ({ options, layers }) => ({
    unsupported: !isSamePattern(options.no_rope_layers, usualPattern, layers) && 'no_rope_layers',
  }),
}
