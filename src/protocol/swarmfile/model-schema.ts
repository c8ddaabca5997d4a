// The schema of a run's model: its kind, preset and sizes.
import * as z from 'zod'
import { count, positive } from './values.js'

/** The presets of each kind of model. */
export const presetNames = {
  gpt: ['nano', 'mini', 'micro', 'paper-20m', 'paper-60m', 'paper-150m', 'neo-8m', 'neo-125m'],
  llama: ['nano', 'mini', 'micro', 'smol-135m'],
  own: ['nano', 'mini', 'micro'],
  resnet: ['nano', 'mini', 'micro'],
  mlp: ['mini', 'paper-33m'],
  quadratic: ['mini'],
  transformers: ['mini'],
  loop: ['mini'],
} as const

/** The most values in an option of a family, which may have one for each layer. */
export const MAX_LIST = 1024
const word = z.string().regex(/^\w{1,64}$/)

/** The model: a preset, and any sizes that differ from it. */
export const modelSchema = z.strictObject({
  kind: z
    .enum(['gpt', 'llama', 'own', 'resnet', 'mlp', 'quadratic', 'transformers', 'loop'])
    .default('gpt')
    .describe(
      'What is trained: `gpt`, `llama` and `own` (a model that you define) continue text, `resnet` classifies images, `mlp` classifies points from a mixture of Gaussians, and `quadratic` is a test function with a known optimum. `transformers` is any language model of that library, which `--from` chooses if skein does not implement the architecture; `loop` is the model of your own program, which `--` chooses.',
    ),
  preset: z
    .enum([...presetNames.gpt, ...presetNames.mlp, 'smol-135m'])
    .default('mini')
    .describe('Named set of sizes, any of which can be overridden; each kind has its own presets.'),
  module: z
    .string()
    .min(1)
    .optional()
    .describe('For `kind: own`: the JavaScript file that computes the logits, such as peers/own-model.mjs.'),
  width: count
    .optional()
    .describe('Residual width d; for a resnet, channels of the first stage; for an mlp, hidden units.'),
  layers: count.optional().describe('Number of decoder blocks; for a resnet, residual blocks per stage.'),
  heads: count.optional().describe('Number of attention heads.'),
  headSize: count.optional().describe('Size of each key and value vector; width / heads by default.'),
  context: count.optional().describe('Sequence length T, in tokens.'),
  keyHeads: count
    .optional()
    .describe('For a llama: number of key and value heads, each shared by several query heads.'),
  hidden: count.optional().describe('For a llama: hidden units of each MLP.'),
  variant: z
    .enum([
      'llama',
      'qwen2',
      'qwen3',
      'qwen3_5_text',
      'granite',
      'granitemoehybrid',
      'gemma3_text',
      'lfm2',
      'mistral',
      'smollm3',
      'phi3',
    ])
    .optional()
    .describe('For a llama: the family, by its `model_type` in transformers.'),
  options: z
    .record(word, z.union([z.number(), z.boolean(), z.array(z.union([z.number(), word])).max(MAX_LIST)]))
    .optional()
    .describe(
      "For a llama: the settings that only its family has, such as `sliding_window`. `--from` takes them from the model's config.json.",
    ),
  rope: z
    .strictObject({
      theta: positive
        .optional()
        .describe('Base of the wavelengths (`rope_theta`); taken from the preset by default.'),
      scaling: z
        .strictObject({
          factor: positive.describe('Factor by which low frequencies are reduced.'),
          lowFrequency: positive.describe(
            'Frequencies with fewer rotations than this within the original context are reduced by the full factor.',
          ),
          highFrequency: positive.describe(
            'Frequencies with at least this many rotations within the original context stay as they are.',
          ),
          earlierContext: count.describe('Context of the model before its context was extended.'),
        })
        .optional()
        .describe('Scaling of the frequencies for a longer context, as in Llama 3; none by default.'),
      positions: count
        .optional()
        .describe(
          'Longest sequence that the model supports, if that is more than the context it is trained with.',
        ),
    })
    .optional()
    .describe('For a llama: rotary position embeddings.'),
  normEpsilon: positive
    .optional()
    .describe('For a llama: added in its norms to avoid division by zero; 1e-5 by default.'),
  ownHead: z
    .boolean()
    .optional()
    .describe(
      'For a llama: whether the output head has its own weights instead of sharing those of the token embedding.',
    ),
})

export type ModelChoice = z.infer<typeof modelSchema>
