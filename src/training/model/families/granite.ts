// IBM's dense Granite 3 and 4: a Llama with constant factors on its embeddings, scores, branches and logits.
import * as z from 'zod'
import { positive } from '../../../protocol/swarmfile/values.js'
import { type Family, perLayer } from './family.js'
import { llama, qkv } from './llama.js'
import { linear } from './table.js'

const options = z.object({
  embedding_multiplier: positive.default(1),
  attention_multiplier: positive.default(1),
  residual_multiplier: positive.default(1),
  logits_scaling: positive.default(1),
})

export const granite: Family<z.infer<typeof options>> = {
  architecture: 'GraniteForCausalLM',
  fixed: llama.fixed,
  options,
  tensors(config, layer) {
    const table = llama.tensors(config, layer)
    return { ...table, downProj: { ...table.downProj, hasLargeInputs: true } }
  },
  scales: ({ options }) => ({ embedding: options.embedding_multiplier, logits: 1 / options.logits_scaling }),

  block(nn, x, { options }) {
    const [q, k, v] = qkv(nn, x)
    const attended = nn.attention(nn.rope(q), nn.rope(k), v, { scale: options.attention_multiplier })
    const h = nn.add(x, nn.mul(nn.linear(attended, 'oProj')[0], options.residual_multiplier))
    return nn.add(h, nn.mul(nn.mlp(nn.norm(h, 'mlpNorm')), options.residual_multiplier))
  },

  gguf: ({ options }) => ({
    architecture: 'granite',
    floats: {
      embedding_scale: options.embedding_multiplier,
      'attention.scale': options.attention_multiplier,
      residual_scale: options.residual_multiplier,
      logit_scale: options.logits_scaling,
    },
  }),
}

const withoutMamba = z.object({ layer_types: z.array(z.enum(['attention', 'full_attention'])) })

/** Granite 4 is saved as a hybrid mixture of experts, even if it has neither experts nor Mamba layers. */
export const granite4: typeof granite = {
  ...granite,
  architecture: 'GraniteMoeHybridForCausalLM',
  defaults: { num_local_experts: 8, position_embedding_type: null, shared_intermediate_size: 1024 },
  fixed: { num_local_experts: 0, position_embedding_type: 'rope', attention_bias: false },
  fromJson: (json) => ({
    ...withoutMamba.parse({ layer_types: json.layer_types ?? ['mamba'] }),
    intermediate_size: json.shared_intermediate_size,
  }),
  toJson: ({ options, layers, hidden }) => ({
    ...options,
    layer_types: perLayer(['attention'], layers),
    shared_intermediate_size: hidden,
    num_experts_per_tok: 0,
    // Unused, but it has to divide the width.
    mamba_n_heads: 1,
  }),

  tensors(config, layer) {
    const { width, hidden } = config
    const { gateProj, upProj, downProj, ...others } = granite.tensors(config, layer)
    return {
      ...others,
      inputLinear: {
        ...linear('mlp.in', 'shared_mlp.input_linear', '', 2 * hidden, width),
        outputs: [hidden, hidden],
        gguf: [...gateProj.gguf, ...upProj.gguf],
      },
      outputLinear: { ...downProj, name: 'shared_mlp.output_linear.weight' },
    }
  },
}
