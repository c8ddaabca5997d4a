// Looks up rows of a table by token, with its gradient as one scatter.
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { FrozenMatrix, type Matrix } from './frozen.js'

/** The definition, in plain operations: a product with one-hot rows. */
export function plainEmbed(table_VD: tf.Tensor2D, tokens_N: tf.Tensor1D): tf.Tensor2D {
  // Some backends ignore a float type requested from oneHot, so it is cast.
  const oneHot_NV = tf.cast(tf.oneHot(tokens_N, table_VD.shape[0]), 'float32')
  return tf.matMul(oneHot_NV, table_VD)
}

/** Equals plainEmbed: [N] to [N, D]. The gradient adds each row of dy to the row of its token. */
export function embed(table_VD: Matrix, tokens_N: tf.Tensor1D): tf.Tensor2D {
  if (table_VD instanceof FrozenMatrix) return table_VD.rows(tokens_N)
  const forward = () => ({ value: tf.gather(table_VD, tokens_N) as tf.Tensor2D, saved: [tokens_N] })
  return withGradient([table_VD], forward, (dy_ND, [tokens]) => {
    return [addRows(tokens as tf.Tensor1D, dy_ND, table_VD.shape)]
  })
}

/** A table that sums up `rows_ND`: row n is added at `tokens_N[n]`. */
export function addRows(tokens_N: tf.Tensor1D, rows_ND: tf.Tensor2D, shape: [number, number]): tf.Tensor2D {
  return tf.scatterND(tf.expandDims(tokens_N, 1), rows_ND, shape) as tf.Tensor2D
}
