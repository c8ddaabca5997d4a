// Qwen3.5. Every fourth layer has gated attention, and the others the gated delta rule, a linear attention.
import * as z from 'zod'
import { count, positive } from '../../../protocol/swarmfile/values.js'
import {
  everyNth,
  type Family,
  hasOneType,
  isSamePattern,
  type Layers,
  type LlamaConfig,
  perLayer,
  type Tensor,
} from './family.js'
import { finishBlock, qkv, rotatedOf } from './llama.js'
import { qwen3 } from './qwen3.js'
import { linear, norm, type Table, taps, vector, withZeroCenteredNorms, zeroCentered } from './table.js'

const layerTypes = ['linear_attention', 'full_attention'] as const

const options = z
  .object({
    layer_types: z
      .array(z.enum(layerTypes))
      .min(1)
      .default(everyNth(4, ...layerTypes)),
    partial_rotary_factor: positive.max(1).default(0.25),
    linear_conv_kernel_dim: count.min(2).max(64).default(4),
    linear_num_key_heads: count.default(16),
    linear_num_value_heads: count.default(32),
    linear_key_head_dim: count.default(128),
    linear_value_head_dim: count.default(128),
  })
  .refine((given) => given.linear_num_value_heads % given.linear_num_key_heads === 0, {
    path: ['linear_num_value_heads'],
    error: 'expected a multiple of linear_num_key_heads',
  })
type Config = LlamaConfig<z.infer<typeof options>>

const attends = ({ options, layers }: Config, layer: number): boolean =>
  perLayer(options.layer_types, layers)[layer] === 'full_attention'

function deltaSizes({ options }: Config) {
  const { linear_num_key_heads: keyHeads, linear_num_value_heads: heads } = options
  const { linear_key_head_dim: keySize, linear_value_head_dim: valueSize } = options
  const [keys, values] = [keyHeads * keySize, heads * valueSize]
  return { keyHeads, heads, keySize, valueSize, keys, values, channels: 2 * keys + values }
}

function deltaTensors(config: Config): Table {
  const { width, options } = config
  const { keyHeads, heads, valueSize, keys, values, channels } = deltaSizes(config)
  // The value heads that share a key are adjacent in transformers, and take turns in llama.cpp.
  const head = (at: number) => (at % keyHeads) * (heads / keyHeads) + Math.floor(at / keyHeads)
  const value = (at: number) => head(Math.floor(at / valueSize)) * valueSize + (at % valueSize)
  const channel = (at: number) => (at < 2 * keys ? at : 2 * keys + value(at - 2 * keys))
  const input = (name: string, gguf: string, outputs: number, ggufRow: typeof head) => ({
    ...linear('delta.in', `linear_attn.in_proj_${name}`, gguf, outputs, width),
    ggufRow,
  })
  return {
    qkvProj: input('qkv', 'attn_qkv', channels, channel),
    zProj: input('z', 'attn_gate', values, value),
    bProj: input('b', 'ssm_beta', heads, head),
    aProj: input('a', 'ssm_alpha', heads, head),
    conv: {
      ...taps('delta', 'linear_attn.conv1d', 'ssm_conv1d', channels, 1, options.linear_conv_kernel_dim),
      ggufRow: channel,
    },
    aLog: {
      ...vector('delta.rate', 'linear_attn.A_log', 'ssm_a', heads),
      ggufRow: head,
      ggufValue: (log) => -Math.exp(log),
    },
    dtBias: { ...vector('delta.step', 'linear_attn.dt_bias', 'ssm_dt.bias', heads), ggufRow: head },
    outputNorm: norm('delta.output', 'linear_attn.norm', 'ssm_norm', valueSize),
    oProj: { ...linear('delta.out', 'linear_attn.out_proj', 'ssm_out', width, values), ggufColumn: value },
  }
}

function gatedAttention(nn: Layers, x: Tensor, config: Config): Tensor {
  const [qAndGate, k, v] = qkv(nn, x)
  const [q, gate] = nn.split(qAndGate, config.headSize, config.headSize)
  const rope = { headSize: rotatedOf(config) }
  const attended = nn.attention(nn.rope(nn.norm(q, 'qNorm'), rope), nn.rope(nn.norm(k, 'kNorm'), rope), v)
  return nn.mul(attended, nn.sigmoid(gate))
}

function gatedDelta(nn: Layers, x: Tensor, config: Config): Tensor {
  const { keyHeads, heads, keySize, keys, values } = deltaSizes(config)
  const [mixed, gate, b, a] = nn.linear(nn.norm(x, 'inputNorm'), 'qkvProj', 'zProj', 'bProj', 'aProj')
  const [q, k, v] = nn.split(nn.silu(nn.convolution(mixed, 'conv')), keys, keys, values)
  const scaled = (y: Tensor, length: number) =>
    nn.repeat(nn.l2Norm(y, keySize, length), keySize, heads / keyHeads)
  const g = nn.mul(nn.mul(nn.softplus(nn.add(a, nn.weight('dtBias'))), nn.exp(nn.weight('aLog'))), -1)
  const output = nn.deltaRule([scaled(q, 1 / Math.sqrt(keySize)), scaled(k, 1), v, nn.sigmoid(b), g])
  return nn.swiglu(gate, nn.norm(output, 'outputNorm'))
}

export const qwen35: Family<Config['options']> = {
  architecture: 'Qwen3_5ForCausalLM',
  multimodal: 'qwen3_5',
  hasChunks: true,
  defaults: { num_key_value_heads: 4, head_dim: 256, full_attention_interval: 4 },
  fixed: { attention_bias: false, rope_scaling: null },
  options,
  fromJson: (json) => ({
    layer_types: json.layer_types ?? everyNth(json.full_attention_interval, ...layerTypes),
  }),
  toJson: ({ options, layers }) => ({ ...options, layer_types: perLayer(options.layer_types, layers) }),

  tensors(config, layer) {
    const { width, heads, headSize } = config
    const table = withZeroCenteredNorms({
      ...qwen3.tensors(config, layer),
      qProj: linear('attention.in', 'self_attn.q_proj', 'attn_q', 2 * heads * headSize, width),
      mlpNorm: norm('mlp.norm', 'post_attention_layernorm', 'post_attention_norm', width),
    })
    if (attends(config, layer)) return table
    const { inputNorm, mlpNorm, gateProj, upProj, downProj } = table
    return { inputNorm, ...deltaTensors(config), mlpNorm, gateProj, upProj, downProj }
  },
  finalNorm: zeroCentered,

  block: (nn, x, config, layer) =>
    finishBlock(nn, x, (attends(config, layer) ? gatedAttention : gatedDelta)(nn, x, config)),
  cache(config, layer) {
    if (attends(config, layer)) return null
    const { heads, keySize, valueSize, channels } = deltaSizes(config)
    return {
      inputs: [1, channels],
      keys: [heads, keySize],
      updates: [heads, valueSize],
      decays: [1, heads],
      totals: [heads, 1],
    }
  },

  gguf(config) {
    const { options, layers } = config
    const { keyHeads, heads, keySize, valueSize, values } = deltaSizes(config)
    const interval = options.layer_types.indexOf('full_attention') + 1
    const pairs = rotatedOf(config) / 2
    return {
      architecture: 'qwen35',
      integers: {
        full_attention_interval: interval,
        'rope.dimension_count': 2 * pairs,
        // The pairs are divided among time, height and width, which are all the same for a text.
        'rope.dimension_sections': [...[0, 1, 2].map((axis) => Math.ceil((pairs - axis) / 3)), 0],
        'ssm.conv_kernel': options.linear_conv_kernel_dim,
        'ssm.state_size': keySize,
        'ssm.group_count': keyHeads,
        'ssm.time_step_rank': heads,
        'ssm.inner_size': values,
      },
      unsupported:
        !hasOneType(options.layer_types, layers) &&
        isSamePattern(options.layer_types, everyNth(interval, ...layerTypes), layers)
          ? keySize !== valueSize && 'linear_value_head_dim'
          : 'layer_types',
    }
  },
}
