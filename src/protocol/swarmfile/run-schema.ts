// The schema of a run: every setting that defines it, with its unit, default and description.

import * as z from 'zod'
import { codecNames } from '../../base/codec-names.js'
import { recipeKeys } from '../recipe/keys.js'
import { adapterSchema } from './adapter-schema.js'
import { dataSchema } from './data-schema.js'
import { formulasSchema } from './formulas-schema.js'
import { innerSchema } from './inner-schema.js'
import { modelSchema } from './model-schema.js'
import { stopSchema } from './stop-schema.js'
import { count, decay, name, positive } from './values.js'

export const outerSchema = z.strictObject({
  method: z
    .string()
    .default('delayed-nesterov')
    .describe(
      'Outer optimizer: `sgd`, `momentum`, `nesterov`, `adam`, `adamw`, `buffered-sgd`, `buffered-nesterov`, `delayed-nesterov`, or `formulas` for your own.',
    ),
  formulas: formulasSchema.optional().describe('Your own outer optimizer, with `method: formulas`.'),
  learningRate: positive
    .default(0.7)
    .describe(
      'Outer learning rate epsilon. Not used with `inner.method: gradient`, which uses the schedule in `inner`.',
    ),
  momentum: decay
    .default(0.9)
    .describe('beta in Alg. 3; for `adam` and `adamw`, the decay rate of the first moment.'),
  beta2: decay.default(0.99).describe('Decay rate of the second moment, for `adam` and `adamw`.'),
  epsilon: positive
    .default(1e-8)
    .describe('Added to the denominator of `adam` and `adamw` to avoid division by zero.'),
  weightDecay: z
    .number()
    .nonnegative()
    .default(0.1)
    .describe(
      'Decoupled weight decay of `adamw`. It applies to all parameters, because the outer state does not know which are matrices.',
    ),
  bufferSize: count
    .default(4)
    .describe(
      'N in Alg. 3: contributions per momentum update, or per step if the optimizer steps on their mean. Unless it is set, a run takes the number of its workers.',
    ),
  activation: z.number().nonnegative().default(0).describe('c in Alg. 3, between 0 and 1/N.'),
  staleness: z
    .enum(['none', 'poly', 'polythres'])
    .default('none')
    .describe(
      'How a contribution is weighted if it is s versions old: `poly` multiplies it by (1 + s)^-0.5, `polythres` also drops it if s is above 10.',
    ),
  aggregate: z
    .boolean()
    .optional()
    .describe(
      'Whether each cluster acts as one worker: its machines average their pseudo-gradients, and only the average leaves the cluster. It has no effect while all peers are in one cluster. The recipe turns it on.',
    ),
  compensation: z
    .number()
    .nonnegative()
    .default(0)
    .describe(
      'lambda in delay compensation: `g + lambda * g * g * (theta - theta_start)`. Replicas then keep every theta that an unfinished round started from.',
    ),
})

const validationSchema = z.strictObject({
  by: name
    .optional()
    .describe(
      'Name of the peer that validates; by default the leader or, with the recipe, a much faster replica.',
    ),
  everyVersions: count
    .default(6)
    .describe('Validate at versions divisible by this number, and at the first and last.'),
  batches: count
    .default(16)
    .describe(
      'Most batches in a validation. Of a larger validation set, they are a fixed sample from all of it.',
    ),
})

const checkpointSchema = z.strictObject({
  everyVersions: count
    .default(12)
    .describe('Save a checkpoint at versions divisible by this number, and at the end.'),
  keep: count.default(3).describe('Number of most recent checkpoints to keep.'),
  older: z
    .int()
    .nonnegative()
    .optional()
    .describe(
      'Number of checkpoints to keep besides those, which lie further apart the older they are. By default as many as fit in 10 GB, from 1 to 8.',
    ),
})

const compressionSchema = z.strictObject({
  codec: z
    .enum([...codecNames, 'auto'])
    .default('fp32')
    .describe(
      'Compression of pseudo-gradients: none (`fp32`), 16, 8, 4 or 2 bits per value, or only the largest values (`topk`). With `auto`, the default under the recipe, it uses 2 bits if several workers or teams train all weights on one dataset, and otherwise 4. Without timed rounds, each worker chooses the most precise codec that its link can carry while it trains.',
    ),
  downlink: z
    .enum([...codecNames, 'auto'])
    .optional()
    .describe(
      'Downlink compression: the codec for the model updates that workers download if they are not replicas. With `auto`, the default under a recipe, it matches the codec of their contributions, down to `int4`. Otherwise they get the exact model (`fp32`).',
    ),
  density: z
    .number()
    .gt(0)
    .max(1)
    .default(1 / 8)
    .describe('Fraction of the values that `topk` sends; the rest is sent later.'),
  feedback: z
    .number()
    .min(0)
    .max(1)
    .optional()
    .describe(
      'Decay of error feedback (beta in SparseLoCo): the fraction of the accumulated compression error that is kept in each round. All of it by default.',
    ),
})

/** Synchronizes only part of the parameters at a time (Streaming DiLoCo, arXiv 2501.18512). */
const fragmentsSchema = z.strictObject({
  count: count
    .max(64)
    .describe(
      'P: number of fragments that the parameters are divided into. Each contribution covers one of them, and each has its own outer cycle.',
    ),
  mixing: z
    .number()
    .min(0)
    .lt(1)
    .default(0)
    .describe('alpha: weight of the local parameters when a worker merges the new values of a fragment.'),
})

/** Everything that defines a run and so goes into its id. */
export const runSchema = z.strictObject({
  seed: z
    .number()
    .int()
    .nonnegative()
    .default(1)
    .describe('Random seed for initial parameters, data order and the choice of shards.'),
  model: modelSchema.prefault({}),
  data: dataSchema.prefault({}),
  warmStart: z
    .string()
    .optional()
    .describe(
      'Model to start from: a run folder, a safetensors file, a folder in which transformers saved a language model, one in which PEFT saved adapters for such a model, or hf://OWNER/NAME for a Hugging Face model. Other architectures need `model.kind: transformers`, which `--from` sets.',
    ),
  adapter: adapterSchema
    .optional()
    .describe(
      'Freezes the model of `warmStart`, and trains low-rank adapters (LoRA) for it. By default all weights are trained.',
    ),
  recipe: z
    .enum(['auto', 'off'])
    .transform((recipe) => (recipe === 'auto' ? recipe : undefined))
    .optional()
    .describe(
      'With `auto`, the leader chooses the inner optimizer, the learning rates, the length of rounds and the outer step, and adapts them as workers join and leave. Any of these that the file sets is kept. With `off`, the defaults of this page apply. It is `auto` unless the file sets `outer.method`.',
    ),
  given: z
    .array(z.enum(recipeKeys))
    .optional()
    .describe(
      'The keys that the recipe leaves as they are. Filled in with those that the file or `--set` name.',
    ),
  inner: innerSchema.prefault({}),
  outer: outerSchema.prefault({}),
  compression: compressionSchema.prefault({}),
  fragments: fragmentsSchema
    .optional()
    .describe(
      'A research feature that makes each contribution cover only one fragment of the parameters, in turn. By default it covers all of them.',
    ),
  localSteps: count.default(30).describe('H: local steps per round of the fastest worker.'),
  dylu: z
    .boolean()
    .default(true)
    .describe('Dynamic local updates (Eq. 6): slower workers take fewer steps per round.'),
  align: z
    .boolean()
    .default(false)
    .describe(
      'Chooses the number of steps so that all rounds end together and the next ones start from the same version, even after a worker has failed for a while or if it has a slow link.',
    ),
  grace: z
    .union([z.literal(['auto', 'all']), z.number().nonnegative()])
    .default('auto')
    .describe(
      'Grace window in seconds. `auto` adapts it to the measured times of steps and transfers. `all` waits for every worker, which makes rounds synchronous; the run then stops only after a complete round.',
    ),
  roundsAhead: z
    .number()
    .int()
    .min(0)
    .max(8)
    .default(0)
    .describe(
      'A research feature: the number of further rounds that a worker may train while its contribution is in transit or there is no leader.',
    ),
  apart: z
    .enum(['wait', 'train'])
    .optional()
    .describe(
      'What a worker does after 20 seconds without a leader: `wait`, or `train` on with the peers that it can reach. The next leader merges their progress, unless the run has ended. It trains by default under the recipe, and otherwise waits.',
    ),
  merge: z
    .enum(['auto', 'better', 'average', 'sum'])
    .optional()
    .describe(
      'How the run merges a model that was trained without a leader: the `better` of the two, their `average` weighted by steps, or the `sum` of their updates. `auto`, the default, chooses by validation loss.',
    ),
  membership: z
    .enum(['ticket', 'open'])
    .default('ticket')
    .describe(
      'Who may join: with `ticket`, only peers that have a ticket from a member; with `open`, any peer that can connect, for labs and tests.',
    ),
  startPeers: count
    .default(1)
    .describe(
      'Number of workers to wait for before training starts, without a time limit. A simulation begins after 30 s with those present, unless it is federated.',
    ),
  replicas: count
    .default(3)
    .describe(
      'Number of peers that hold the outer state, including the founder; fewer if there are not enough peers. One, three or five of them vote.',
    ),
  validation: validationSchema.prefault({}),
  checkpoints: checkpointSchema.prefault({}),
  stop: stopSchema.prefault({ versions: 48 }),
})

export type OuterConfig = z.infer<typeof outerSchema>
export type RunConfig = z.infer<typeof runSchema>
