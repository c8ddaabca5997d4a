// Compares tokenizers by what their ids mean.
import assert from 'node:assert/strict'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { sameTokens } from '../../../src/data/tokenizers/same-tokens.js'
import type { Tokenizer } from '../../../src/data/tokenizers/tokenizer.js'

describe('Two tokenizers', () => {
  const like = (model: object, added: object[] = []): Tokenizer => ({
    ...byteTokenizer,
    name: JSON.stringify([model, added]),
    vocabulary: 3,
    json: () => JSON.stringify({ model, added_tokens: added }),
  })
  const three = like({ vocab: { a: 0, b: 1, c: 2 } })

  it('can have the same tokens even if their files are written differently', () => {
    assert.ok(sameTokens(three, like({ vocab: { c: 2, a: 0, b: 1 }, merges: [] })))
    assert.ok(sameTokens(three, like({ vocab: { a: 0, b: 1 } }, [{ id: 2, content: 'c' }])))
    assert.ok(
      sameTokens(
        three,
        like({
          vocab: [
            ['a', 0],
            ['b', -1],
            ['c', -2],
          ],
        }),
      ),
    )
  })

  it('differ if an id means another token, or if one has more tokens', () => {
    assert.ok(!sameTokens(three, like({ vocab: { a: 1, b: 0, c: 2 } })))
    assert.ok(!sameTokens(three, like({ vocab: { a: 0, b: 1 } })))
    assert.ok(!sameTokens(three, byteTokenizer))
  })
})
