// Remembering the ids of words must never change the ids that Hugging Face's library gives.
import assert from 'node:assert/strict'
import { Tokenizer as Library } from '@huggingface/tokenizers'
import * as fc from 'fast-check'
import { RankedBpe } from '../../../src/data/tokenizers/ranked-bpe.js'
import { trainBpe } from '../../../src/data/tokenizers/train.js'
import { encoderWithWordCache } from '../../../src/data/tokenizers/word-cache.js'
import { anyCharacter } from '../../support/characters.js'

const fragments = [
  'geese',
  ' geese',
  ' Gänse',
  'a\u0308',
  "'ll",
  '2048',
  '²',
  '雁',
  ' ',
  '\n',
  '!',
  '<end>',
  '<END>',
  '<e',
  '\ud83e',
]
const anyText = fc.string({
  unit: fc.oneof(fc.constantFrom(...fragments), anyCharacter),
  maxLength: 40,
  size: 'max',
})
const trained = JSON.parse(
  new RankedBpe('trained', await trainBpe([fragments.join('').repeat(3)], 290)).json(),
)

const split = (Regex: string, behavior = 'Isolated', invert = false) => ({
  type: 'Split',
  pattern: { Regex },
  behavior,
  invert,
})
const words = split(' ?\\p{L}+| ?\\p{N}+| ?[^\\s\\p{L}\\p{N}]+|\\s+')
const toBytes = { type: 'ByteLevel', add_prefix_space: false, use_regex: false }
const steps = (...pretokenizers: readonly object[]) => ({
  pre_tokenizer: { type: 'Sequence', pretokenizers },
})
const end = { id: 300, content: '<end>', special: true }
const libraryWith = (changes: object) =>
  new Library({ ...trained, added_tokens: [end], ...steps(words, toBytes), ...changes }, {})

describe('The word cache of a tokenizer', () => {
  const kinds = {
    'single digits': steps(split('\\p{N}'), words, toBytes),
    'splits that remove text': steps(split('\\s+', 'Removed'), split('\\p{L}+', 'Removed', true), toBytes),
    'empty matches and a space before each word': steps(split('\\S*'), {
      ...toBytes,
      add_prefix_space: true,
    }),
    'a normalizer': { normalizer: { type: 'NFC' } },
    'added tokens that are normalized and strip spaces': {
      normalizer: { type: 'Lowercase' },
      added_tokens: [{ ...end, content: '<END>', normalized: true, lstrip: true, rstrip: true }],
    },
  }
  for (const [kind, changes] of Object.entries(kinds))
    it(`gives the library's ids with ${kind}`, async () => {
      const [encode, library] = [encoderWithWordCache(libraryWith(changes), 500)!, libraryWith(changes)]
      await fc.assert(
        fc.property(anyText, (text) => {
          assert.deepEqual(encode(text), library.encode(text, { add_special_tokens: false }).ids)
        }),
      )
    })

  it('merges a word only once, until it is full', () => {
    const library = libraryWith({})
    const merged: string[] = []
    library.model!.encode = (some: string[]) => {
      merged.push(...some)
      return some
    }
    encoderWithWordCache(library, 10)!(' one two one two six one')
    assert.deepEqual(merged, ['Ġone', 'Ġtwo', 'Ġsix', 'Ġone'])
  })

  it('is not used if the ids of a word may depend on its position', () => {
    const metaspace = { type: 'Metaspace', replacement: '▁', prepend_scheme: 'first' }
    for (const changes of [
      { pre_tokenizer: null },
      steps(metaspace, toBytes),
      { model: { ...trained.model, fuse_unk: true } },
    ])
      assert.equal(encoderWithWordCache(libraryWith(changes)), null)
  })
})
