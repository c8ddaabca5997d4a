// A tiny model of every family, as its config.json. Windows are shorter than the texts of the tests.
import type { RowSize } from '../../../src/protocol/inner/packed-row.js'
import type { Json } from '../../../src/training/model/families/family.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import type { DecoderModel } from '../../../src/training/model/model.js'
import { sizesOf } from '../../../src/training/model/pretrained/config.js'

const tiny = (model_type: string, own: Json = {}): Json => ({
  model_type,
  ...{ vocab_size: 258, max_position_embeddings: 80, hidden_size: 32, intermediate_size: 64 },
  ...{ num_hidden_layers: 2, num_attention_heads: 4, num_key_value_heads: 2 },
  ...{ bos_token_id: null, eos_token_id: null, pad_token_id: null },
  ...own,
})

const multipliers = {
  embedding_multiplier: 3,
  attention_multiplier: 0.6,
  residual_multiplier: 0.4,
  logits_scaling: 0.7,
}

const gemma = tiny('gemma3_text', {
  ...{
    num_hidden_layers: 6,
    num_key_value_heads: 1,
    head_dim: 16,
    sliding_window: 5,
    query_pre_attn_scalar: 9,
  },
  ...{ rope_theta: 500, rope_local_base_freq: 50, rope_scaling: { rope_type: 'linear', factor: 8 } },
})

const qwen35 = tiny('qwen3_5_text', {
  ...{ full_attention_interval: 2, head_dim: 32, rope_theta: 100 },
  ...{
    linear_num_key_heads: 2,
    linear_num_value_heads: 6,
    linear_key_head_dim: 16,
    linear_value_head_dim: 16,
  },
})

const vision = { hidden_size: 8, intermediate_size: 8 }

export const tinyFamilies: Readonly<Record<string, Json>> = {
  Llama: tiny('llama'),
  Qwen2: tiny('qwen2'),
  Qwen3: tiny('qwen3', { head_dim: 16 }),
  'Granite 3': tiny('granite', multipliers),
  'Granite 4': tiny('granitemoehybrid', {
    ...multipliers,
    ...{ num_local_experts: 0, position_embedding_type: 'rope', layer_types: ['attention', 'attention'] },
    ...{ shared_intermediate_size: 96, mamba_n_heads: 4, tie_word_embeddings: true },
  }),
  'Gemma 3': gemma,
  'Gemma 3 with vision': {
    model_type: 'gemma3',
    text_config: gemma,
    vision_config: { ...vision, num_hidden_layers: 1, num_attention_heads: 1, image_size: 8, patch_size: 4 },
    mm_tokens_per_image: 1,
  },
  LFM2: tiny('lfm2', { num_hidden_layers: 3, full_attn_idxs: [1], block_ff_dim: 120, block_multiple_of: 32 }),
  'Qwen3.5': qwen35,
  'Qwen3.5 with vision': {
    model_type: 'qwen3_5',
    text_config: { ...qwen35, linear_num_value_heads: 2, tie_word_embeddings: true },
    vision_config: { ...vision, depth: 1, num_heads: 1, out_hidden_size: 32, num_position_embeddings: 4 },
    tie_word_embeddings: true,
  },
  Mistral: tiny('mistral', { sliding_window: 16 }),
  SmolLM3: tiny('smollm3', { num_hidden_layers: 4 }),
  'Phi-3': tiny('phi3', { sliding_window: 16, num_key_value_heads: 4 }),
  'Phi-4-mini': tiny('phi3', {
    ...{ partial_rotary_factor: 0.75, max_position_embeddings: 640, original_max_position_embeddings: 80 },
    rope_scaling: { type: 'longrope', short_factor: [1.1, 1.5, 2], long_factor: [3, 5, 8] },
    tie_word_embeddings: true,
  }),
}

export function tinyModel(name: string, context = 12, packed?: RowSize): DecoderModel {
  const { choice, vocabulary } = sizesOf(tinyFamilies[name], 'config.json')
  return llama(resolveLlama({ ...choice, context }, vocabulary), packed)
}
