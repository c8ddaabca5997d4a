// Operations with custom gradients. When compiled, their values and gradients equal those of their
// definitions in plain operations, even at sizes that need several blocks.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import {
  causalAttention,
  plainCausalAttention,
  queryBlocks,
} from '../../../../src/training/model/operations/attention.js'
import { convolve } from '../../../../src/training/model/operations/convolution.js'
import { embed, plainEmbed } from '../../../../src/training/model/operations/embedding.js'
import { gelu } from '../../../../src/training/model/operations/gelu.js'
import { layerNorm } from '../../../../src/training/model/operations/layer-norm.js'
import { angles, plainRotate, rotate } from '../../../../src/training/model/operations/rope.js'
import {
  plainTiedCrossEntropy,
  tiedCrossEntropy,
  tiedEvaluation,
} from '../../../../src/training/model/operations/tied-cross-entropy.js'
import { plainConvolve, plainGelu, plainLayerNorm } from '../../model/plain-operations.js'
import { plainSharedAttention, sharedAttention } from '../../model/shared-attention.js'
import {
  assertEqualResults,
  compiled,
  execute,
  type Feeds,
  floats,
  forCpu,
  integers,
  onCpu,
  operatorsOf,
  type Program,
  record,
} from '../trace/programs.js'

/** Tolerance for float32 rounding in sums of a few hundred terms. */
const TOLERANCE = 2e-5

type Operation = (...inputs: tf.Tensor[]) => tf.Tensor

/** Value of an operation, and its gradients for the float inputs, given the gradient of the value. */
function differentiated(of: (feeds: Readonly<Record<string, tf.Tensor>>) => Operation): Program {
  return (tensors) => {
    const inputs = Object.entries(tensors).filter(([name, { dtype }]) => name !== 'dy' && dtype === 'float32')
    const differentiate = tf.valueAndGrads(of(tensors))
    const { value, grads } = differentiate(
      inputs.map(([, tensor]) => tensor),
      tensors.dy,
    )
    return { value, ...Object.fromEntries(inputs.map(([name], i) => [`gradient of ${name}`, grads[i]])) }
  }
}

/** Compares the compiled operation with its definition on the cpu backend. */
async function assertEqual(feeds: Feeds, own: Program, plain: Program): Promise<void> {
  assertEqualResults(await compiled(feeds, own, forCpu), await onCpu(feeds, plain), TOLERANCE)
}

describe('A compiled operation with a custom gradient', () => {
  it('equals plain layer normalisation', async () => {
    const feeds = {
      x: floats([130, 24], 1, 3),
      gain: floats([24], 2),
      offset: floats([24], 3),
      dy: floats([130, 24], 4),
    }
    const program = (operation: unknown) => differentiated(() => operation as Operation)
    await assertEqual(feeds, program(layerNorm), program(plainLayerNorm))
  })

  for (const [stride, height, width] of [
    [1, 8, 7],
    [2, 4, 4],
    [3, 3, 3],
  ])
    it(`equals a plain convolution with stride ${stride}`, async () => {
      const feeds = {
        x: floats([3, 8, 7, 5], 1),
        filters: floats([3, 3, 5, 4], 2),
        dy: floats([3, height, width, 4], 3),
      }
      const program = (operation: typeof convolve) =>
        differentiated(() => (x, filters) => operation(x as tf.Tensor4D, filters as tf.Tensor4D, stride))
      await assertEqual(feeds, program(convolve), program(plainConvolve))
    })

  it('equals the plain GELU', async () => {
    const feeds = { x: floats([70, 9], 1, 6), dy: floats([70, 9], 2) }
    const program = (operation: unknown) => differentiated(() => operation as Operation)
    await assertEqual(feeds, program(gelu), program(plainGelu))
  })

  for (const context of [5, 70, 130, 300, 520]) {
    it(`equals plain causal attention for ${context} positions`, async () => {
      const shape = { context, batch: 2, heads: 2, headSize: 4 }
      const size = [context * 2, 8]
      const feeds = {
        q: floats(size, 1, 3),
        k: floats(size, 2, 3),
        v: floats(size, 3, 3),
        dy: floats(size, 4),
      }
      const own: Operation = (q, k, v) =>
        causalAttention(q as tf.Tensor2D, k as tf.Tensor2D, v as tf.Tensor2D, queryBlocks(context), shape)
      const plain: Operation = (q, k, v) =>
        plainCausalAttention(q as tf.Tensor2D, k as tf.Tensor2D, v as tf.Tensor2D, shape)
      await assertEqual(
        feeds,
        differentiated(() => own),
        differentiated(() => plain),
      )
      assert.equal(queryBlocks(context).length > 1, context > 128)
    })
  }

  for (const context of [5, 130, 300]) {
    it(`equals plain causal attention for ${context} positions whose queries share keys and values`, async () => {
      const shape = { context, batch: 2, heads: 2, headSize: 2 }
      const [wide, narrow] = [12, 4].map((width) => [context * 2, width])
      const feeds = {
        q: floats(wide, 1, 3),
        k: floats(narrow, 2, 3),
        v: floats(narrow, 3, 3),
        dy: floats(wide, 4),
      }
      const own: Operation = (q, k, v) => sharedAttention(q, k, v, shape)
      const plain: Operation = (q, k, v) => plainSharedAttention(q, k, v, shape)
      await assertEqual(
        feeds,
        differentiated(() => own),
        differentiated(() => plain),
      )
    })
  }

  it('equals the plain rotation, with one operator each way', async () => {
    const feeds = { x: floats([7, 3, 8], 1), dy: floats([7, 3, 8], 2) }
    const program = (operation: typeof rotate) =>
      differentiated(
        () => (x) =>
          operation(x as tf.Tensor3D, angles({ context: 7, headSize: 8, theta: 100, scaling: null })),
      )
    await assertEqual(feeds, program(rotate), program(plainRotate))
    assert.equal(operatorsOf(await record(feeds, program(rotate))).RotaryEmbedding, 2)
  })

  // Once with fewer words in the vocabulary than tokens, and once with more.
  for (const [vocabulary, count] of [
    [7, 40],
    [60, 40],
  ]) {
    it(`equals a plain embedding of ${count} tokens with a vocabulary of ${vocabulary}`, async () => {
      const tokens = Array.from({ length: count }, (_, n) => (n * n + 3) % vocabulary)
      const feeds = {
        table: floats([vocabulary, 6], 1),
        tokens: integers([count], tokens),
        dy: floats([count, 6], 2),
      }
      const of = (operation: typeof plainEmbed) =>
        differentiated(
          ({ tokens: ids }) =>
            (table) =>
              operation(table as tf.Tensor2D, ids as tf.Tensor1D),
        )
      await assertEqual(feeds, of(embed), of(plainEmbed))
    })
  }

  const crossEntropy = (operation: typeof plainTiedCrossEntropy): Program =>
    differentiated(({ targets }) => (x, embedding) => {
      return operation(x as tf.Tensor2D, embedding as tf.Tensor2D, targets as tf.Tensor1D)
    })
  const batchOf = (N: number, V: number, D: number): Feeds => ({
    x: floats([N, D], 1, 3),
    embedding: floats([V, D], 2),
    targets: integers(
      [N],
      Array.from({ length: N }, (_, n) => (n * n * 31 + n) % V),
    ),
    dy: floats([], 3),
  })

  it('equals plain tied cross-entropy', async () => {
    await assertEqual(batchOf(66, 30, 8), crossEntropy(tiedCrossEntropy), crossEntropy(plainTiedCrossEntropy))
  })

  it('equals plain tied cross-entropy over several blocks of tokens', async () => {
    // This is too large for the cpu backend, so the definition is
    // compiled too. The test above checks that at a smaller size.
    const feeds = batchOf(1200, 5000, 8)
    const graph = forCpu(await record(feeds, crossEntropy(tiedCrossEntropy)))
    const largest = Math.max(
      ...graph.nodes.flatMap(({ outputs }) => outputs.map(({ shape }) => shape[0] ?? 0)),
    )
    assert.ok(operatorsOf(graph).Softmax > 1, 'one block takes all')
    assert.ok(largest <= 5000)
    const plain = await compiled(feeds, crossEntropy(plainTiedCrossEntropy))
    assertEqualResults(await execute(graph, feeds), plain, TOLERANCE)
    const loss: Program = ({ x, embedding, targets }) => ({
      value: tiedEvaluation(x as tf.Tensor2D, embedding as tf.Tensor2D, targets as tf.Tensor1D).loss,
    })
    assertEqualResults(await compiled(feeds, loss, forCpu), { value: plain.value }, TOLERANCE)
  })

  it('also equals its plain definition when that is compiled', async () => {
    const feeds = batchOf(66, 30, 8)
    const plain = crossEntropy(plainTiedCrossEntropy)
    assertEqualResults(await compiled(feeds, plain), await onCpu(feeds, plain), TOLERANCE)
  })
})
