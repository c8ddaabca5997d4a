// The layers of a GPT, applied to rows of its residual stream, whichever tokens they belong to.
// Shapes: N rows, D residual width.

import type { Weights } from './model.js'
import { type Matrix, times } from './operations/frozen.js'
import { gelu } from './operations/gelu.js'
import { layerNorm } from './operations/layer-norm.js'
import { tf } from './tensorflow.js'

/** Some layers of GPT-Neo have no bias. */
export function linear(p: Weights, name: string, x_ND: tf.Tensor2D): tf.Tensor2D {
  const y: tf.Tensor2D = times(x_ND, p[`${name}.weight`] as Matrix)
  const bias = p[`${name}.bias`] as tf.Tensor1D | undefined
  return bias ? tf.add(y, bias) : y
}

/** Hidden values of an MLP computed at a time, in bytes, so that they fit in the processor's caches. */
const HIDDEN_BYTES = 8 * 2 ** 20

export function feedForward(p: Weights, name: string, x_ND: tf.Tensor2D): tf.Tensor2D {
  const mlp = (x_nD: tf.Tensor2D) => linear(p, `${name}.out`, gelu(linear(p, `${name}.in`, x_nD)))
  return inParts(mlp, x_ND, p[`${name}.in.bias`].shape[0])
}

/** Applies an MLP to as many rows at a time as its hidden layer allows. */
export function inParts(
  mlp: (x: tf.Tensor2D) => tf.Tensor2D,
  x_ND: tf.Tensor2D,
  hidden: number,
): tf.Tensor2D {
  const N = x_ND.shape[0]
  const hiddenBytes = N * hidden * Float32Array.BYTES_PER_ELEMENT
  if (hiddenBytes <= HIDDEN_BYTES) return mlp(x_ND)
  const size = Math.ceil(N / Math.ceil(hiddenBytes / HIDDEN_BYTES))
  const sizes = Array.from({ length: Math.ceil(N / size) }, (_, i) => Math.min(size, N - i * size))
  return tf.concat(tf.split<tf.Tensor2D>(x_ND, sizes, 0).map((x_nD) => mlp(x_nD)))
}

export function norm(p: Weights, name: string, x_ND: tf.Tensor2D): tf.Tensor2D {
  return layerNorm(x_ND, p[`${name}.gain`] as tf.Tensor1D, p[`${name}.offset`] as tf.Tensor1D)
}
