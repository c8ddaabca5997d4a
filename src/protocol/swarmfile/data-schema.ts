// The schema of the training data and its tokenizer.
import * as z from 'zod'
import { corpusOf } from './mixture.js'
import { count } from './values.js'

/** Models have up to five tokens that end a text. */
export const MAX_END_TOKENS = 32

const id = z.number().int().nonnegative()

const specialTokensSchema = z.strictObject({
  bos: id
    .optional()
    .describe('Id of the BOS token. Documents start with it if the `tokenizer.json` adds it.'),
  configBos: id
    .optional()
    .describe('`bos_token_id` for the `config.json` of an export, if it differs from `bos`.'),
  eos: z
    .array(id)
    .min(1)
    .max(MAX_END_TOKENS)
    .optional()
    .describe(
      'Ids of the EOS tokens, at which generation stops. The first one ends each plain-text document; by default the token that the `tokenizer.json` appends does, or one with a name such as `<|endoftext|>` or `</s>`.',
    ),
  pad: id.optional().describe('Id of the padding token, for other programs.'),
  unk: id.optional().describe('Id of the token for unknown characters.'),
})

export type SpecialTokens = z.infer<typeof specialTokensSchema>

/** In characters. A longer system prompt is not recorded, because every joiner and checkpoint gets a copy. */
export const MAX_SYSTEM_PROMPT = 20_000

export const chatFactsSchema = z.object({
  system: z.string().max(MAX_SYSTEM_PROMPT).optional().describe('The system prompt, if all have the same.'),
  hasTools: z.literal(true).optional().describe('Set if any offers tools.'),
  hasReasoning: z.literal(true).optional().describe('Set if any answer has reasoning.'),
})

export type ChatFacts = z.infer<typeof chatFactsSchema>

const sourceList = z.array(z.strictObject({ path: z.string().min(1), weight: z.number().positive() })).min(1)

/** A list becomes a string. Unlike `transform`, `overwrite` leaves the key's default in the manual. */
const corpusSchema = z
  .union([z.string(), sourceList], {
    error: 'write a path, or a list such as [{ path: web, weight: 0.7 }, { path: books, weight: 0.3 }]',
  })
  .overwrite((given) =>
    Array.isArray(given) ? corpusOf(given.map(({ path: corpus, weight }) => ({ corpus, weight }))) : given,
  ) as z.ZodType<string>

export const dataSchema = z.strictObject({
  corpus: corpusSchema
    .default('builtin')
    .describe(
      'The dataset: `builtin`; a path or pattern for text, documents, tables, JSON or Parquet files, optionally compressed with gzip or zstd; `hf://OWNER/NAME` for a Hugging Face dataset; files of token ids; several of these with weights, as `web=0.7,books=0.3` or as a list of `{ path, weight }`; for a resnet, a folder with CIFAR-10 or MNIST.',
    ),
  at: z
    .literal('home')
    .optional()
    .describe(
      'Set to `home` for a federated run: each site trains on its own private dataset, which is not sent to the others. By default all peers train on the same dataset, and any member can download it.',
    ),
  shares: z
    .enum(['size', 'equal', 'speed'])
    .optional()
    .describe(
      'How the sites of a federated run share the steps: by the `size` of their datasets, the default; in `equal` parts; or by the `speed` of their machines, so that none waits.',
    ),
  homeSteps: z
    .number()
    .int()
    .nonnegative()
    .optional()
    .describe(
      'Minimum number of steps for a site with few, short answers, if a federated run chooses its own number of epochs and shares steps by `size`. A new fine-tune sets 150; 0 shares strictly by size.',
    ),
  leastTokens: count
    .optional()
    .describe(
      'Minimum number of tokens in a round of a federated run, because smaller updates reveal more of the data; 1,024 by default.',
    ),
  subset: z
    .string()
    .min(1)
    .optional()
    .describe('Subset of the dataset: a configuration in its card, or a folder.'),
  split: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Split or sheet to train on, or several with commas between them. By default the training split, and never test data.',
    ),
  validationSplit: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Split or sheet to validate on, or several with commas between them. By default the validation split, or else the test split.',
    ),
  column: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Column or field of tables, JSON and Parquet files that holds the text or conversations; `text` by default.',
    ),
  promptColumn: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Column or field with the prompts, several with commas between them, or a Jinja template over the columns. With `answerColumn`, it makes each row a conversation.',
    ),
  answerColumn: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Column or field with the answers or labels to learn, a path such as `answers.text`, or a template.',
    ),
  classes: z
    .enum(['names', 'numbers'])
    .optional()
    .describe(
      "Whether classes and the answers of a quiz are learned as `names` and letters, the default, or as the `numbers` that the files store. `--from` a run keeps that run's choice.",
    ),
  speaker: z
    .string()
    .min(1)
    .optional()
    .describe('The person to imitate in WhatsApp chats, which are then read as conversations.'),
  noise: z
    .enum(['drop', 'keep'])
    .optional()
    .describe(
      'Whether to `drop` base64, SVG and pasted mail headers from texts, the default, or to `keep` them.',
    ),
  template: z
    .string()
    .min(1)
    .max(100_000)
    .optional()
    .describe(
      'Jinja template that turns conversations into text. Defaults to the template of the model that the run starts from, or else to ChatML.',
    ),
  templateVariables: z
    .record(z.string().regex(/^[A-Za-z_]\w*$/), z.union([z.boolean(), z.number(), z.string().max(10_000)]))
    .optional()
    .describe(
      'Variables of the chat template, such as `{ enable_thinking: false }`. They are written into the template, so exports keep them.',
    ),
  tokenizer: z
    .string()
    .min(1)
    .default('byte')
    .describe(
      'How text is split into tokens: `byte`, `gpt2`, or the path of a `tokenizer.json` that came with a model or was trained by `skein tokenizer train`.',
    ),
  specialTokens: specialTokensSchema
    .optional()
    .describe("Special tokens. `--from` takes them from the model's files, and exports keep them."),
  documentMask: z
    .union([z.boolean(), id])
    .optional()
    .describe(
      "Whether a token of plain text attends only to its own document. By default attention crosses the documents in a sequence. Documents end with the tokenizer's end token, or with the token whose id you give in place of `true`.",
    ),
  tokens: count
    .optional()
    .describe(
      'Streams the dataset, whatever its size, and counts this many tokens as an epoch. A run that goes on beyond them reads unseen tokens for as long as there are any. By default an epoch is the whole dataset.',
    ),
  heldOut: z
    .number()
    .min(0)
    .max(0.5)
    .default(0.05)
    .describe(
      'Fraction of the dataset that is held out as the validation set, unless the dataset has its own test set. With 0, all examples are used for training and there is no validation.',
    ),
  shards: count
    .default(8)
    .describe(
      'Number of shards that the dataset is split into. It is fixed for the run. The recipe takes one for up to 16 million tokens. Without the recipe it must be at least the number of workers expected.',
    ),
  sampling: z
    .enum(['behind', 'size'])
    .default('behind')
    .describe(
      'How the shard for a round is chosen: `behind` prefers shards that have had less than their share of training (Eq. 2); `size` draws by size alone, for comparison.',
    ),
})

export type DataConfig = z.infer<typeof dataSchema>

/** Without held-out data, no loss can judge a version, a contribution or a merge. */
export const hasHeldOut = ({ data }: { readonly data: DataConfig }): boolean => data.heldOut > 0
