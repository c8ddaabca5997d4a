// The interface of all tokenizers: text to token ids and back.
import type { TokenArray } from '../../base/tokens.js'
import type { SpecialTokens } from '../../protocol/swarmfile/data-schema.js'

export interface Tokenizer {
  /** `byte`, `gpt2`, or the hash of its file: equal names mean equal tokens on every machine. */
  readonly name: string
  /** Number of ids; every id is smaller. */
  readonly vocabulary: number
  /** Id of the token between documents; null if there is none. */
  readonly endOfText: number | null
  /** Id of the token that it puts before a plain text (BOS); absent if it puts none. `encode` leaves it out. */
  readonly startOfText?: number
  /** The special tokens of its model, if that names any. */
  readonly special?: SpecialTokens
  /** Every token that ends a text, if there may be more than `endOfText`. */
  readonly ends?: readonly number[]
  /** Id of the token for unknown characters; null if every byte has a token. */
  readonly unknown: number | null
  /**
   * The text of a `tokenizer.json` for Hugging Face's libraries, so that other programs can use a model of
   * these tokens.
   */
  json(): string
  /**
   * Encodes a text, given as a string or as UTF-8. A special token written out in the text becomes that token.
   *
   * @param continues whether this continues a text: some tokenizers insert something at the start of each one
   */
  encode(text: string | Uint8Array, continues?: boolean): TokenArray
  /**
   * Decodes token ids. Invalid UTF-8, such as half a character, becomes U+FFFD.
   *
   * @throws RangeError for an id outside the vocabulary
   */
  decode(ids: Iterable<number>): string
}

/** Names that models give to the token that ends a document, the most likely first. */
const endings = ['<|endoftext|>', '</s>', '<|end_of_text|>', '<eos>', '[EOS]', '<EOS>', '<|eos|>', '[SEP]']

/** The end token by its name. One that a tokenizer.json appends to each text takes its place. */
export const endTokenAmong = (ids: ReadonlyMap<string, number>): number | null =>
  endings.map((name) => ids.get(name)).find((id) => id !== undefined) ?? null

/** A tokenizer that differs from another one in some respects. */
export function overrideTokenizer(tokenizer: Tokenizer, changes: Partial<Tokenizer>): Tokenizer {
  const { name, vocabulary, endOfText, startOfText, special, ends, unknown } = tokenizer
  return {
    ...{ name, vocabulary, endOfText, startOfText, special, ends, unknown },
    json: () => tokenizer.json(),
    encode: (text, continues) => tokenizer.encode(text, continues),
    decode: (ids) => tokenizer.decode(ids),
    ...changes,
  }
}

/** The context kept where two texts meet, in characters or bytes. No special token or relevant word is longer. */
export const BOUNDARY = 48

/**
 * Returns the tokens that a text has within `before + text`, or null if a token would span both. They depend on
 * `before`, since some tokenizers add a space after a special token, or drop whitespace there.
 */
export function tokensAfter(tokenizer: Tokenizer, before: string, text: string): TokenArray | null {
  const [start, whole] = [tokenizer.encode(before), tokenizer.encode(before + text)]
  return start.every((id, i) => id === whole[i]) ? whole.slice(start.length) : null
}

/** Whether the tokens need more than two bytes each. */
export const needsWide = (vocabulary: number): boolean => vocabulary > 2 ** 16

/** @throws RangeError that names the first id outside the vocabulary */
export function knownIds(ids: Iterable<number>, vocabulary: number): number[] {
  return Array.from(ids, (id) => {
    if (Number.isInteger(id) && id >= 0 && id < vocabulary) return id
    throw new RangeError(`token ${id} is not one of the tokenizer's ${vocabulary} tokens`)
  })
}

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })

/** Decodes UTF-8 and keeps a byte order mark. */
export const asText = (text: string | Uint8Array): string =>
  typeof text === 'string' ? text : utf8.decode(text)
