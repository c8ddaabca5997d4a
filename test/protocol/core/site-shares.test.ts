// Tests the epochs and weights of sites whose datasets differ in size.
import assert from 'node:assert/strict'
import { quotasOf, siteWeight } from '../../../src/protocol/outer/site-shares.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

const run = runSchema.parse({ data: { at: 'home' } })
const sitesOf = (...sizes: number[]) =>
  quotasOf(
    sizes.map((epochSteps) => ({
      text: { tokens: 512 * epochSteps, passSteps: epochSteps, examples: 1, revision: 0 },
      steps: 0,
    })),
    run,
    { epochs: 'auto' },
  )

describe('Site quotas', () => {
  it('give the largest dataset as many steps as one machine would take on all, up to four times its epochs', () => {
    const alone = sitesOf(40).auto
    assert.equal(sitesOf(20, 15, 5).auto, 2 * alone)
    assert.equal(sitesOf(...Array(10).fill(4)).auto, 4 * alone)
  })

  it('give more steps to a small dataset with short answers, if `data.homeSteps` is set and epochs are automatic', () => {
    const share = (sizes: number[], answerTokens?: number, { homeSteps = 150, epochs = 0 } = {}) => {
      const sites = sizes.map((epochSteps) => ({
        text: { tokens: 200 * epochSteps, passSteps: epochSteps, answerTokens, examples: 1, revision: 0 },
        steps: 0,
      }))
      const data = { ...run.data, ...(homeSteps > 0 && { homeSteps }) }
      const [large, small] = quotasOf(sites, { ...run, data }, { epochs: epochs || 'auto' }).quotas
      return Number((small.size / large.size).toFixed(3))
    }
    assert.equal(share([20, 4], 8), 0.5)
    const bySize = [share([20, 4]), share([20, 4], 300), share([2_000, 400], 8)]
    assert.deepEqual(bySize, [0.2, 0.2, 0.2])
    assert.deepEqual([share([20, 4], 8, { homeSteps: 0 }), share([20, 4], 8, { epochs: 3 })], [0.2, 0.2])
  })

  it('give a small dataset a higher weight, up to a bound, unless the model is pretrained', () => {
    const { quotas } = sitesOf(1_000, 100, 1)
    const weights = (isWarm: boolean) => quotas.map((_, own) => siteWeight(quotas, own, isWarm).toFixed(1))
    assert.deepEqual(weights(false), ['0.5', '1.4', '2.0'])
    assert.deepEqual(weights(true), ['0.5', '0.5', '0.5'])
  })
})
