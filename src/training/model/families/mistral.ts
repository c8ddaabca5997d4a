// Mistral: a Llama whose layers may all attend only to a window.
import * as z from 'zod'
import { count } from '../../../protocol/swarmfile/values.js'
import type { Family } from './family.js'
import { finishBlock, llama, qkv } from './llama.js'

const options = z.object({ sliding_window: count.optional() })

export const mistral: Family<z.infer<typeof options>> = {
  architecture: 'MistralForCausalLM',
  defaults: { num_key_value_heads: 8, sliding_window: 4096 },
  // With this key, transformers loads a Ministral.
  fixed: { layer_types: undefined },
  options,
  toJson: ({ options }) => ({ sliding_window: options.sliding_window ?? null }),
  tensors: llama.tensors,

  block(nn, x, { options }) {
    const [q, k, v] = qkv(nn, x)
    return finishBlock(nn, x, nn.attention(nn.rope(q), nn.rope(k), v, { window: options.sliding_window }))
  },

  // llama.cpp ignores the window, so it is exact only for texts that fit into it.
  gguf: ({ options, positions }) => ({
    architecture: 'llama',
    integers: { context_length: Math.min(positions, options.sliding_window ?? positions) },
  }),
}
