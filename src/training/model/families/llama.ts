// Llama and SmolLM (arXiv 2302.13971, 2407.21783), and the parts that other families share with them.
import type { Family, Layers, LlamaConfig, Tensor } from './family.js'
import { linear, norm, type Table } from './table.js'

export const attentionTensors = ({ width, heads, keyHeads, headSize }: LlamaConfig): Table => ({
  inputNorm: norm('attention.norm', 'input_layernorm', 'attn_norm', width),
  qProj: linear('attention.in', 'self_attn.q_proj', 'attn_q', heads * headSize, width),
  kProj: linear('attention.in', 'self_attn.k_proj', 'attn_k', keyHeads * headSize, width),
  vProj: linear('attention.in', 'self_attn.v_proj', 'attn_v', keyHeads * headSize, width),
  oProj: linear('attention.out', 'self_attn.o_proj', 'attn_output', width, heads * headSize),
})

export const mlpTensors = ({ width, hidden }: LlamaConfig): Table => ({
  mlpNorm: norm('mlp.norm', 'post_attention_layernorm', 'ffn_norm', width),
  gateProj: linear('mlp.in', 'mlp.gate_proj', 'ffn_gate', hidden, width),
  upProj: linear('mlp.in', 'mlp.up_proj', 'ffn_up', hidden, width),
  downProj: linear('mlp.out', 'mlp.down_proj', 'ffn_down', width, hidden),
})

/** How many values of a head rotate, in families that rotate only a part. */
export const rotatedOf = ({ headSize, options }: LlamaConfig<{ partial_rotary_factor: number }>): number =>
  2 * Math.max(1, Math.floor((headSize * options.partial_rotary_factor) / 2))

export const qkv = (nn: Layers, x: Tensor): Tensor[] =>
  nn.linear(nn.norm(x, 'inputNorm'), 'qProj', 'kProj', 'vProj')

/** The rest of a block after its attention: the output projection and the MLP, each added to the residual stream x. */
export function finishBlock(nn: Layers, x: Tensor, attended: Tensor): Tensor {
  const h = nn.add(x, nn.linear(attended, 'oProj')[0])
  return nn.add(h, nn.mlp(nn.norm(h, 'mlpNorm')))
}

export const llama: Family = {
  architecture: 'LlamaForCausalLM',
  isInDecoderPy: true,
  fixed: { attention_bias: false, mlp_bias: false },

  tensors(config) {
    const { headSize: d } = config
    // The two values that rotate together are adjacent in llama.cpp, and half a head apart in transformers.
    const ggufRow = (row: number) => row - (row % d) + ((row % 2) * d) / 2 + Math.floor((row % d) / 2)
    const table = { ...attentionTensors(config), ...mlpTensors(config) }
    return { ...table, qProj: { ...table.qProj, ggufRow }, kProj: { ...table.kProj, ggufRow } }
  },

  block(nn, x) {
    const [q, k, v] = qkv(nn, x)
    return finishBlock(nn, x, nn.attention(nn.rope(q), nn.rope(k), v))
  },
}
