// Kernels that sum, multiply or normalise, composed of others.
import { tf } from '../../../model/tensorflow.js'
import type { Composed } from './composition.js'
import { einsum } from './einsum.js'
import { runningProduct } from './scan.js'

export const composedProducts: Readonly<Record<string, Composed>> = {
  _FusedMatMul: (
    { a, b, bias, preluActivationWeights },
    { transposeA, transposeB, activation, leakyreluAlpha }: tf._FusedMatMulAttrs,
  ) => {
    const product = tf.matMul(a, b, transposeA, transposeB)
    const sum = bias == null ? product : tf.add(product, bias)
    return tf.backend_util.applyActivation(sum, activation, preluActivationWeights, leakyreluAlpha)
  },
  All: ({ x }, { axis, keepDims }: tf.AllAttrs) =>
    tf.cast(tf.min(tf.cast(x, 'int32'), axis, keepDims), 'bool'),
  Any: ({ x }, { axis, keepDims }: tf.AnyAttrs) =>
    tf.cast(tf.max(tf.cast(x, 'int32'), axis, keepDims), 'bool'),
  Cumprod: ({ x }, { axis, exclusive, reverse }: tf.CumprodAttrs) =>
    runningProduct(x, tf.util.parseAxisParam(axis, x.shape)[0], exclusive, reverse),
  Einsum: (tensors, { equation }: tf.EinsumAttrs) => einsum(equation, Object.values(tensors)),
  FusedBatchNorm: ({ x, mean, variance, offset, scale }, { varianceEpsilon }: tf.FusedBatchNormAttrs) => {
    const normal = tf.mul(tf.sub(x, mean), tf.rsqrt(tf.add(variance, varianceEpsilon)))
    const scaled = scale == null ? normal : tf.mul(normal, scale)
    return offset == null ? scaled : tf.add(scaled, offset)
  },
  /** Elements whose id belongs to no segment, such as -1, are ignored. */
  UnsortedSegmentSum: ({ x, segmentIds }, { numSegments }: tf.UnsortedSegmentSumAttrs) => {
    const isOf = tf.cast(tf.oneHot(segmentIds as tf.Tensor1D, numSegments), 'float32')
    const rows = tf.reshape(x, [x.shape[0], -1])
    return tf.reshape(tf.matMul(isOf, rows, true), [numSegments, ...x.shape.slice(1)])
  },
}
