// The built-in corpus, which stored runs pin.
import assert from 'node:assert/strict'
import { sha256 } from '../../src/base/node/sha256.js'
import { builtinCorpus } from '../../src/data/corpus/corpus.js'
import { wholeText } from './files.js'

describe('The built-in corpus', () => {
  it('has the bytes and the documents that stored runs were trained on', () => {
    const { text, documentStarts } = builtinCorpus()
    assert.equal(sha256(wholeText(text)), '6f29bf741f3c779b1b63938b9d0a69d826b88a7b0e4b27166ffa1af2dd47f601')
    assert.equal(
      sha256(Buffer.from(documentStarts.join())),
      'aa4e1383f14ba0b780ea2cae95dacc05507fd14663d99aef51601462fd231039',
    )
  })
})
