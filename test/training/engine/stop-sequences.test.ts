// Generated text ends with a sequence of tokens that is not part of the output.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { StopSequences } from '../../../src/training/engine/generation/continuation.js'

/** The output for a text that is generated token by token. */
function told(text: readonly number[], endings: readonly (readonly number[])[]): readonly number[] {
  const end = new StopSequences(endings)
  const known: number[] = []
  for (const token of text) {
    const some = end.add(token)
    if (some === null) return known
    known.push(...some)
  }
  return [...known, ...end.rest()]
}

describe('The ending of a text', () => {
  it('has one or more tokens, and tokens that only begin like it are output', () => {
    assert.deepEqual(told([1, 2, 3, 4, 5], [[3, 4]]), [1, 2])
    assert.deepEqual(told([1, 3, 3, 4, 5], [[3, 4], [9]]), [1, 3])
    assert.deepEqual(told([1, 3, 5, 3], [[3, 4]]), [1, 3, 5, 3])
    assert.deepEqual(told([1, 9, 5], [[3, 4], [9]]), [1])
  })

  it('keeps everything before it in the output', async () => {
    const token = fc.integer({ min: 0, max: 2 })
    const endings = fc.array(fc.array(token, { minLength: 1, maxLength: 3 }), { maxLength: 3 })
    const law = fc.property(fc.array(token, { maxLength: 12 }), endings, (text, all) => {
      const isEnded = (end: number) =>
        all.some((ending) => text.slice(0, end).join('').endsWith(ending.join('')) && ending.length <= end)
      const end = text.findIndex((_, i) => isEnded(i + 1))
      const shown = told(text, all)
      assert.deepEqual(shown, text.slice(0, shown.length))
      if (end < 0) assert.equal(shown.length, text.length)
      else assert(shown.length <= end && !isEnded(shown.length))
    })
    await fc.assert(law)
  })
})
