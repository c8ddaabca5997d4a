// Byte-level BPE whose tokens are numbered in the order of their merges, like GPT-2's and those that skein
// trains: it always merges the neighbouring pair whose token has the lowest id.
import { BytePairEncodingCore } from 'gpt-tokenizer/BytePairEncodingCore'
import { R50K_TOKEN_SPLIT_REGEX } from 'gpt-tokenizer/encodingParams/constants'
import { type TokenArray, tokensFrom } from '../../base/tokens.js'
import { type ByteLevelVocabulary, byteLevelJson, type Merge, type TokenBytes } from './byte-level.js'
import { asText, endTokenAmong, knownIds, needsWide, type Tokenizer } from './tokenizer.js'

export type RankedVocabulary = Omit<ByteLevelVocabulary, 'merges'>

export class RankedBpe implements Tokenizer {
  readonly vocabulary: number
  readonly endOfText: number | null
  readonly unknown = null
  readonly #core: BytePairEncodingCore
  /** Special tokens, which are recognised when a text contains them. */
  readonly #written: Set<string>

  constructor(
    readonly name: string,
    private readonly ranked: RankedVocabulary,
    private text: string | null = null,
  ) {
    const { tokens, special } = ranked
    this.vocabulary = tokens.length + special.length
    this.#written = new Set(special)
    const ids = new Map(special.map((token, i) => [token, tokens.length + i]))
    this.endOfText = endTokenAmong(ids)
    this.#core = new BytePairEncodingCore({
      bytePairRankDecoder: tokens.map((token) => textOf(token) ?? Array.from(token)),
      specialTokensEncoder: ids,
      tokenSplitRegex: R50K_TOKEN_SPLIT_REGEX,
    })
  }

  json(): string {
    const { tokens, special } = this.ranked
    this.text ??= byteLevelJson({ tokens, merges: mergesOf(tokens) ?? [], special })
    return this.text
  }

  encode(text: string | Uint8Array): TokenArray {
    return tokensFrom(needsWide(this.vocabulary), this.#core.encodeNative(asText(text), this.#written))
  }

  decode(ids: Iterable<number>): string {
    return this.#core.decodeNative(knownIds(ids, this.vocabulary))
  }
}

export const endOfTextToken = '<|endoftext|>'

/**
 * The two parts from which each multi-byte token was merged, found by applying all earlier merges to its
 * bytes. Null if more than two parts remain, which a single merge cannot join.
 */
export function mergesOf(tokens: readonly TokenBytes[]): Merge[] | null {
  const ranks = new Map(tokens.map((token, id) => [keyOf(token), id]))
  const merges: Merge[] = []
  for (const [id, token] of tokens.entries()) {
    if (token.length === 1) continue
    const [left, right, ...more] = merged(keyOf(token), ranks, id)
    if (more.length > 0) return null
    merges.push([bytesOfKey(left), bytesOfKey(right)])
  }
  return merges
}

/** Merges the bytes of a token, using only tokens with ids below `limit`. */
function merged(key: string, ranks: ReadonlyMap<string, number>, limit: number): string[] {
  const parts = [...key]
  while (parts.length > 2) {
    let lowest = limit
    let at = -1
    for (let i = 0; i + 1 < parts.length; i++) {
      const rank = ranks.get(parts[i] + parts[i + 1]) ?? limit
      if (rank >= lowest) continue
      lowest = rank
      at = i
    }
    if (at < 0) break
    parts.splice(at, 2, parts[at] + parts[at + 1])
  }
  return parts
}

/** Turns bytes into a string with one character each, for use as a map key. */
const keyOf = (token: TokenBytes): string => String.fromCharCode(...Array.from(token))
const bytesOfKey = (key: string): number[] => Array.from(key, (character) => character.charCodeAt(0))

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Decodes a token's bytes; null if they are not valid UTF-8 by themselves. */
function textOf(token: TokenBytes): string | null {
  try {
    return utf8.decode(Uint8Array.from(token))
  } catch {
    return null
  }
}
