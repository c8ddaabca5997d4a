// Recognises a tokenizer.json with byte-level BPE whose tokens are numbered in the order of the merges, like
// GPT-2's.
import * as z from 'zod'
import { bytesOf, type TokenBytes, toByteLevelText } from './byte-level.js'
import { mergesOf, type RankedVocabulary } from './ranked-bpe.js'

const none = z.literal([null, '']).optional()
const off = z.literal([null, '', false]).optional()

/** Accepts only GPT-2's settings; files with any others are left to the library. */
const rankedSchema = z.object({
  normalizer: none,
  pre_tokenizer: z.object({
    type: z.literal('ByteLevel'),
    add_prefix_space: z.literal(false),
    use_regex: z.literal(true).optional(),
  }),
  decoder: z.object({ type: z.literal('ByteLevel') }),
  added_tokens: z.array(
    z.object({ id: z.number(), content: z.string(), single_word: off, lstrip: off, rstrip: off }),
  ),
  model: z.object({
    type: z.literal('BPE').default('BPE'),
    dropout: none,
    continuing_subword_prefix: none,
    end_of_word_suffix: none,
    byte_fallback: off,
    ignore_merges: off,
    vocab: z.record(z.string(), z.number()),
    merges: z.array(z.union([z.string(), z.tuple([z.string(), z.string()])])),
  }),
})

/** Extracts the ranked vocabulary from a tokenizer.json; null if encoding by ranks would give different ids. */
export function rankedVocabulary(json: object): RankedVocabulary | null {
  // Most files differ in their settings, which take far less time to check than the vocabulary.
  if (!rankedSchema.omit({ model: true }).safeParse(json).success) return null
  const { data } = rankedSchema.safeParse(json)
  if (data === undefined) return null
  const { vocab, merges } = data.model
  const special = [...data.added_tokens].sort((a, b) => a.id - b.id)
  const isSpecial = new Set(special.map(({ content }) => content))
  const tokens: TokenBytes[] = []
  for (const [token, id] of Object.entries(vocab)) {
    const bytes = isSpecial.has(token) ? [] : bytesOf(token)
    if (bytes === null) return null
    if (bytes.length > 0) tokens[id] = bytes
  }
  const areLast = special.every(({ id }, i) => id === tokens.length + i)
  if (!areLast || !isWhole(tokens)) return null
  return isSame(tokens, merges) ? { tokens, special: special.map(({ content }) => content) } : null
}

/** Whether every id has a token, and every byte is one. */
const isWhole = (tokens: readonly TokenBytes[]): boolean =>
  Object.keys(tokens).length === tokens.length && tokens.filter(({ length }) => length === 1).length === 256

/** Whether the merges derived from the ids equal those in the file, in the same order. */
function isSame(tokens: readonly TokenBytes[], merges: readonly (string | readonly string[])[]): boolean {
  const own = mergesOf(tokens)?.map((pair) => pair.map(toByteLevelText).join(' '))
  const given = merges.map((merge) => (typeof merge === 'string' ? merge : merge.join(' ')))
  return own?.join('\n') === given.join('\n')
}
