// The tokens to which a model gives a role: those that begin, end and pad its texts.

import * as z from 'zod'
import { memoized } from '../../base/memoized.js'
import { type TokenArray, tokensFrom } from '../../base/tokens.js'
import type { SpecialTokens } from '../../protocol/swarmfile/data-schema.js'
import { dataError } from '../data-error.js'
import { asText, needsWide, overrideTokenizer, type Tokenizer } from './tokenizer.js'

/** The tokenizer as a model with these special tokens uses it. @throws UserError for an unknown id */
export function withSpecialTokens(tokenizer: Tokenizer, special: SpecialTokens | undefined): Tokenizer {
  if (special === undefined) return tokenizer
  const { vocabulary } = tokenizer
  const unknown = Object.values(special)
    .flat()
    .find((id) => id >= vocabulary)
  if (unknown !== undefined)
    throw dataError(
      `run.data.specialTokens names token ${unknown}, but the tokenizer has only ${vocabulary} tokens`,
      'use the ids of its tokenizer.json, or leave out run.data.specialTokens',
    )
  const ends = [...new Set([...(special.eos ?? []), ...endsOf(tokenizer)])]
  return overrideTokenizer(tokenizer, { special, ends, endOfText: ends[0] ?? null })
}

/** Every token at which generating stops. */
export const endsOf = ({ ends, endOfText }: Tokenizer): readonly number[] =>
  ends ?? (endOfText === null ? [] : [endOfText])

const endTokenName = memoized((tokenizer: Tokenizer): string =>
  tokenizer.endOfText === null ? '' : tokenizer.decode([tokenizer.endOfText]),
)

/**
 * Whether a record merely mentions the end token. One that also ends with it was written for this tokenizer, for example
 * by a chat template, and means the token itself.
 */
export function mentionsEndToken(tokenizer: Tokenizer, text: string): boolean {
  const name = endTokenName(tokenizer)
  return name.length > 1 && text.includes(name) && !text.trimEnd().endsWith(name)
}

/** Encodes a text in parts that end inside each name of the end token, so that these become ordinary tokens. */
function withQuotedEnd(tokenizer: Tokenizer, text: string, continues: boolean): TokenArray {
  const name = endTokenName(tokenizer)
  const cut = Math.max(1, name.search(/\w/))
  const parts = text
    .split(name)
    .map(
      (part, i, all) =>
        (i > 0 ? name.slice(cut) : '') + part + (i < all.length - 1 ? name.slice(0, cut) : ''),
    )
  const ids = parts.flatMap((part, i) => [...tokenizer.encode(part, continues || i > 0)])
  return tokensFrom(needsWide(tokenizer.vocabulary), ids)
}

/**
 * Encodes plain text, after BOS if the tokenizer adds one and the text does not begin with it anyway.
 * Conversations are not plain: their template decides.
 *
 * @param continues whether this continues a text
 * @param quotesEnd whether the name of the end token is ordinary text
 */
export function plainTokens(
  tokenizer: Tokenizer,
  text: string | Uint8Array,
  continues = false,
  quotesEnd = false,
): TokenArray {
  const { startOfText, vocabulary } = tokenizer
  const tokens = quotesEnd
    ? withQuotedEnd(tokenizer, asText(text), continues)
    : tokenizer.encode(text, continues)
  if (continues || startOfText === undefined || tokens[0] === startOfText) return tokens
  return tokensFrom(needsWide(vocabulary), [startOfText, ...tokens])
}

/** The id of a text that is exactly one token; null for any other. */
export function singleToken(tokenizer: Tokenizer, text: string): number | null {
  const tokens = tokenizer.encode(text, true)
  return tokens.length === 1 ? tokens[0] : null
}

const addedSchema = z.object({
  added_tokens: z.array(z.object({ id: z.number(), content: z.string(), special: z.boolean().nullish() })),
})

/** The tokens that were added to the vocabulary, except for runs of whitespace. */
export const addedTokensOf = memoized((tokenizer: Tokenizer) =>
  (addedSchema.safeParse(JSON.parse(tokenizer.json())).data?.added_tokens ?? []).filter(({ content }) =>
    /[^\s▁]/.test(content),
  ),
)
