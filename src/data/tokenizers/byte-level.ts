// Byte-level BPE in the form of a tokenizer.json, where every byte is written as a printable character.

/** The bytes of a token. */
export type TokenBytes = ArrayLike<number>

export type Merge = readonly [left: TokenBytes, right: TokenBytes]

export interface ByteLevelVocabulary {
  /** By id. */
  readonly tokens: readonly TokenBytes[]
  /** The parts of each merged token, the first merge first. */
  readonly merges: readonly Merge[]
  /** Special tokens, which follow the others and are not merged from them. */
  readonly special: readonly string[]
}

/**
 * Same mapping as GPT-2's byte encoder: printable Latin-1 bytes map to themselves, the others to U+0100 and
 * up.
 */
const isPrintable = (byte: number): boolean =>
  (byte >= 0x21 && byte <= 0x7e) || (byte >= 0xa1 && byte !== 0xad)
const others = Array.from({ length: 256 }, (_, byte) => byte).filter((byte) => !isPrintable(byte))
const characters = Array.from({ length: 256 }, (_, byte) =>
  String.fromCharCode(isPrintable(byte) ? byte : 0x100 + others.indexOf(byte)),
)
const bytesByCharacter = new Map(characters.map((character, byte) => [character, byte]))

export const toByteLevelText = (token: TokenBytes): string =>
  Array.from(token, (byte) => characters[byte]).join('')

/** Decodes a token from the byte-level alphabet; null if it has characters outside that alphabet. */
export function bytesOf(text: string): number[] | null {
  const bytes = Array.from(text, (character) => bytesByCharacter.get(character) ?? -1)
  return bytes.includes(-1) ? null : bytes
}

/** Splits a text into words before merging, like GPT-2. A vocabulary without merges does not need that. */
const byteLevel = (words: boolean) => ({
  type: 'ByteLevel',
  add_prefix_space: false,
  trim_offsets: true,
  use_regex: words,
})

export function byteLevelJson({ tokens, merges, special }: ByteLevelVocabulary): string {
  return JSON.stringify({
    version: '1.0',
    truncation: null,
    padding: null,
    added_tokens: special.map((content, i) => ({
      id: tokens.length + i,
      content,
      single_word: false,
      lstrip: false,
      rstrip: false,
      normalized: false,
      special: true,
    })),
    normalizer: null,
    pre_tokenizer: byteLevel(merges.length > 0),
    post_processor: null,
    decoder: byteLevel(true),
    model: {
      type: 'BPE',
      dropout: null,
      unk_token: null,
      continuing_subword_prefix: null,
      end_of_word_suffix: null,
      fuse_unk: false,
      byte_fallback: false,
      ignore_merges: false,
      vocab: Object.fromEntries([...tokens.map(toByteLevelText), ...special].map((token, id) => [token, id])),
      merges: merges.map((pair) => pair.map(toByteLevelText)),
    },
  })
}
