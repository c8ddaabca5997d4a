// Qwen2 and Qwen2.5: a Llama with biases on its queries, keys and values.
import type { Family } from './family.js'
import { attentionTensors, llama, mlpTensors } from './llama.js'
import { bias } from './table.js'

export const qwen2: Family = {
  architecture: 'Qwen2ForCausalLM',
  isInDecoderPy: true,
  fixed: { use_sliding_window: false },
  assumesQwenTokenizer: 'folder',

  tensors: (config) => ({
    ...attentionTensors(config),
    qBias: bias('attention.in', 'self_attn.q_proj', 'attn_q', config.heads * config.headSize),
    kBias: bias('attention.in', 'self_attn.k_proj', 'attn_k', config.keyHeads * config.headSize),
    vBias: bias('attention.in', 'self_attn.v_proj', 'attn_v', config.keyHeads * config.headSize),
    ...mlpTensors(config),
  }),

  block: llama.block,
}
