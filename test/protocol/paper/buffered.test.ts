// Methods that collect N contributions and take one step on their mean: FedAvg, FedBuff and DiLoCo.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { initialState, type OuterState, outerOptimizer } from '../../../src/protocol/outer/optimizer.js'
import { assertClose, assertSame, outerOptions, vectorOf } from './made.js'

const length = 3
const cycles = fc.integer({ min: 1, max: 8 }).chain((N) => {
  const cycle = fc.array(vectorOf(length), { minLength: N, maxLength: N })
  return fc.tuple(vectorOf(length), fc.array(cycle, { minLength: 1, maxLength: 4 }))
})
const meanOf = (gs: readonly Float32Array[]): Float32Array =>
  new Float32Array(length).map((_, i) => gs.reduce((sum, g) => sum + g[i], 0) / gs.length)

describe('An outer optimizer with a buffer', () => {
  for (const [buffered, plain] of [
    ['buffered-sgd', 'sgd'],
    ['buffered-nesterov', 'nesterov'],
  ]) {
    it(`takes one ${plain} step on the mean of N contributions, and none before (${buffered})`, async () => {
      await fc.assert(
        fc.property(cycles, ([theta, gs]) => {
          const options = outerOptions({ bufferSize: gs[0].length, learningRate: 0.5, momentum: 0.5 })
          const [method, each] = [outerOptimizer(buffered), outerOptimizer(plain)]
          let state: OuterState = initialState(theta, method)
          let expected = initialState(theta, each)
          for (const cycle of gs) {
            for (const g of cycle) {
              assertSame(state.theta, expected.theta)
              state = method.apply(state, g, 1, options)
            }
            expected = each.apply(expected, meanOf(cycle), 1, options)
            assertClose(state.theta, expected.theta, 1e-5)
            assert.equal(state.phase, 0)
            // Restarts from the computed theta each time, so that rounding of the means does not accumulate.
            expected = { ...expected, theta: state.theta }
          }
        }),
      )
    })
  }

  it("is FedAvg with SGD and a learning rate of 1: theta becomes the mean of the workers' results", () => {
    const fedavg = outerOptimizer('buffered-sgd')
    const options = outerOptions({ learningRate: 1, bufferSize: 2 })
    const start = Float32Array.of(4, 4)
    const ends = [Float32Array.of(1, 6), Float32Array.of(3, 8)]
    const end = ends.reduce(
      (state, x) =>
        fedavg.apply(
          state,
          start.map((value, i) => value - x[i]),
          1,
          options,
        ),
      initialState(start, fedavg),
    )
    assertSame(end.theta, [2, 7])
  })
})
