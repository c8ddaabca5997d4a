// The faster operations of a model in int8. Nothing is rounded here, so they have to equal those of float32.

import assert from 'node:assert/strict'
import { fillNormal } from '../../../src/base/random-stream.js'
import { listsOf, packedRow } from '../../../src/protocol/inner/packed-row.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { lossesByParts } from '../../../src/training/engine/int8/head.js'
import { recomputedInputs } from '../../../src/training/engine/int8/rewrites.js'
import { runOnce } from '../../../src/training/engine/int8/run-once.js'
import { sizeOf } from '../../../src/training/engine/trace/graph.js'
import { rewrite } from '../../../src/training/engine/trace/rewrite.js'
import { trace } from '../../../src/training/engine/trace/trace.js'
import { causalAttention, queryBlocks } from '../../../src/training/model/operations/attention.js'
import { plainEmbed } from '../../../src/training/model/operations/embedding.js'
import { fusedGeglu, geglu } from '../../../src/training/model/operations/gelu.js'
import { fusedRmsNorm, rmsNorm } from '../../../src/training/model/operations/rms-norm.js'
import { sparseAttention } from '../../../src/training/model/operations/sparse-attention.js'
import { sparseGather } from '../../../src/training/model/operations/sparse-gather.js'
import { fusedSwiglu, swiglu } from '../../../src/training/model/operations/swiglu.js'
import { tiedCrossEntropy } from '../../../src/training/model/operations/tied-cross-entropy.js'
import { tf } from '../../../src/training/model/tensorflow.js'
import { relativeDifference } from '../model/backend.js'

function normal(shape: number[], seed: number): tf.Tensor2D {
  const values = new Float32Array(sizeOf(shape))
  fillNormal(values, 1, seed, 0)
  return tf.tensor2d(values, [shape[0], shape[1]])
}

/** The result for random inputs of these shapes, and their gradients. */
function withGradients(operation: (...inputs: tf.Tensor2D[]) => tf.Tensor, shapes: number[][]): tf.Tensor[] {
  const differentiate = tf.valueAndGrads(operation as (...inputs: tf.Tensor[]) => tf.Tensor)
  const { value, grads } = differentiate(shapes.map(normal), normal(shapes[0], 9))
  return [value, ...grads]
}

/** @param record returns two lists of tensors */
async function assertSame(record: () => tf.Tensor[][]): Promise<void> {
  const graph = await trace({}, () => Object.fromEntries(record().flat().entries()))
  const results = Object.values(await runOnce(graph))
  for (const [i, expected] of results.slice(results.length / 2).entries()) {
    const difference = relativeDifference(results[i], expected)
    assert.ok(difference < 1e-4, `result ${i} differs by ${difference}`)
  }
}

describe('The operations around int8 products', () => {
  before(() => registerGradients())

  for (const [T, B, heads, window] of [
    [23, 2, 2, 6],
    [771, 1, 1, 771],
  ])
    it(`attend like dense attention in ${B} x ${T} packed tokens`, () => {
      const size = { slots: T, targets: 2 * T }
      // Three conversations with a common start, and padding. Their lengths differ between the rows.
      const rows = Array.from({ length: B }, (_, row) => {
        const length = Math.floor(T / 3) + 2 - 3 * row
        const conversations = [1, 2, 3].map((token) => new Int32Array(length).fill(token, 2))
        return listsOf(packedRow(conversations, size), size)
      })
      const list = (name: 'positions' | 'reaches') =>
        tf.transpose(
          tf.tensor2d(
            rows.map((row) => [...row[name]]),
            [B, T],
            'int32',
          ),
        )
      const shape = { context: T, batch: B, heads, headSize: 4 }
      const shapes = [2, 1, 1].map((sharing) => [T * B, heads * sharing * shape.headSize])
      return assertSame(() => {
        const tree = { positions_TB: list('positions'), reaches_TB: list('reaches') }
        return [
          withGradients(sparseAttention(tree, window, 2, shape), shapes),
          withGradients(
            (q, k, v) => causalAttention(q, k, v, queryBlocks(T, window, 2, tree), shape),
            shapes,
          ),
        ]
      })
    })

  it('normalise and gate like the unfused ones', async () => {
    const shape = [5, 8]
    const gain = () => tf.range(1, 9)
    await assertSame(() =>
      [fusedRmsNorm, rmsNorm].map((norm) => withGradients((x) => norm(x, gain(), 0.1), [shape])),
    )
    await assertSame(() => [fusedSwiglu, swiglu].map((gated) => withGradients(gated, [shape, shape])))
    await assertSame(() => [fusedGeglu, geglu].map((gated) => withGradients(gated, [shape, shape])))
  })

  it('gather the parents of tokens in a tree with a branch, two roots and leaves', () =>
    assertSame(() => {
      const parents = tf.tensor1d([0, 0, 1, 1, 3, 0, 5], 'int32')
      const exists = tf.tensor2d([0, 1, 1, 1, 1, 0, 1], [7, 1])
      const plain = (x: tf.Tensor2D) => tf.mul(plainEmbed(x, parents), exists)
      return [sparseGather(parents, exists), plain].map((gather) => withGradients(gather, [[7, 3]]))
    }))

  it('compute the input of an adapter again for its gradient', async () => {
    const x = { shape: [5, 8], dtype: 'float32' } as const
    const graph = await trace({ x }, (inputs) => {
      const normed = fusedRmsNorm(inputs.x as tf.Tensor2D, tf.range(1, 9), 0.1)
      const gated = fusedSwiglu(normed, normed)
      const gradientFor = (input: tf.Tensor) =>
        tf.grad((a) => tf.matMul(input, a, false, true))(normal([2, 8], 1))
      return { gated, first: gradientFor(normed), second: gradientFor(gated) }
    })
    const { nodes } = rewrite(graph, [recomputedInputs])
    for (const name of ['SimplifiedLayerNormalization', 'QuickGelu'])
      assert.equal(nodes.filter(({ operator }) => operator === name).length, 2, name)
  })

  it('compute the cross-entropy part by part, even if the target is alone in its part', () =>
    assertSame(() => {
      const [x, head, ids] = [normal([5, 6], 1), normal([9, 6], 2), tf.tensor1d([0, 3, 4, 8, 3], 'int32')]
      const parts = tf.split(head, [4, 4, 1]).map((rows) => ({
        logits_Nv: tf.matMul<tf.Tensor2D>(x, rows, false, true),
        rows_vD: rows as tf.Tensor2D,
      }))
      const { losses_N1, dx_ND } = lossesByParts(parts, ids, tf.gather(head, ids))
      const { value, grad } = tf.valueAndGrad((x: tf.Tensor2D) => tiedCrossEntropy(x, head, ids))(x)
      return [
        [tf.mean(losses_N1), tf.div(dx_ND, 5)],
        [value, grad],
      ]
    }))
})
