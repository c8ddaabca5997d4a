// The tokenizer without a vocabulary of its own: each UTF-8 byte is a token.

import { byteLevelJson } from './byte-level.js'
import { asText, knownIds, type Tokenizer } from './tokenizer.js'

const vocabulary = 256

export const byteTokenizer: Tokenizer = {
  name: 'byte',
  vocabulary,
  endOfText: null,
  unknown: null,
  json: () =>
    byteLevelJson({
      tokens: Array.from({ length: vocabulary }, (_, byte) => [byte]),
      merges: [],
      special: [],
    }),
  encode: (text) => new Uint16Array(typeof text === 'string' ? new TextEncoder().encode(text) : text),
  decode: (ids) => asText(Uint8Array.from(knownIds(ids, vocabulary))),
}
