// Whether two tokenizers assign the same ids to the same tokens, however their files are written.
import * as z from 'zod'
import type { Tokenizer } from './tokenizer.js'

/** The parts of a tokenizer.json that define what the ids mean. */
const vocabularySchema = z.object({
  added_tokens: z.array(z.object({ id: z.number(), content: z.string() })).default([]),
  model: z.object({
    vocab: z.union([
      z.record(z.string(), z.number()),
      // Some models list tokens in the order of their ids, each with its score.
      z.array(z.tuple([z.string(), z.number()])).transform((pairs) => {
        return Object.fromEntries(pairs.map(([token], id) => [token, id]))
      }),
    ]),
  }),
})

export function sameTokens(one: Tokenizer, other: Tokenizer): boolean {
  if (one.name === other.name) return true
  if (one.vocabulary !== other.vocabulary) return false
  const [left, right] = [idsOf(one), idsOf(other)]
  return left.size === right.size && [...left].every(([token, id]) => right.get(token) === id)
}

/** The id of each token, by its spelling in the tokenizer.json. */
export function idsOf(tokenizer: Tokenizer): ReadonlyMap<string, number> {
  const { added_tokens, model } = vocabularySchema.parse(JSON.parse(tokenizer.json()))
  const added = added_tokens.map(({ content, id }) => [content, id] as const)
  return new Map([...Object.entries(model.vocab), ...added])
}
