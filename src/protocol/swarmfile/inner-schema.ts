// The schema of `run.inner`: what a worker does in its local steps.
import * as z from 'zod'
import { count, decay, positive } from './values.js'

/** Pseudo-asynchronous local SGD (PALSGD, arXiv 2504.18454). */
const pullSchema = z.strictObject({
  probability: z
    .number()
    .gt(0)
    .lt(1)
    .default(0.1)
    .describe(
      'p: fraction of the local steps that pull the parameters back instead of following a gradient.',
    ),
  strength: z
    .number()
    .gt(0)
    .max(1)
    .default(0.1)
    .describe(
      'How far such a step goes back at the peak of the schedule, as a fraction of the distance: learningRate * eta / p.',
    ),
})

/** What the recipe gives `replay`. With answers that follow a template, a higher weight keeps no more, and can cost facts. */
export const replayWeight = 0.3
/** Varied answers teach a style, which spreads to other subjects. This weight was measured with Muon only. */
export const replayWeightForVariedFacts = 0.6

export const innerSchema = z.strictObject({
  method: z
    .enum(['adamw', 'muon', 'gradient'])
    .default('adamw')
    .describe(
      '`adamw` is the inner optimizer, whose state stays on the worker. `muon` updates the matrices in the blocks of a `gpt` or `llama` with Muon, and the rest with AdamW at the same learning rate; its steps take longer and learn more. It trains adapters too, and whitens their inputs. With `gradient`, each round sends the clipped gradient of one batch, and the only optimizer is the outer one, `adamw` (data-parallel training).',
    ),
  batch: count
    .default(8)
    .describe(
      'Batch size: sequences per local step. From scratch, the recipe raises it for a large budget of tokens.',
    ),
  split: z
    .boolean()
    .optional()
    .describe(
      "Whether the leader divides a global batch among the workers by their speed, so that more machines take shorter steps instead of more epochs. It needs adapters on conversations that all peers have, and the recipe's timed rounds. The recipe turns it on for such runs, unless `batch` is set.",
    ),
  overlap: z
    .boolean()
    .optional()
    .describe(
      "Whether to overlap communication with training: a worker keeps training while its contribution is in transit, and adds the others' progress when it arrives. It needs the recipe's timed rounds, and room for two more copies of the parameters, which a large model keeps on disk. The recipe turns it on for adapters, for models of 17M parameters or more, and for up to 16 workers that would wait for half a step or more, unless versions end the run.",
    ),
  shareSteps: z
    .boolean()
    .optional()
    .describe(
      'Whether the machines of a cluster average their gradients in every step, and so train one model. By default the leader decides for each cluster, by the measured times of a step and of the exchange. It does so only without adapters and with `run.outer.aggregate`, which `true` implies.',
    ),
  learningRate: positive.default(3e-3).describe('Peak learning rate of the schedule (Eq. 3).'),
  minLearningRate: z
    .number()
    .nonnegative()
    .default(3e-4)
    .describe(
      'Learning rate at the end of the cosine schedule. A new run refuses a value above the peak; if only the default is above it, a tenth of the peak applies.',
    ),
  warmupSteps: z
    .number()
    .int()
    .nonnegative()
    .default(20)
    .describe('Length of the linear warm-up, in local steps on each shard.'),
  scheduleSteps: count
    .optional()
    .describe(
      'Length of the schedule in local steps of all workers together, divided among the shards by size. Derived from `stop` by default.',
    ),
  weightDecay: z
    .number()
    .nonnegative()
    .default(0.1)
    .describe('Decoupled weight decay, applied to matrices only.'),
  replay: z
    .number()
    .min(0)
    .max(100)
    .optional()
    .describe(
      `Weight of the replay loss, which limits forgetting: the KL divergence from the base model, on conversations that the base model generates. 0 turns it off. It needs adapters on one of skein's own architectures; the recipe then sets it to ${replayWeight}, or ${replayWeightForVariedFacts} for varied facts with Muon, unless the answers are labels.`,
    ),
  promptDropout: decay
    .optional()
    .describe(
      'Probability of dropping each prompt token during training, to reduce overfitting. Tokens that all conversations have are kept. The recipe sets 0.1 for adapters that train for several epochs on labels, or on facts that are asked for in several wordings.',
    ),
  beta1: decay.default(0.9).describe('Decay rate of the first moment, which is also the momentum of Muon.'),
  beta2: decay.default(0.95).describe('Decay rate of the second moment.'),
  epsilon: positive.default(1e-8).describe('Added to the denominator to avoid division by zero.'),
  clip: positive.default(1).describe('Gradient clipping: the maximum global norm.'),
  pull: pullSchema
    .optional()
    .describe(
      'PALSGD: some local steps pull the parameters back towards those that the round started from. Off by default.',
    ),
})

export type InnerConfig = z.infer<typeof innerSchema>
