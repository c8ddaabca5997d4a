// Gemma 3. It normalizes both ends of each branch, and most of its layers attend only to a window.
import * as z from 'zod'
import { count, positive } from '../../../protocol/swarmfile/values.js'
import { everyNth, type Family, hasOneType, isSamePattern, perLayer } from './family.js'
import { qkv } from './llama.js'
import { qwen3 } from './qwen3.js'
import { norm, withZeroCenteredNorms, zeroCentered } from './table.js'

const layerTypes = ['sliding_attention', 'full_attention'] as const
const usualPattern = everyNth(6, ...layerTypes)
const LAYERS_OF_27B = 62

const options = z.object({
  layer_types: z.array(z.enum(layerTypes)).min(1).default(usualPattern),
  sliding_window: count.default(4096),
  query_pre_attn_scalar: count.default(256),
  rope_local_base_freq: positive.default(10_000),
  /** Divides the frequencies of the layers with full attention. */
  rope_factor: positive.default(1),
  is_multimodal: z.boolean().default(false),
})

const rope = (...types: string[]) =>
  z
    .object({ rope_type: z.enum(types), rope_theta: positive, factor: positive })
    .partial()
    .nullish()
const ropes = z.object({
  rope_scaling: rope('linear'),
  rope_parameters: z
    .object({ full_attention: rope('default', 'linear'), sliding_attention: rope('default') })
    .nullish(),
})

export const gemma3: Family<z.infer<typeof options>> = {
  architecture: 'Gemma3ForCausalLM',
  multimodal: 'gemma3',
  defaults: {
    vocab_size: 262_208,
    max_position_embeddings: 131_072,
    num_attention_heads: 8,
    num_key_value_heads: 4,
    head_dim: 256,
    rope_theta: 1e6,
    sliding_window_pattern: 6,
    tie_word_embeddings: true,
  },
  fixed: {
    hidden_activation: 'gelu_pytorch_tanh',
    attention_bias: false,
    attn_logit_softcapping: null,
    final_logit_softcapping: null,
    use_bidirectional_attention: false,
  },
  options,

  fromJson(json) {
    const { rope_scaling, rope_parameters } = ropes.parse(json)
    const full = { ...rope_parameters?.full_attention, ...rope_scaling }
    return {
      hidden_act: undefined,
      layer_types: json.layer_types ?? everyNth(json.sliding_window_pattern, ...layerTypes),
      rope_theta: full.rope_theta ?? json.rope_theta,
      rope_local_base_freq: rope_parameters?.sliding_attention?.rope_theta ?? json.rope_local_base_freq,
      rope_factor: full.rope_type === 'linear' ? full.factor : 1,
      rope_scaling: null,
    }
  },
  toJson: ({ layers, options: { rope_factor: factor, is_multimodal: _, ...others } }) => ({
    ...others,
    hidden_act: undefined,
    layer_types: perLayer(others.layer_types, layers),
    ...(factor !== 1 && { rope_scaling: { rope_type: 'linear', factor } }),
  }),
  peftPrefix: ({ options }) => (options.is_multimodal ? 'model.language_model.' : undefined),

  tensors(config, layer) {
    const { width, layers, heads, headSize, options } = config
    const table = withZeroCenteredNorms({
      ...qwen3.tensors(config, layer),
      postAttentionNorm: norm('attention.post', 'post_attention_layernorm', 'post_attention_norm', width),
      mlpNorm: norm('mlp.norm', 'pre_feedforward_layernorm', 'ffn_norm', width),
      postMlpNorm: norm('mlp.post', 'post_feedforward_layernorm', 'post_ffw_norm', width),
    })
    // llama.cpp derives the scale of the scores from the sizes, so the queries have to make up any difference.
    const assumed = layers === LAYERS_OF_27B ? width / heads : headSize
    const factor = Math.sqrt(assumed / options.query_pre_attn_scalar)
    return {
      ...table,
      downProj: { ...table.downProj, hasLargeInputs: true },
      qNorm: { ...table.qNorm, ggufValue: (value) => (value + 1) * factor },
    }
  },
  finalNorm: zeroCentered,
  scales: ({ width }) => ({ embedding: Math.sqrt(width) }),

  block(nn, x, { options, layers }, layer) {
    const isLocal = perLayer(options.layer_types, layers)[layer] === 'sliding_attention'
    const rope = isLocal
      ? { theta: options.rope_local_base_freq, scaling: null }
      : { factors: [options.rope_factor] }
    const [q, k, v] = qkv(nn, x)
    const attended = nn.attention(nn.rope(nn.norm(q, 'qNorm'), rope), nn.rope(nn.norm(k, 'kNorm'), rope), v, {
      window: isLocal ? options.sliding_window : null,
      scale: 1 / Math.sqrt(options.query_pre_attn_scalar),
    })
    const h = nn.add(x, nn.norm(nn.linear(attended, 'oProj')[0], 'postAttentionNorm'))
    return nn.add(h, nn.norm(nn.mlp(nn.norm(h, 'mlpNorm'), 'gelu'), 'postMlpNorm'))
  },

  gguf: ({ options, layers }) => ({
    architecture: 'gemma3',
    integers: { 'attention.sliding_window': options.sliding_window },
    floats: {
      'rope.freq_base_swa': options.rope_local_base_freq,
      // Ollama's name for the same value.
      'rope.local.freq_base': options.rope_local_base_freq,
      'rope.scaling.factor': options.rope_factor,
    },
    strings: { 'rope.scaling.type': 'linear' },
    unsupported:
      (hasOneType(options.layer_types, layers) ||
        !isSamePattern(options.layer_types, usualPattern, layers)) &&
      'layer_types',
  }),
}
