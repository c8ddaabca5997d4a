// Processes matrices of one shape as a stack, which takes far fewer operators than one matrix at a time.
import { tf } from './tensorflow.js'

/** Values of the matrices that are processed together. More would only take memory. */
const VALUES_AT_ONCE = 2 ** 18

/**
 * @param lists of equal length, with matrices of the same shape at each index
 * @param process maps a stack [G, rows, columns] from each list to a new one
 */
export function inStacks(
  lists: readonly (readonly tf.Tensor2D[])[],
  process: (...stacks: tf.Tensor[]) => tf.Tensor[],
): tf.Tensor2D[][] {
  const [matrices] = lists
  const results = lists.map((): tf.Tensor2D[] => [])
  for (const alike of Map.groupBy(matrices.keys(), (i) => String(matrices[i].shape)).values()) {
    const [R, C] = matrices[alike[0]].shape
    while (alike.length > 0) {
      const batch = alike.splice(0, Math.ceil(VALUES_AT_ONCE / (R * C)))
      tf.tidy(() => {
        const stacks = lists.map((list) => tf.reshape(tf.concat(batch.map((i) => list[i])), [-1, R, C]))
        return process(...stacks).map((stack, list) => {
          const rows = tf.reshape(stack, [-1, C]) as tf.Tensor2D
          return batch.map((i, place) => (results[list][i] = tf.slice(rows, [place * R, 0], [R, C])))
        })
      })
    }
  }
  return results
}

/** Divides each matrix of a stack by its Frobenius norm. A matrix of zeros stays zero. */
export const normalized = (x_GRC: tf.Tensor): tf.Tensor =>
  tf.div(x_GRC, tf.maximum(tf.sqrt(tf.sum(tf.sum(tf.square(x_GRC), 2, true), 1, true)), 1e-7))
