// The passes and weights of homes with texts of different sizes.
import assert from 'node:assert/strict'
import { homeWeight, quotasOf } from '../../../src/protocol/outer/home-shares.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

const run = runSchema.parse({ data: { at: 'home' } })
const homesOf = (...sizes: number[]) =>
  quotasOf(
    sizes.map((passSteps) => ({
      text: { tokens: 512 * passSteps, passSteps, examples: 1, revision: 0 },
      steps: 0,
    })),
    run,
    { epochs: 'auto' },
  )

describe('Homes', () => {
  it('give the largest text the steps of one machine on all texts, within four times its passes', () => {
    const alone = homesOf(40).auto
    assert.equal(homesOf(20, 15, 5).auto, 2 * alone)
    assert.equal(homesOf(...Array(10).fill(4)).auto, 4 * alone)
  })

  it('weigh a small text more, up to a bound, unless the model is trained already', () => {
    const { quotas } = homesOf(1_000, 100, 1)
    const weights = (isWarm: boolean) => quotas.map((_, own) => homeWeight(quotas, own, isWarm).toFixed(1))
    assert.deepEqual(weights(false), ['0.5', '1.4', '2.0'])
    assert.deepEqual(weights(true), ['0.5', '0.5', '0.5'])
  })
})
