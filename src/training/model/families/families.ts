// All families, by their `model_type` in transformers, which is also `run.model.variant`.

import type { Decoder } from '../pretrained/decoder.js'
import type { Family, LlamaConfig } from './family.js'
import { gemma3 } from './gemma3.js'
import { granite, granite4 } from './granite.js'
import { lfm2 } from './lfm2.js'
import { llama } from './llama.js'
import { mistral } from './mistral.js'
import { phi3 } from './phi3.js'
import { qwen2 } from './qwen2.js'
import { qwen3 } from './qwen3.js'
import { qwen35 } from './qwen3-5.js'
import { smollm3 } from './smollm3.js'

export const families: Readonly<Record<LlamaConfig['variant'], Family>> = {
  llama,
  qwen2,
  qwen3,
  qwen3_5_text: qwen35,
  granite,
  granitemoehybrid: granite4,
  gemma3_text: gemma3,
  lfm2,
  mistral,
  smollm3,
  phi3,
}

export const familyOf = ({ variant }: LlamaConfig): Family => families[variant]

/** Whether the engine `torch` takes the blocks of this model from transformers. */
export const usesTransformers = (decoder?: Decoder): boolean =>
  decoder?.kind === 'llama' && !familyOf(decoder.config).isInDecoderPy
