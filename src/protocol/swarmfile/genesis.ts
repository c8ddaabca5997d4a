// The genesis of a run: everything that defines it. Its hash is the run's id. Two runs founded separately
// always differ in founder or nonce, so they can never be merged by mistake.

import * as z from 'zod'
import { type PeerId, type RunId, runId, type Sha256 } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { baseModelSchema, frozenBaseSchema } from './base-model.js'
import { canonicalJson } from './canonical-json.js'
import { chatFactsSchema } from './data-schema.js'
import { isLoop } from './external.js'
import { fittedKeys } from './fitted.js'
import { planSchema } from './plan-schema.js'
import { runSchema } from './run-schema.js'
import { clusterSchema } from './schema.js'
import { stopSchema } from './stop-schema.js'

const contentSchema = z.string().regex(/^[0-9a-f]{64}$/)

const count = z.number().int().positive()

const packingSchema = z.strictObject({
  context: count.describe('Maximum length of a conversation, in tokens.'),
  conversations: count.describe('Conversations to train on.'),
  heldOut: z.number().int().nonnegative().describe('Conversations that are held out.'),
  answerTokens: count.describe('Targets in a conversation, on average.'),
  labels: z.literal(true).optional().describe('Set if the answers are labels from a small set.'),
  shuffled: z.literal(true).optional().describe('Has no effect, except on the id of a run that has it.'),
  rows: count.describe('Number of packed rows in one epoch.'),
  row: z
    .strictObject({ slots: count, targets: count })
    .optional()
    .describe('Size of a row, unless the model takes only one conversation in each.'),
  fill: z
    .strictObject({ slots: count, targets: count, shared: z.number().int().nonnegative() })
    .optional()
    .describe(
      'For adapters, whose steps skip padding: how far a row is filled unless one conversation is longer, and the slots that its conversations share.',
    ),
})

const mixedSourceSchema = z.strictObject({
  name: z.string().describe('The last part of its path or address.'),
  share: z.number().positive().describe('Its share of the training tokens.'),
  heldOutTokens: z.int().nonnegative(),
})

/** Identifies the corpus by content, as machines may keep it under different paths. */
const dataManifestSchema = z.strictObject({
  content: contentSchema.describe(
    'Hash of the token ids, by which peers without the text request them from members.',
  ),
  vocabulary: z.number().int().positive(),
  tokenizer: contentSchema
    .optional()
    .describe('Hash of its `tokenizer.json`, unless the tokenizer is built in.'),
  revision: z
    .string()
    .regex(/^[0-9a-f]{40}$/)
    .optional()
    .describe('Commit of the dataset, if the corpus comes from Hugging Face.'),
  stream: z
    .strictObject({
      heldOut: contentSchema.describe('Hash of the held-out token ids.'),
      blockTokens: count.describe('Rows of the blocks in which shards are read, times the context length.'),
      tokens: count.describe('Estimated number of training tokens in all files.'),
      sources: z
        .array(mixedSourceSchema)
        .optional()
        .describe('Set for a mixture, in the order of the validation set.'),
    })
    .optional()
    .describe('Set if the dataset is streamed. `content` is then the hash of the list of its files.'),
  rules: count.optional().describe('Stamp of the reader that made the tokens from the files.'),
  tokenBytes: z
    .literal(4)
    .optional()
    .describe(
      'Bytes per token id, if two are too few: the vocabulary has more than 65,536 tokens, or some tokens are read but not learned.',
    ),
  learned: z
    .literal('answers')
    .optional()
    .describe('Which part of conversations is learned; everything by default.'),
  packing: packingSchema.optional().describe('Set if conversations do not attend to each other.'),
  chats: chatFactsSchema.optional().describe('What exports have to know about the conversations.'),
  heldOutBy: z
    .strictObject({
      rule: z
        .string()
        .max(100)
        .describe('Names the examples: a share of all hashes, or the hash of the validation files.'),
      isExtended: z
        .literal(true)
        .optional()
        .describe('Set if others are held out too, because these were too few.'),
    })
    .optional()
    .describe('Set if there are examples that neither this stage nor an earlier one may train on.'),
  trainTokens: z.number().int().positive(),
  heldOutTokens: z.number().int().nonnegative(),
  sample: z
    .array(z.number().int().positive())
    .min(1)
    .max(3)
    .optional()
    .describe('Shape of a sample, if the corpus consists of samples with classes.'),
})

/** For each shard, the tokens to skip: from its beginning, or in a stream from the `places` of a cursor. */
export const readingSchema = z.array(
  z.strictObject({ tokens: z.int().nonnegative(), places: z.array(z.int().nonnegative()).optional() }),
)

/** What the founder has changed at the start of a stage. */
export const changeSchema = z.strictObject({
  stage: z.int().min(2),
  version: z.int().nonnegative().describe('The last version before it.'),
  steps: z.number().describe('The steps of all workers until then.'),
  tokens: z.number(),
  what: z.array(z.string()).describe('Each change in words, without any path.'),
  backTo: z.int().nonnegative().optional().describe('The version whose parameters the next one has.'),
  keepsLosses: z.literal(true).optional().describe('Set if validation losses can be compared across it.'),
})

const genesisSchema = z.strictObject({
  /** Version of this object's layout. */
  format: z.literal(1),
  name: z.string(),
  run: runSchema,
  /** The swarm file's stop rule, if `--for` or `--until` replaced it. */
  stopOfFile: stopSchema.optional(),
  /** What the swarm file says for the keys of `run` that were fitted to the data. */
  written: z
    .partialRecord(z.enum(fittedKeys), z.union([z.number(), z.string(), z.boolean()]).nullable())
    .optional(),
  plan: planSchema
    .optional()
    .describe('What the recipe planned. Without it, the learning rate stays as it is.'),
  data: dataManifestSchema,
  clusters: z.array(clusterSchema).min(1),
  warmStart: contentSchema
    .optional()
    .describe('Digest of the initial parameters, unless they are drawn from the seed.'),
  nothingToForget: z
    .literal(true)
    .optional()
    .describe('Set if these parameters were trained on the same data, or not at all.'),
  reading: readingSchema
    .optional()
    .describe('Set if the run goes on where that of these parameters stopped reading.'),
  priorTokens: z.int().nonnegative().optional().describe('The tokens that those parameters were trained on.'),
  warmStartFrom: z
    .string()
    .optional()
    .describe('Where every peer can get these parameters: a Hugging Face model at a commit.'),
  base: baseModelSchema.optional().describe('The name and licence of that model, for the cards of exports.'),
  frozen: frozenBaseSchema.optional().describe('The weights of that model, if the parameters are adapters.'),
  weightGain: z
    .number()
    .positive()
    .optional()
    .describe('How much the linear layers of that model amplify a random input, for the learning rate.'),
  allowsInt8: z.literal(true).optional().describe('Set if machines may multiply by these weights in int8.'),
  tensors: contentSchema
    .optional()
    .describe("Hash of the list of the model's tensors, if it is trained in another process."),
  /** Set if the stage goes on from the state of the one before it, and not just from its model. */
  handover: z
    .strictObject({
      firstStage: count.describe('The stage in which the versions began to count.'),
      version: z.int().nonnegative().describe('The version from which this stage goes on.'),
      epochsFrom: z
        .number()
        .optional()
        .describe("The run's steps at epoch 0, had all epochs been of this data."),
      tokensFrom: z
        .number()
        .optional()
        .describe("The run's tokens at step 0, had all steps been of this size."),
      abandonedTokens: z.number().optional().describe('Those that were given up by going back.'),
      changes: z.array(changeSchema).optional().describe('The latest ones, oldest first.'),
      isValidationUnseen: z
        .literal(true)
        .optional()
        .describe('Set if it keeps a validation set that is unseen.'),
    })
    .optional(),
  /** Set if the run follows another of the same founder: as its continuation, or as an offer. */
  continues: z
    .strictObject({
      origin: contentSchema.describe('The id of the first stage.'),
      stage: z.int().min(2),
      /** Set for a new run that the founder has offered to its group, and for that run's own later stages. */
      offer: z.strictObject({ id: z.hex().length(16), firstStage: z.int().min(2) }).optional(),
      /** Members serve the dataset before they have the ledger, so they need to know whom to refuse. */
      revoked: z.array(z.string().transform((text) => text as PeerId)).optional(),
      signature: z
        .string()
        .regex(/^([0-9a-f]{2})*$/i)
        .describe("The founder's, over the rest of the genesis."),
    })
    .optional(),
  founder: z.string().transform((text) => text as PeerId),
  nonce: z.string().min(1),
})

export type Change = z.infer<typeof changeSchema>
export type MixedSource = z.infer<typeof mixedSourceSchema>
export type Packing = z.infer<typeof packingSchema>
export type DataManifest = z.infer<typeof dataManifestSchema>
export type Genesis = z.infer<typeof genesisSchema>
/** What it says about the model that the run starts from. */
export type Start = Pick<
  Genesis,
  | 'warmStart'
  | 'warmStartFrom'
  | 'base'
  | 'frozen'
  | 'weightGain'
  | 'allowsInt8'
  | 'nothingToForget'
  | 'reading'
  | 'priorTokens'
  | 'tensors'
>

/** The length of a run's training text, for records. Samples are not counted in tokens. */
export const textLengthOf = ({ run, data: { sample, trainTokens } }: Genesis) =>
  sample || isLoop(run) ? {} : { trainTokens }

/** The cursors from which the shards of a stream are reached. The blocks that the earlier run has read come before block 0. */
export const originsOf = ({ data: { stream }, reading }: Pick<Genesis, 'data' | 'reading'>) =>
  stream &&
  reading?.map(({ places = [], tokens }) => ({ places, block: 0 - Math.ceil(tokens / stream.blockTokens) }))

/** The text that is hashed; it does not depend on the order of keys. */
export const genesisText = (genesis: Genesis): string => canonicalJson(genesis)

/** The id of a run: SHA-256 of its genesis in canonical JSON. */
export function runIdOf(genesis: Genesis, sha256: Sha256): RunId {
  return runId(sha256(new TextEncoder().encode(genesisText(genesis))))
}

/** The id that tickets and certificates name, which all stages of a run share. */
export const originOf = (genesis: Genesis, sha256: Sha256): RunId =>
  genesis.continues === undefined ? runIdOf(genesis, sha256) : runId(genesis.continues.origin)

/**
 * Parses a genesis received from outside.
 *
 * @throws UserError of kind `refused` that names the first problem
 */
export function parseGenesis(text: string): Genesis {
  const parsed = genesisSchema.safeParse(parseJson(text))
  if (parsed.success) return parsed.data
  const issue = parsed.error.issues[0]
  throw unreadable(`${issue.path.join('.') || 'genesis'}: ${issue.message}`)
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw unreadable((error as Error).message)
  }
}

const unreadable = (why: string): UserError =>
  new UserError(
    'refused',
    `the genesis of the run cannot be read (${why})`,
    'use the same version of skein on every machine of the run',
  )
