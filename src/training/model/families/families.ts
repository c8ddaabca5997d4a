// All families, by their `model_type` in transformers, which is also `run.model.variant`.
import type { Family, LlamaConfig } from './family.js'
import { llama } from './llama.js'
import { qwen2 } from './qwen2.js'
import { qwen3 } from './qwen3.js'

export const families: Readonly<Record<LlamaConfig['variant'], Family>> = { llama, qwen2, qwen3 }

export const familyOf = ({ variant }: LlamaConfig): Family => families[variant]
