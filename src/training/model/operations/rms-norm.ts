// Normalisation by the root mean square over the last axis, with its gradient as one operation (arXiv 1910.07467).
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { runKernel } from './kernel.js'

/** Computes u gain. With u = x / rms and du = dy gain: dx = (du - u mean(du u)) / rms. */
export function rmsNorm(x_ND: tf.Tensor2D, gain_D: tf.Tensor1D, epsilon: number): tf.Tensor2D {
  const forward = () => {
    const inverse_N1 = tf.rsqrt(tf.add(tf.mean(tf.square(x_ND), -1, true), epsilon))
    const unit_ND = tf.mul(x_ND, inverse_N1)
    return { value: tf.mul(unit_ND, gain_D) as tf.Tensor2D, saved: [gain_D, inverse_N1, unit_ND] }
  }
  return withGradient([x_ND, gain_D], forward, (dy_ND, [gain, inverse_N1, unit_ND]) => {
    const du_ND = tf.mul(dy_ND, gain)
    const along_N1 = tf.mean(tf.mul(du_ND, unit_ND), -1, true)
    const dx_ND = tf.mul(tf.sub(du_ND, tf.mul(unit_ND, along_N1)), inverse_N1)
    return [dx_ND, tf.sum(tf.mul(dy_ND, unit_ND), 0)]
  })
}

/** Equals rmsNorm for a frozen gain, with the forward pass in one kernel of the tracer. */
export function fusedRmsNorm(x_ND: tf.Tensor2D, gain_D: tf.Tensor1D, epsilon: number): tf.Tensor2D {
  const forward = () => {
    const [y_ND, inverse_N1] = runKernel('RmsNormalization', { x: x_ND, gain: gain_D }, { epsilon })!
    return { value: y_ND as tf.Tensor2D, saved: [x_ND, gain_D, inverse_N1] }
  }
  return withGradient([x_ND], forward, (dy_ND, [x, gain, inverse_N1]) => {
    const du_ND = tf.mul(dy_ND, gain)
    const along_N1 = tf.mul(tf.mean(tf.mul(du_ND, x), -1, true), tf.square(inverse_N1))
    return [tf.mul(tf.sub(du_ND, tf.mul(x, along_N1)), inverse_N1)]
  })
}
