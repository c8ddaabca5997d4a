// What a tab gives its model to write from.
import assert from 'node:assert/strict'
import { chatml } from '../../../src/data/chat/chatml.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { requestFor } from '../../../src/peer/tab/peer/prompt.js'

describe("The prompt of a tab's user", () => {
  const textOf = (tokens: readonly number[]) => byteTokenizer.decode([...tokens])

  it('is continued as it is by a model without a chat template', async () => {
    assert.equal(textOf((await requestFor('The goose', byteTokenizer, undefined)).prompt), 'The goose')
  })

  it('is a question to a chat model, which stops at the end of its answer', async () => {
    const { prompt, endings = [] } = await requestFor('Who flies?', byteTokenizer, chatml)
    assert.equal(textOf(prompt), '<|im_start|>user\nWho flies?<|im_end|>\n<|im_start|>assistant\n')
    assert.equal(textOf(endings[0]), '<|im_end|>')
  })
})
