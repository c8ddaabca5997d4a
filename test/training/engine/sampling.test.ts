// Drawing tokens from logits.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import type { Sampling } from '../../../src/protocol/ports/trainer.js'
import { sample } from '../../../src/training/engine/generation/sampling.js'

const logits = Float32Array.of(0, Math.log(2), Math.log(5))

describe('A sampled token', () => {
  it('is the most likely one at temperature 0', () => {
    assert.equal(sample(Float32Array.of(1, 7, 3), { temperature: 0 }, 0.999), 1)
  })

  it('follows the softmax of the logits', () => {
    const counts = [0, 0, 0]
    for (let i = 0; i < 800; i++) counts[sample(logits, { temperature: 1 }, (i + 0.5) / 800)] += 1
    assert.deepEqual(counts, [100, 200, 500])
  })

  it('is the most likely one more often at a lower temperature', () => {
    const counts = [0, 0, 0]
    for (let i = 0; i < 300; i++) counts[sample(logits, { temperature: 0.5 }, (i + 0.5) / 300)] += 1
    assert.deepEqual(counts, [10, 40, 250])
  })

  const drawn = (sampling: Partial<Sampling>) =>
    new Set(Array.from({ length: 100 }, (_, i) => sample(logits, { temperature: 1, ...sampling }, i / 100)))

  it('is one of the k most likely with top-k', () => {
    assert.deepEqual(drawn({ topK: 1 }), new Set([2]))
    assert.deepEqual(drawn({ topK: 2 }), new Set([1, 2]))
    assert.deepEqual(drawn({ topK: 9 }), new Set([0, 1, 2]))
  })

  it('belongs to the smallest set that reaches the share of top-p', () => {
    // Their shares are 1/8, 2/8 and 5/8.
    assert.deepEqual(drawn({ topP: 0.6 }), new Set([2]))
    assert.deepEqual(drawn({ topP: 0.65 }), new Set([1, 2]))
    assert.deepEqual(drawn({ topP: 0.9 }), new Set([0, 1, 2]))
    // Among the two most likely, the share of the first is 5/7.
    assert.deepEqual(drawn({ topK: 2, topP: 0.7 }), new Set([2]))
  })

  it('is always a token, whatever the logits', async () => {
    const anySampling = fc.record(
      {
        temperature: fc.constantFrom(0, 0.5, 1, 2),
        topK: fc.integer({ min: 1, max: 9 }),
        topP: fc.double({ min: 0.001, max: 1, noNaN: true }),
      },
      { requiredKeys: ['temperature'] },
    )
    const values = fc.array(fc.float({ noNaN: true, min: -(2 ** 99), max: 2 ** 99 }), {
      minLength: 1,
      maxLength: 9,
    })
    const draw = fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true })
    await fc.assert(
      fc.property(values, draw, anySampling, (list, uniform, sampling) => {
        const token = sample(Float32Array.from(list), sampling, uniform)
        assert.ok(token >= 0 && token < list.length)
      }),
    )
  })
})
