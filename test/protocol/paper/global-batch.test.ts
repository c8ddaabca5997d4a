// The global batch and its shares.
import assert from 'node:assert/strict'
import fc from 'fast-check'
import { sum } from '../../../src/base/statistics.js'
import { batchShares, beta2For } from '../../../src/protocol/outer/recipe/global-batch.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

const data = { fixed: 0.2, conversations: 8 }
const sharesOf = (speeds: number[], batches: number) =>
  batchShares(speeds, batches, data).map(({ share }) => share)

describe('The global batch', () => {
  it('is sqrt(C n f / (1 - f)), divided by speed', () => {
    // C = 675 / 75 = 9
    assert.deepEqual(sharesOf([2, 2, 2, 1, 1], 675), [0.75, 0.75, 0.75, 0.375, 0.375])
  })

  it('leaves a short run 120 steps, and no work for more machines than it has conversations', () => {
    const shares = sharesOf(new Array(12).fill(1), 150)
    assert.deepEqual([150 / sum(shares), ...shares.slice(-3)], [120, 1 / 8, 0, 0])
  })

  it('gives the fastest machine work, and none more than a faster one or less than a conversation', () => {
    const speeds = fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 1, maxLength: 40 })
    fc.assert(
      fc.property(speeds, fc.oneof(fc.nat(5_000), fc.constant(Infinity)), (some, batches) => {
        const shares = sharesOf(
          some.toSorted((a, b) => b - a),
          batches,
        )
        assert.ok(some.length === 1 ? shares[0] === 1 : shares[0] > 0)
        assert.ok(
          shares.every((share, i) => share <= (shares[i - 1] ?? 1) && (share === 0 || share >= 1 / 8)),
        )
      }),
    )
  })

  it("keeps the half-life of beta2 in tokens (arXiv 2507.07101), unless it is the user's", () => {
    assert.ok(Math.abs(beta2For(runSchema.parse({}), 1 / 4) ** 4 - 0.95) < 1e-12)
    assert.equal(beta2For(runSchema.parse({ inner: { beta2: 0.99 } }), 1 / 4), 0.99)
  })
})
