// Qwen3: a Llama that normalizes each head of its queries and keys.
import type { Family } from './family.js'
import { attentionTensors, finishBlock, mlpTensors, qkv } from './llama.js'
import { norm } from './table.js'

export const qwen3: Family = {
  architecture: 'Qwen3ForCausalLM',
  isInDecoderPy: true,
  defaults: { head_dim: 128 },
  fixed: { attention_bias: false, use_sliding_window: false },
  assumesQwenTokenizer: 'gguf',

  tensors: (config) => ({
    ...attentionTensors(config),
    qNorm: norm('attention.query', 'self_attn.q_norm', 'attn_q_norm', config.headSize),
    kNorm: norm('attention.key', 'self_attn.k_norm', 'attn_k_norm', config.headSize),
    ...mlpTensors(config),
  }),

  block(nn, x) {
    const [q, k, v] = qkv(nn, x)
    return finishBlock(nn, x, nn.attention(nn.rope(nn.norm(q, 'qNorm')), nn.rope(nn.norm(k, 'kNorm')), v))
  },
}
