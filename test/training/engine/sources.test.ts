import assert from 'node:assert/strict'
import { createDataLoader } from '../../../src/protocol/inner/reading.js'
import { measure } from '../../../src/training/engine/measuring.js'

describe('The validation of a mixture', () => {
  const context = 4
  const lengths = { web: 400, tiny: 3, code: 90 }
  /** All tokens of a source are its length, which also stands for the loss on them. */
  const heldOut = Uint16Array.from(Object.values(lengths).flatMap((length) => Array(length).fill(length)))

  function validate(shares: readonly number[], batches: number) {
    const sources = Object.entries(lengths).map(([name, heldOutTokens], at) => ({
      ...{ name, heldOutTokens },
      share: shares[at],
    }))
    const held = createDataLoader({ train: heldOut, heldOut, sources }, context + 1).heldOut(2, batches)
    const evaluate = async (tokens: Int32Array) => {
      assert.equal(new Set(tokens).size, 1, 'a batch has two sources')
      return { loss: tokens[0] }
    }
    return measure(held, { rowLength: context + 1, predictions: context }, () => {}, evaluate)
  }

  it('has a loss for each source that holds out a sequence, and their mean by share', async () => {
    assert.deepEqual(await validate([0.125, 0.5, 0.375], 6), {
      loss: 0.25 * 400 + 0.75 * 90,
      tokens: 2 * 2 * 2 * context,
      sources: { web: 400, code: 90 },
    })
  })

  it('measures a source whatever its weight is, and however few the batches are', async () => {
    assert.deepEqual((await validate([0.998, 0.001, 0.001], 1)).sources, { web: 400, code: 90 })
  })
})
