// The size of the global batch, the workers' shares of it, and the settings that depend on them.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { sum } from '../../../src/base/statistics.js'
import { runDifference } from '../../../src/peer/upgrade/run-difference.js'
import { batchShares, betasFor } from '../../../src/protocol/recipe/global-batch.js'
import { withRecipe } from '../../../src/protocol/recipe/optimizer.js'
import { defaultSteps } from '../../../src/protocol/recipe/round-length.js'
import { tuningFor } from '../../../src/protocol/recipe/tuning.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

const data = { fixed: 0.2, conversations: 8 }
const sharesOf = (speeds: number[], batches: number) =>
  batchShares(speeds, batches, data).map(({ share }) => share)

describe('The global batch', () => {
  it('is sqrt(C n f / (1 - f)), and is shared in proportion to speed', () => {
    // C = 675 / 75 = 9
    assert.deepEqual(sharesOf([2, 2, 2, 1, 1], 675), [0.75, 0.75, 0.75, 0.375, 0.375])
  })

  it('is small enough for a short run to take 120 steps, and uses at most one machine per conversation', () => {
    const shares = sharesOf(new Array(12).fill(1), 150)
    assert.deepEqual([150 / sum(shares), ...shares.slice(-3)], [120, 1 / 8, 0, 0])
  })

  it('always includes the fastest machine, with shares that follow speed and are 0 or at least one conversation', async () => {
    const speeds = fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 1, maxLength: 40 })
    await fc.assert(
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

  it('keeps the half-life of the default beta2 in tokens (arXiv 2507.07101)', () => {
    assert.ok(Math.abs(betasFor(runSchema.parse({}), 1 / 4).beta2 ** 4 - 0.95) < 1e-12)
  })

  it('lowers beta1, but keeps the betas that a user has set', () => {
    const inner = { beta1: 0.8, beta2: 0.99 }
    assert.equal(betasFor(runSchema.parse({}), 1 / 4).beta1, 0.5)
    assert.deepEqual(betasFor(runSchema.parse({ inner }), 1 / 4), inner)
  })

  it('keeps betas that a user has set to their defaults, and still recognises a stored run of that file', () => {
    const written = { recipe: 'auto', inner: { beta1: 0.9, beta2: 0.95 } }
    const run = withRecipe(runSchema.parse(written), written)
    const stored = { ...run, given: [] }
    assert.deepEqual(betasFor(run, 1 / 4), written.inner)
    assert.equal(betasFor(stored, 1 / 4).beta1, 0.5)
    assert.equal(runDifference(JSON.stringify(stored), JSON.stringify(run)), '')
  })
})

describe('The epochs of a split batch', () => {
  /** Returns the epoch factor for four workers, in a run that has `length` steps before the factor is applied. */
  const factorOf = (localSteps: number, done: number, epochFactor?: number, length = 120) =>
    tuningFor({
      run: runSchema.parse({ recipe: 'auto', inner: { split: true }, localSteps, given: ['localSteps'] }),
      parameters: 1e6,
      tokensPerStep: 200,
      workers: new Array(4).fill({ speed: 1, overhead: 0, batch: 0.25 }),
      pause: 0,
      epochFactor,
      horizon: { by: 'epochs', done, perRound: defaultSteps / length / (epochFactor ?? 1) },
    }).epochFactor ?? 1

  it('grow by (24 / rounds)^0.3, unless the user has set them', () => {
    assert.deepEqual(
      [5, 10, 20].map((steps) => factorOf(steps, 0, 1)),
      [1, 1.2, 1.5],
    )
    assert.equal(factorOf(20, 0), 1)
  })

  it('do not grow if the run has few rounds only because it is short', () =>
    assert.equal(factorOf(2, 0, 1, 26), 1))

  it('fall again if a link recovers, as far as that leaves room for the decay of the learning rate', () => {
    assert.deepEqual(
      [0.1, 0.32, 0.5].map((done) => factorOf(5, done, 1.5)),
      [1, 1.2, 1.5],
    )
  })

  it('do not grow once the learning rate decays', () => assert.equal(factorOf(20, 0.5, 1), 1))
})
