// Liquid AI's LFM2 and LFM2.5. Some layers are those of a Qwen3; the others have a gated short convolution instead of attention.
import * as z from 'zod'
import { MAX_LIST } from '../../../protocol/swarmfile/model-schema.js'
import { count, positive } from '../../../protocol/swarmfile/values.js'
import { type Family, hasOneType, type LlamaConfig, perLayer } from './family.js'
import { finishBlock } from './llama.js'
import { qwen3 } from './qwen3.js'
import { linear, norm, type Table, taps } from './table.js'

const options = z.object({
  layer_types: z
    .array(z.enum(['conv', 'full_attention']))
    .min(1)
    .default(['conv', 'conv', 'full_attention']),
  conv_L_cache: count.min(2).max(64).default(3),
})
type Options = z.infer<typeof options>

const sizes = z.object({
  num_hidden_layers: count.max(MAX_LIST),
  full_attn_idxs: z.array(z.number()).nullish(),
  block_ff_dim: count,
  block_auto_adjust_ff_dim: z.boolean().default(true),
  block_ffn_dim_multiplier: positive.nullable().default(1),
  block_multiple_of: count.default(256),
})

function hiddenOf(given: z.infer<typeof sizes>): number {
  const { block_ff_dim: nominal, block_ffn_dim_multiplier: factor, block_multiple_of: unit } = given
  if (!given.block_auto_adjust_ff_dim) return nominal
  const reduced = Math.floor((2 * nominal) / 3)
  return factor === null ? reduced : unit * Math.ceil(Math.floor(factor * reduced) / unit)
}

const attends = ({ options, layers }: LlamaConfig<Options>, layer: number): boolean =>
  perLayer(options.layer_types, layers)[layer] === 'full_attention'

export const lfm2: Family<Options> = {
  architecture: 'Lfm2ForCausalLM',
  defaults: { num_key_value_heads: 8, norm_eps: 1e-5, rope_theta: 1e6, tie_word_embeddings: true },
  fixed: { conv_bias: false, rope_scaling: null },
  options,

  fromJson(json) {
    const given = sizes.parse({ block_ff_dim: json.intermediate_size, ...json })
    const typeOf = (layer: number) =>
      given.full_attn_idxs?.includes(layer) === false ? 'conv' : 'full_attention'
    return {
      layer_types:
        json.layer_types ?? Array.from({ length: given.num_hidden_layers }, (_, layer) => typeOf(layer)),
      intermediate_size: hiddenOf(given),
      rms_norm_eps: json.norm_eps,
      tie_word_embeddings: json.tie_embedding ?? json.tie_word_embeddings,
    }
  },
  toJson: ({ options, layers, epsilon }) => ({
    ...options,
    layer_types: perLayer(options.layer_types, layers),
    norm_eps: epsilon,
    block_auto_adjust_ff_dim: false,
  }),

  tensors(config, layer) {
    const { width, hidden, heads, headSize, options } = config
    const { qProj, kProj, vProj } = qwen3.tensors(config, layer)
    const attention: Table = {
      ...{ qProj, kProj, vProj },
      qNorm: norm('attention.query', 'self_attn.q_layernorm', 'attn_q_norm', headSize),
      kNorm: norm('attention.key', 'self_attn.k_layernorm', 'attn_k_norm', headSize),
      oProj: linear('attention.out', 'self_attn.out_proj', 'attn_output', width, heads * headSize),
    }
    const convolution: Table = {
      inProj: {
        ...linear('conv.in', 'conv.in_proj', 'shortconv.in_proj', 3 * width, width),
        outputs: [width, width, width],
      },
      conv: taps('conv', 'conv.conv', 'shortconv.conv', width, 1, options.conv_L_cache),
      oProj: linear('conv.out', 'conv.out_proj', 'shortconv.out_proj', width, width),
    }
    return {
      inputNorm: norm('operator.norm', 'operator_norm', 'attn_norm', width),
      ...(attends(config, layer) ? attention : convolution),
      mlpNorm: norm('mlp.norm', 'ffn_norm', 'ffn_norm', width),
      gateProj: linear('mlp.in', 'feed_forward.w1', 'ffn_gate', hidden, width),
      upProj: linear('mlp.in', 'feed_forward.w3', 'ffn_up', hidden, width),
      downProj: linear('mlp.out', 'feed_forward.w2', 'ffn_down', width, hidden),
    }
  },
  finalNorm: ({ shape }) => norm('norm', 'embedding_norm', 'token_embd_norm', ...shape),

  block(nn, x, config, layer) {
    if (attends(config, layer)) return qwen3.block(nn, x, config, layer)
    const [inputGate, outputGate, u] = nn.linear(nn.norm(x, 'inputNorm'), 'inProj')
    return finishBlock(nn, x, nn.mul(outputGate, nn.convolution(nn.mul(inputGate, u), 'conv')))
  },
  cache: (config, layer) => (attends(config, layer) ? null : { inputs: [1, config.width] }),

  gguf: ({ options, layers, keyHeads }) => ({
    integers: {
      'attention.head_count_kv': perLayer(options.layer_types, layers).map((type) =>
        type === 'conv' ? 0 : keyHeads,
      ),
      'shortconv.l_cache': options.conv_L_cache,
    },
    unsupported: hasOneType(options.layer_types, layers) && 'layer_types',
  }),
}
