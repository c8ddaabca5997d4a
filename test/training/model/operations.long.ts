// Operations with gradients of their own equal their definitions in plain operations, in value and gradient.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import {
  causalAttention,
  plainCausalAttention,
  queryBlocks,
} from '../../../src/training/model/operations/attention.js'
import { convolve } from '../../../src/training/model/operations/convolution.js'
import { crossEntropy } from '../../../src/training/model/operations/cross-entropy.js'
import { embed, plainEmbed } from '../../../src/training/model/operations/embedding.js'
import { gelu } from '../../../src/training/model/operations/gelu.js'
import { layerNorm } from '../../../src/training/model/operations/layer-norm.js'
import { rmsNorm } from '../../../src/training/model/operations/rms-norm.js'
import { angles, plainRotate, rotate } from '../../../src/training/model/operations/rope.js'
import { plainSwiglu, swiglu } from '../../../src/training/model/operations/swiglu.js'
import {
  plainTiedCrossEntropy,
  tiedCrossEntropy,
} from '../../../src/training/model/operations/tied-cross-entropy.js'
import { made, onBackend, relativeDifference } from './backend.js'
import { plainConvolve, plainGelu, plainLayerNorm, plainRmsNorm } from './plain-operations.js'
import { plainSharedAttention, sharedAttention } from './shared-attention.js'

/** Float32 rounding over sums of a few dozen terms. */
const TOLERANCE = 2e-5

const matrix = (rows: number, columns: number, seed: number) =>
  tf.tensor2d(made(rows * columns, seed), [rows, columns])
const vector = (length: number, seed: number) => tf.tensor1d(made(length, seed))

type Operation = (...inputs: tf.Tensor[]) => tf.Tensor

/** Compares values and gradients of both, given a random gradient of the value. */
function assertEqual(own: Operation, plain: Operation, inputs: tf.Tensor[]): void {
  const expected = plain(...inputs)
  const dy = tf.tensor(made(expected.size, 99), expected.shape)
  const one = tf.valueAndGrads(own)(inputs, dy)
  const other = tf.valueAndGrads(plain)(inputs, dy)
  assert.deepEqual(one.value.shape, other.value.shape)
  assert.ok(relativeDifference(one.value.dataSync(), other.value.dataSync()) < TOLERANCE, 'values differ')
  for (const [i, gradient] of other.grads.entries()) {
    assert.deepEqual(one.grads[i].shape, gradient.shape)
    const difference = relativeDifference(one.grads[i].dataSync(), gradient.dataSync())
    assert.ok(difference < TOLERANCE, `gradients of input ${i} differ by ${difference}`)
  }
}

for (const backend of ['cpu', 'wasm'] as const) {
  describe(`On ${backend}, an operation with its own gradient`, () => {
    onBackend(backend)

    it('equals plain layer normalisation', () => {
      assertEqual(layerNorm as Operation, plainLayerNorm as Operation, [
        matrix(6, 8, 1),
        vector(8, 2),
        vector(8, 3),
      ])
    })

    it('equals plain normalisation by the root mean square', () => {
      const withEpsilon =
        (operation: typeof rmsNorm): Operation =>
        (x, gain) =>
          operation(x as tf.Tensor2D, gain as tf.Tensor1D, 1e-5)
      assertEqual(withEpsilon(rmsNorm), withEpsilon(plainRmsNorm), [matrix(6, 8, 1), vector(8, 2)])
    })

    it('equals the plain gated unit', () => {
      const inputs = [tf.mul(matrix(5, 7, 4), 4) as tf.Tensor, matrix(5, 7, 5)]
      assertEqual(swiglu as Operation, plainSwiglu as Operation, inputs)
    })

    it('equals the plain GELU', () => {
      assertEqual(gelu as Operation, plainGelu as Operation, [tf.mul(matrix(5, 7, 4), 4)])
    })

    it('equals plain causal attention, over several blocks of queries, and with a window', () => {
      for (const [context, window] of [
        [5, 5],
        [150, 150],
        [150, 20],
        [262, 262],
      ]) {
        const shape = { context, batch: 2, heads: 2, headSize: 4, ...(window < context && { scale: 1 }) }
        const inputs = [5, 6, 7].map((seed) => tf.mul(matrix(context * 2, 8, seed), 3))
        const own: Operation = (q, k, v) =>
          causalAttention(
            q as tf.Tensor2D,
            k as tf.Tensor2D,
            v as tf.Tensor2D,
            queryBlocks(context, window),
            shape,
          )
        const plain: Operation = (q, k, v) =>
          plainCausalAttention(q as tf.Tensor2D, k as tf.Tensor2D, v as tf.Tensor2D, shape, window)
        assertEqual(own, plain, inputs)
      }
    })

    it('equals plain causal attention to repeated keys and values, if queries share them', () => {
      for (const context of [5, 150, 260]) {
        const shape = { context, batch: 1, heads: 2, headSize: 2 }
        const inputs = [12, 4, 4].map((width, i) => tf.mul(matrix(context, width, 5 + i), 3))
        const own: Operation = (q, k, v) => sharedAttention(q, k, v, shape)
        assertEqual(own, (q, k, v) => plainSharedAttention(q, k, v, shape), inputs)
      }
    })

    it('equals the plain rotation', () => {
      const turns = angles({ context: 5, headSize: 4, theta: 100, scaling: null })
      const by =
        (operation: typeof rotate): Operation =>
        (x) =>
          operation(x as tf.Tensor3D, turns)
      assertEqual(by(rotate), by(plainRotate), [tf.tensor(made(60, 1), [5, 3, 4])])
    })

    it('equals a plain embedding, even for repeated tokens', () => {
      const tokens = tf.tensor1d([3, 0, 3, 3, 5, 0], 'int32')
      const own: Operation = (table) => embed(table as tf.Tensor2D, tokens)
      const plain: Operation = (table) => plainEmbed(table as tf.Tensor2D, tokens)
      assertEqual(own, plain, [matrix(6, 4, 6)])
    })

    const withStride =
      (operation: typeof convolve, stride: number): Operation =>
      (x, filters) =>
        operation(x as tf.Tensor4D, filters as tf.Tensor4D, stride)

    it('equals a plain convolution', () => {
      for (const F of [1, 3])
        assertEqual(withStride(convolve, 1), withStride(plainConvolve, 1), [
          tf.tensor(made(120, 9), [2, 5, 4, 3]),
          tf.tensor(made(F * F * 6, 10), [F, F, 3, 2]),
        ])
    })

    for (const stride of [1, 2, 3])
      it(`has gradients that match finite differences for a convolution with stride ${stride}`, () => {
        const operation = withStride(convolve, stride)
        const inputs = [tf.tensor(made(80, 11), [2, 5, 4, 2]), tf.tensor(made(36, 12), [3, 3, 2, 2])]
        const { size, shape } = operation(...inputs)
        const dy = tf.tensor(made(size, 13), shape)
        const lossOf = (...changed: tf.Tensor[]) => tf.sum(tf.mul(operation(...changed), dy)).dataSync()[0]
        for (const [which, gradient] of tf.grads(operation)(inputs, dy).entries()) {
          const values = inputs[which].dataSync() as Float32Array
          // The loss is linear in each input: however far apart, two points give the slope.
          const differences = Array.from(values, (value, place) => {
            const [ahead, behind] = [value + 1, value - 1].map((moved) => {
              const changed = tf.tensor(values.with(place, moved), inputs[which].shape)
              return lossOf(...inputs.with(which, changed))
            })
            return (ahead - behind) / 2
          })
          assert.ok(relativeDifference(gradient.dataSync(), differences) < TOLERANCE)
        }
      })

    it('equals plain tied cross-entropy', () => {
      const targets = tf.tensor1d([1, 4, 1, 0, 6, 1], 'int32')
      const own: Operation = (x, e) => tiedCrossEntropy(x as tf.Tensor2D, e as tf.Tensor2D, targets)
      const plain: Operation = (x, e) => plainTiedCrossEntropy(x as tf.Tensor2D, e as tf.Tensor2D, targets)
      assertEqual(own, plain, [tf.mul(matrix(6, 5, 7), 3), matrix(7, 5, 8)])
    })
  })
}

describe('The GELU', () => {
  onBackend('cpu')

  it('is x (1 + tanh(sqrt(2 / pi) (x + 0.044715 x^3))) / 2', () => {
    const x = [-5, -1, -0.1, 0, 0.3, 2, 6]
    const expected = x.map((value) => {
      return (value * (1 + Math.tanh(Math.sqrt(2 / Math.PI) * (value + 0.044715 * value ** 3)))) / 2
    })
    assert.ok(relativeDifference(gelu(tf.tensor2d([x])).dataSync(), expected) < 1e-6)
  })
})

describe('Tied cross-entropy', () => {
  onBackend('cpu')

  it('stays finite for logits whose exponential overflows', () => {
    const x = tf.tensor2d([[500], [-500]])
    const embedding = tf.tensor2d([[1], [-1]])
    const loss = tiedCrossEntropy(x, embedding, tf.tensor1d([0, 0], 'int32')).dataSync()[0]
    assert.equal(loss, 500)
  })
})

describe('Cross-entropy with some negative targets', () => {
  onBackend('cpu')

  const embedding = () => matrix(7, 5, 8)
  const targets = () => tf.tensor1d([-2, 4, 1, -1, 6, -7], 'int32')
  const ofOthers: Operation = (x) =>
    plainTiedCrossEntropy(
      tf.gather(x, [1, 2, 4]) as tf.Tensor2D,
      embedding(),
      tf.tensor1d([4, 1, 6], 'int32'),
    )
  const own: Readonly<Record<string, Operation>> = {
    'of tied embeddings': (x) => tiedCrossEntropy(x as tf.Tensor2D, embedding(), targets()),
    'of logits': (x) => crossEntropy(tf.matMul(x, embedding(), false, true), targets()),
  }

  for (const [name, operation] of Object.entries(own))
    it(`is the mean over the others, gradient included: ${name}`, () => {
      assertEqual(operation, ofOthers, [matrix(6, 5, 7)])
    })

  it('is 0 if there are no others, and so is its gradient', () => {
    const none = tf.tensor1d([-1, -2], 'int32')
    const { value, grad } = tf.valueAndGrad((x) => tiedCrossEntropy(x as tf.Tensor2D, embedding(), none))(
      matrix(2, 5, 7),
    )
    assert.equal(value.dataSync()[0], 0)
    assert.ok(grad.dataSync().every((one) => one === 0))
  })
})

describe('Rotary positions', () => {
  onBackend('cpu')

  it('rotate pairs of values by position times theta^(-2 i / k), so that products depend on distances alone', () => {
    const [T, k, theta] = [9, 4, 100]
    const turns = angles({ context: T, headSize: k, theta, scaling: null })
    const [q, key] = [made(k, 1), made(k, 2)]
    const everywhere = (row: Float32Array) =>
      rotate(
        tf.tensor3d(
          Float32Array.from({ length: T * k }, (_, i) => row[i % k]),
          [T, 1, k],
        ),
        turns,
      )
    const [queries, keys] = [q, key].map((row) =>
      everywhere(row)
        .arraySync()
        .map(([values]) => values),
    )
    const [a, b] = [q[1], q[3]]
    const angle = 5 * theta ** (-2 / k)
    const expected = [a * Math.cos(angle) - b * Math.sin(angle), b * Math.cos(angle) + a * Math.sin(angle)]
    assert.ok(relativeDifference([queries[5][1], queries[5][3]], expected) < 1e-6)
    const product = (one: number, other: number) =>
      queries[one].reduce((sum, value, i) => sum + value * keys[other][i], 0)
    for (const [one, other] of [
      [3, 1],
      [8, 6],
    ])
      assert.ok(Math.abs(product(one, other) - product(2, 0)) < 1e-5)
  })

  it('are scaled like those of Llama 3: slow rotations by the factor, fast ones not at all', () => {
    const scaling = { factor: 8, lowFrequency: 1, highFrequency: 4, earlierContext: 8192 }
    const shape = { context: 2, headSize: 128, theta: 500_000 }
    const angleAt = (stretched: typeof scaling | null, pair: number) => {
      const { cos, sin } = angles({ ...shape, scaling: stretched })
      return Math.atan2(sin.arraySync()[1][pair], cos.arraySync()[1][pair])
    }
    for (const [pair, slowing] of [
      [0, 1],
      [20, 1],
      [63, 8],
    ])
      assert.ok(Math.abs(angleAt(null, pair) / angleAt(scaling, pair) / slowing - 1) < 1e-5, `pair ${pair}`)
    // Halfway: 8192 / wavelength is between 1 and 4 there.
    const turns = (8192 * 500_000 ** (-60 / 128)) / (2 * Math.PI)
    const kept = (turns - 1) / 3
    assert.ok(kept > 0 && kept < 1)
    const ratio = angleAt(scaling, 30) / angleAt(null, 30)
    assert.ok(Math.abs(ratio - ((1 - kept) / 8 + kept)) < 1e-5)
  })
})
