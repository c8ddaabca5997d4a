// Gathers rows of a matrix, with a gradient that is fast if most rows are taken exactly once. That holds for the ancestors of
// the tokens in a tree, except at its branches and leaves. It needs the CPU.
// Shapes: N rows, D columns, m rows that are not taken exactly once.
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { runKernel } from './kernel.js'

/** Returns a function that equals gather(x, rows) * exists, for any x [N, D]. */
export function sparseGather(rows_N: tf.Tensor1D, exists_N1: tf.Tensor): (x_ND: tf.Tensor2D) => tf.Tensor2D {
  const all_N = tf.range(0, rows_N.size)
  const all_N1 = tf.reshape(all_N, [-1, 1])
  const isNamed_NN = tf.cast(tf.equal(all_N1, tf.cast(rows_N, 'float32')), 'float32')
  // Row s has a 1 for every row of the result that is a copy of x[s].
  const copies_NN = tf.mul(isNamed_NN, tf.reshape(exists_N1, [-1]))
  const lastCopy_N = tf.cast(tf.max(tf.mul(copies_NN, all_N), 1), 'int32')
  const keep = tf.notEqual(tf.sum(copies_NN, 1), 1)
  const [others_m1, copies_mN] = [tf.cast(all_N1, 'int32'), copies_NN].map(
    (x) => runKernel('Compress', { x, keep }, { axis: 0 })![0],
  )
  return (x_ND) =>
    withGradient(
      [x_ND],
      () => ({
        value: tf.mul<tf.Tensor2D>(tf.gather(x_ND, rows_N), exists_N1),
        saved: [lastCopy_N, others_m1, copies_mN],
      }),
      (dy, [lastCopy, others, copies]) => [
        tf.tensorScatterUpdate(tf.gather(dy, lastCopy), others, tf.matMul(copies, dy)),
      ],
    )
}
