// Text printed token by token must equal the whole text.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { TextStream } from '../../../src/data/tokenizers/text-stream.js'
import { anyText } from '../../support/any-text.js'

describe('Text printed token by token', () => {
  const shown = (tokens: Iterable<number>) => {
    const stream = new TextStream(byteTokenizer)
    const pieces = Array.from(tokens, (token) => stream.add(token))
    return [...pieces, stream.end()]
  }

  it('adds up to the whole text, whatever the tokens', async () => {
    const anyTokens = fc.oneof(
      anyText.map((text) => byteTokenizer.encode(text)),
      fc.uint8Array(),
    )
    await fc.assert(
      fc.property(anyTokens, (tokens) => {
        assert.equal(shown(tokens).join(''), byteTokenizer.decode(tokens))
      }),
    )
  })

  it('holds a character back until it is complete', () => {
    assert.deepEqual(shown(byteTokenizer.encode('a€b')), ['a', '', '', '€', 'b', ''])
  })
})
