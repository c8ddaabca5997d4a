// Adam as the outer optimizer: arXiv 1412.6980, Alg. 1, with pseudo-gradients as gradients (arXiv 2003.00295).
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { initialState, outerOptimizer } from '../../../src/protocol/outer/optimizer.js'
import { assertClose, outerOptions, vectorOf } from './made.js'

const adam = outerOptimizer('adam')
const length = 4

describe('Outer Adam', () => {
  it('follows the algorithm line by line', async () => {
    const gradients = fc.array(vectorOf(length), { minLength: 1, maxLength: 40 })
    await fc.assert(
      fc.property(vectorOf(length), gradients, (start, gs) => {
        const [alpha, beta1, beta2, epsilon] = [0.01, 0.9, 0.99, 1e-3]
        const options = outerOptions({ learningRate: alpha, momentum: beta1, beta2, epsilon })
        let state = initialState(start, adam)
        const theta = Array.from(start)
        const [m, v] = [theta.map(() => 0), theta.map(() => 0)]
        for (const [before, g] of gs.entries()) {
          const t = before + 1
          state = adam.apply(state, g, 1, options)
          for (let i = 0; i < length; i++) {
            m[i] = beta1 * m[i] + (1 - beta1) * g[i]
            v[i] = beta2 * v[i] + (1 - beta2) * g[i] ** 2
            theta[i] -= (alpha * (m[i] / (1 - beta1 ** t))) / (Math.sqrt(v[i] / (1 - beta2 ** t)) + epsilon)
          }
        }
        assertClose(state.theta, theta, 1e-5 * gs.length)
      }),
    )
  })

  it('first moves theta by its learning rate, however large the pseudo-gradient is', () => {
    const options = outerOptions({ learningRate: 0.25 })
    const next = adam.apply(initialState(new Float32Array(2), adam), Float32Array.of(3, -1e-3), 1, options)
    assertClose(next.theta, [-0.25, 0.25], 1e-5)
  })

  it('refuses an epsilon that rounds to 0 in fp32', () => {
    assert.match(
      adam.check(outerOptions({ epsilon: 1e-50 })) ?? '',
      /epsilon is 1e-50, which rounds to 0 in fp32/,
    )
  })
})
