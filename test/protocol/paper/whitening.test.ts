// The whitening of adapters' momenta. The conformance suite checks whole steps on each engine that this machine has.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import { fillNormal } from '../../../src/base/random-stream.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { deviceEngine } from '../../../src/training/engine/onnx/device-engine.js'
import { whitened } from '../../../src/training/model/whitening.js'
import { withOwnCache } from '../../support/own-cache.js'
import { smallLlama } from '../../training/model/with-adapters.js'
import { assertClose, assertWhitens, covarianceOf, whitening } from './whitening-oracle.js'

const [rank, inputs] = [4, 96]

function normal(rows: number, columns: number, seed: number): tf.Tensor2D {
  const values = new Float32Array(rows * columns)
  fillNormal(values, 1, seed, columns)
  return tf.tensor2d(values, [rows, columns])
}

/** A direction in which all inputs have the same variance, so that scaling them cannot remove it. */
const shared = (seed: number): tf.Tensor2D => tf.div(tf.sign(normal(1, inputs, -seed)), Math.sqrt(inputs))
const momentumAlong = (direction: tf.Tensor2D, noise: number, step: number): tf.Tensor2D =>
  tf.add(tf.matMul(normal(rank, 1, step), direction), tf.mul(normal(rank, inputs, step), noise))
const shareAlong = (direction: tf.Tensor2D, x: tf.Tensor2D): number =>
  tf.div(tf.norm(tf.matMul(x, direction, false, true)), tf.norm(x)).dataSync()[0] ** 2

describe('Whitening', () => {
  withOwnCache()
  before(() => openBackend('cpu', 1))

  it("multiplies the momentum by (S'S + damping)^-1, also if one direction has nearly all the variance", () =>
    tf.tidy(() => {
      for (const noise of [1, 1e-3]) {
        const [momentum, sketch] = [1, 2].map((step) => momentumAlong(shared(1), noise, step))
        for (const size of [0, 0.1, 5]) {
          const sized: tf.Tensor2D = tf.mul(sketch, size)
          const [[white], [next]] = whitened([momentum], [sized])
          const expected = whitening(momentum.arraySync(), sized.arraySync())
          assertClose(white.arraySync(), expected.white, 'the whitened momentum')
          assertClose(covarianceOf(next.arraySync()), expected.covariance, 'the sketch')
        }
      }
    }))

  it('finds the direction that dominates the momenta within a few steps, and the next one if that changes', () =>
    tf.tidy(() => {
      let sketch: tf.Tensor2D = tf.zeros([rank, inputs])
      for (const direction of [shared(1), shared(2)]) {
        for (let step = 0; step < 10; step++)
          sketch = whitened([momentumAlong(direction, 0.03, step)], [sketch])[1][0]
        const momentum = momentumAlong(direction, 0.03, 10)
        const [before, after] = [momentum, whitened([momentum], [sketch])[0][0]].map((x) =>
          shareAlong(direction, x),
        )
        assert.ok(before > 0.7 && after < 0.05, `its share went from ${before} to ${after}`)
      }
    }))

  it('is part of the steps of adapters in the programs for tabs and GPUs', () =>
    assertWhitens((model, options) => deviceEngine('cpu', model, options, 0), smallLlama(), 3))
})
