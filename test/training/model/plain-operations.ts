// The definitions of fused operations in plain ones, which tests compare them with.
import * as tf from '@tensorflow/tfjs-core'
import { NORM_EPSILON } from '../../../src/training/model/config.js'

/** x (1 + tanh(u)) / 2 as x sigmoid(2u), with u = sqrt(2 / pi) (x + 0.044715 x^3). */
export function plainGelu(x: tf.Tensor2D): tf.Tensor2D {
  const linear = 2 * Math.sqrt(2 / Math.PI)
  return tf.mul(x, tf.sigmoid(tf.mul(x, tf.add(tf.mul(tf.square(x), 0.044715 * linear), linear))))
}

export function plainRmsNorm(x_ND: tf.Tensor2D, gain_D: tf.Tensor1D, epsilon: number): tf.Tensor2D {
  const inverse_N1 = tf.rsqrt(tf.add(tf.mean(tf.square(x_ND), -1, true), epsilon))
  return tf.mul(tf.mul(x_ND, inverse_N1), gain_D)
}

export function plainLayerNorm(x_ND: tf.Tensor2D, gain_D: tf.Tensor1D, offset_D: tf.Tensor1D): tf.Tensor2D {
  const centred_ND: tf.Tensor2D = tf.sub(x_ND, tf.mean(x_ND, -1, true))
  return tf.add(plainRmsNorm(centred_ND, gain_D, NORM_EPSILON), offset_D)
}

/** The values under each place of the filters are gathered separately. */
export function plainConvolve(x_BHWC: tf.Tensor4D, filters_FFCO: tf.Tensor4D, stride = 1): tf.Tensor4D {
  const [B, H, W, C] = x_BHWC.shape
  const [F, , , O] = filters_FFCO.shape
  const edge = (F - 1) / 2
  const side = tf.zeros<tf.Rank.R4>([B, H, edge, C])
  const top = tf.zeros<tf.Rank.R4>([B, edge, W + 2 * edge, C])
  const padded_BHWC = tf.concat([top, tf.concat([side, x_BHWC, side], 2), top], 1)
  const parts = Array.from({ length: F * F }, (_, place) => {
    const [i, j] = [Math.floor(place / F), place % F]
    const under = tf.reshape(tf.slice(padded_BHWC, [0, i, j, 0], [B, H, W, C]), [B * H * W, C])
    return tf.matMul(under, tf.reshape(tf.slice(filters_FFCO, [i, j, 0, 0], [1, 1, C, O]), [C, O]))
  })
  const all_BHWO: tf.Tensor4D = tf.reshape(
    parts.reduce((sum, part) => tf.add(sum, part)),
    [B, H, W, O],
  )
  const some = (x: tf.Tensor4D, axis: number) =>
    tf.concat(
      tf.split(x, x.shape[axis], axis).filter((_, place) => place % stride === 0) as tf.Tensor4D[],
      axis,
    )
  return some(some(all_BHWO, 1), 2)
}
