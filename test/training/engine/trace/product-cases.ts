// A case for every kernel that reduces, multiplies, convolves or normalizes.
import * as tf from '@tensorflow/tfjs-core'
import { runKernel } from '../../../../src/training/model/operations/kernel.js'
import { angles, plainRotate } from '../../../../src/training/model/operations/rope.js'
import { plainGelu, plainLayerNorm } from '../../model/plain-operations.js'
import { type Case, truth, unary } from './kernel-inputs.js'
import { repeated } from './programs.js'

const matrixProducts: Case = ({ batches }) => {
  const one = tf.slice(batches, 0, 1)
  const matrix = tf.reshape(one, [6, 7])
  return [
    tf.matMul(matrix, matrix, false, true),
    tf.matMul(matrix, matrix, true),
    tf.matMul(matrix, tf.transpose(matrix)),
    tf.matMul(matrix, tf.reshape(matrix, [7, 6]), true, true),
    tf.matMul(batches, batches, true),
    tf.matMul(batches, batches, false, true),
    tf.matMul(batches, one, true),
    tf.matMul(one, batches, false, true),
    tf.matMul(batches, matrix, false, true),
    tf.matMul(matrix, tf.fill([7, 2], 0.5)),
    tf.matMul(repeated(tf.slice(matrix, 0, 1), [6, 7]), matrix, true),
  ]
}

export const productCases: Readonly<Record<string, Case>> = {
  Sum: ({ a, row, cube, whole }) => [
    tf.sum(cube),
    tf.sum(cube, 0),
    tf.sum(cube, [0, 2]),
    tf.sum(cube, -1, true),
    tf.sum(repeated(row, [2, 3]), 0),
    tf.sum(tf.fill([2, 3], 0.5)),
    tf.sum(tf.expandDims(a, 1), 1),
    tf.sum(whole, 0),
    tf.sum(whole, 1),
    tf.sum(truth(a), 1),
  ],
  Mean: ({ row, cube, whole }) => [
    tf.mean(cube),
    tf.mean(cube, 1),
    tf.mean(cube, [0, 2], true),
    tf.mean(repeated(row, [2, 3]), 1),
    tf.mean(whole, 1),
  ],
  Max: ({ row, cube, whole }) => [
    tf.max(cube),
    tf.max(cube, -1),
    tf.max(cube, [0, 1], true),
    tf.max(repeated(row, [2, 3]), 0),
    tf.max(whole, 1),
  ],
  Min: ({ row, cube, whole }) => [
    tf.min(cube),
    tf.min(cube, -1),
    tf.min(cube, [0, 1], true),
    tf.min(repeated(row, [2, 3]), 0),
    tf.min(whole, 1),
  ],
  ArgMax: ({ a, row, cube }) => [
    tf.argMax(a),
    tf.argMax(cube, -1),
    tf.argMax(cube, 1),
    tf.argMax(repeated(row, [2, 3]), 1),
  ],
  ArgMin: ({ a, cube }) => [tf.argMin(a), tf.argMin(cube, -1)],
  All: ({ a, cube }) => [tf.all(truth(a)), tf.all(truth(cube), 1), tf.all(truth(cube), [0, 2], true)],
  Any: ({ a, cube }) => [tf.any(truth(a)), tf.any(truth(cube), 1), tf.any(truth(cube), [0, 2], true)],
  Prod: ({ a, row, cube, whole }) => [
    tf.prod(a),
    tf.prod(cube, 1),
    tf.prod(cube, [0, 2], true),
    tf.prod(repeated(row, [2, 3]), 0),
    tf.prod(whole, 1),
  ],
  Cumsum: ({ a, cube, row, whole }) => [
    tf.cumsum(a, 1),
    tf.cumsum(cube, 1, true),
    tf.cumsum(cube, 0, false, true),
    tf.cumsum(cube, 2, true, true),
    tf.cumsum(repeated(row, [2, 3]), 1),
    tf.cumsum(whole, 1),
  ],
  Cumprod: ({ a, cube }) => [
    tf.cumprod(a, 0),
    tf.cumprod(cube, 2),
    tf.cumprod(cube, 1, true),
    tf.cumprod(cube, 2, false, true),
    tf.cumprod(cube, 2, true, true),
  ],
  TopK: ({ a, cube, row }) => {
    const found = [tf.topk(a, 2), tf.topk(cube), tf.topk(cube, 4), tf.topk(repeated(row, [2, 3]), 1)]
    return found.flatMap(({ values, indices }) => [values, indices])
  },
  UnsortedSegmentSum: ({ cube }) => {
    const segments = tf.tensor1d([1, -1, 1, 0, 4, 3], 'int32')
    return [6, 5].map((count) => tf.unsortedSegmentSum(tf.reshape(cube, [6, 4]), segments, count))
  },
  FusedBatchNorm: ({ a, row }) => {
    const variance = tf.square(row) as tf.Tensor1D
    return [
      tf.batchNorm(a as tf.Tensor2D, row as tf.Tensor1D, variance, row as tf.Tensor1D, variance),
      tf.batchNorm(a as tf.Tensor2D, row as tf.Tensor1D, variance, undefined, undefined, 0.1),
    ]
  },
  Einsum: ({ a, cube, batches }) => [
    tf.einsum('ij->', a),
    tf.einsum('abc->cab', cube),
    tf.einsum('bij,bkj->bik', batches, batches),
    tf.einsum('bij,bik->bjk', batches, batches),
    tf.einsum('ij,ijk->jk', a, cube),
    tf.einsum('ij,abc->bic', a, cube),
    tf.einsum('xy,zy->xz', a, a),
  ],
  Softmax: ({ a, row, cube, scalar }) => [
    tf.softmax(a),
    tf.softmax(cube),
    tf.softmax(tf.add(tf.mul(a, 100), scalar)),
    tf.softmax(repeated(row, [2, 3])),
  ],
  BatchMatMul: matrixProducts,
  _FusedMatMul: ({ a, b, row }) => [
    tf.fused.matMul({ a, b, transposeB: true }),
    tf.fused.matMul({ a, b, transposeA: true, bias: row }),
    tf.fused.matMul({ a: tf.transpose(a), b, bias: tf.fill([3], 0.5) }),
    tf.fused.matMul({ a, b, transposeB: true, activation: 'relu' }),
    tf.fused.matMul({ a, b, transposeB: true, activation: 'leakyrelu', leakyreluAlpha: 0.2 }),
  ],

  Conv2D: ({ batches, a, row }) => {
    const [images, filters]: tf.Tensor4D[] = [
      tf.reshape(batches, [3, 5, 7, 2]),
      tf.reshape(tf.slice(tf.reshape(batches, [210]), 0, 36), [3, 3, 2, 2]),
    ]
    return [
      tf.conv2d(images, filters, 1, 'same'),
      tf.conv2d(images, filters, 1, 'valid'),
      tf.conv2d(images, filters, [2, 1], 'same'),
      tf.conv2d(images, filters, 2, 1),
      tf.conv2d(images, filters, 1, 'same', 'NHWC', 2),
      // Two transposes are combined into one.
      tf.conv2d(tf.transpose(images, [3, 1, 2, 0]), tf.transpose(images, [1, 2, 0, 3]), 1, 'same'),
      tf.conv2d(repeated(row, [1, 2, 2, 3]) as tf.Tensor4D, tf.reshape(a, [1, 1, 3, 2]), 1, 'same'),
    ]
  },

  DepthwiseConv2dNative: ({ batches }) => {
    const images: tf.Tensor4D = tf.reshape(batches, [3, 5, 7, 2])
    const filters = (M: number): tf.Tensor4D =>
      tf.reshape(tf.slice(tf.reshape(batches, [210]), 0, 12 * M), [3, 2, 2, M])
    return [
      tf.depthwiseConv2d(images, filters(1), 1, 'same'),
      tf.depthwiseConv2d(images, filters(3), [2, 1], 'valid'),
      tf.depthwiseConv2d(images, filters(2), 1, 'valid', 'NHWC', [2, 3]),
    ]
  },

  LayerNormalization: ({ batches, cube, row }) => {
    const [x, rows] = [tf.reshape(batches, [30, 7]), tf.reshape(cube, [8, 3])]
    const [gain, offset] = [tf.slice(x, 0, 1), tf.slice(x, 3, 1)].map((vector) => tf.reshape(vector, [7]))
    return [
      ...layerNormalization(x, gain, offset),
      ...layerNormalization(rows, row, tf.zeros([3])),
      ...layerNormalization(repeated(row, [2, 3]), row, row),
    ]
  },
  Rotation: ({ batches }) => {
    const x: tf.Tensor3D = tf.reshape(batches, [5, 7, 6])
    const turns = angles({ context: 5, headSize: 6, theta: 100, scaling: null })
    return runKernel('Rotation', { x, ...turns }) ?? [plainRotate(x, turns)]
  },
  Gelu: unary((x) => runKernel('Gelu', { x })?.[0] ?? plainGelu(x as tf.Tensor2D)),
}

/**
 * Value, means and inverse deviations, from the kernel if
 * the backend has it, otherwise from their definition.
 */
function layerNormalization(x: tf.Tensor, gain: tf.Tensor, offset: tf.Tensor): tf.Tensor[] {
  const epsilon = 1e-5
  const ofKernel = runKernel('LayerNormalization', { x, gain, offset }, { epsilon })
  if (ofKernel !== null) return ofKernel
  const { mean, variance } = tf.moments(x, -1, true)
  const value = plainLayerNorm(x as tf.Tensor2D, gain as tf.Tensor1D, offset as tf.Tensor1D)
  return [value, mean, tf.rsqrt(tf.add(variance, epsilon))]
}
