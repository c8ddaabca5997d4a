// Reductions of each token's logits.
import { tf } from '../tensorflow.js'

/** Equals argMax, in float32. That operator gives 64-bit integers, which WebGPU cannot convert. */
export function likeliestOf(logits_NV: tf.Tensor2D): tf.Tensor1D {
  const V = logits_NV.shape[1]
  const isLargest_NV = tf.cast(tf.greaterEqual(logits_NV, tf.max(logits_NV, 1, true)), 'float32')
  return tf.sub(V, tf.max(tf.mul(isLargest_NV, tf.sub(V, tf.range(0, V))), 1))
}

/** The largest probability is exp(max - logsumexp), at least 1 / V: its logarithm gives logsumexp. */
export const logSumExpOf = (logits_NV: tf.Tensor2D, probabilities_NV: tf.Tensor2D): tf.Tensor1D =>
  tf.sub(tf.max(logits_NV, -1), tf.log(tf.max(probabilities_NV, -1)))
