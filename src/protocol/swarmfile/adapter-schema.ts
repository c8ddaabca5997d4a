// The schema of a run's adapters: low-rank matrices that are trained in place of a model's own weights (LoRA).
import * as z from 'zod'
import { count, positive } from './values.js'

/** The names that transformers gives the linear layers in the blocks of the architectures that skein implements. */
export const linearLayers = [
  ...['q_proj', 'k_proj', 'v_proj', 'o_proj', 'gate_proj', 'up_proj', 'down_proj'],
  ...['c_attn', 'c_proj', 'c_fc', 'out_proj'],
  ...['qkv_proj', 'gate_up_proj', 'input_linear', 'output_linear', 'in_proj', 'w1', 'w2', 'w3'],
  ...['in_proj_qkv', 'in_proj_z', 'in_proj_b', 'in_proj_a'],
] as const

export const adapterSchema = z.strictObject({
  rank: count.max(1024).default(16).describe('LoRA rank r.'),
  alpha: positive.default(32).describe('LoRA alpha: the update is scaled by `alpha / r`.'),
  targets: z
    .array(z.enum(linearLayers))
    .min(1)
    .optional()
    .describe('The layers that get adapters, by their names in transformers; all linear layers by default.'),
  baseBits: z
    .literal([16, 8, 4])
    .default(16)
    .describe(
      'Bits per weight in the linear layers of the frozen base model. Quantizing to fewer bits saves memory but loses precision.',
    ),
})

export type AdapterConfig = z.infer<typeof adapterSchema>
export type BaseBits = AdapterConfig['baseBits']
