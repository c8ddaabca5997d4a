// Attention in packed rows, where most keys belong to other conversations. Each block of queries is multiplied only by the
// keys that one of its queries sees. Shapes are as in attention.ts, with q queries and s keys in a block.
// s is known only when the graph runs. Traced shapes hold its upper bound, so no tensor with that axis may be reshaped.

import type { Tree } from '../model.js'
import { tf } from '../tensorflow.js'
import { type AttentionShape, LONGEST_KEPT, MASKED, scaleOf, treeMask } from './attention.js'
import { withGradient } from './custom-gradient.js'
import { runKernel } from './kernel.js'

/** More blocks would skip more keys, but their products would be too small to be fast. */
export const sparseBlocks = (slots: number): number => (slots <= LONGEST_KEPT ? 4 : 8)

/** Like `LONGEST_KEPT`. Sparse weights are smaller, so they are kept for longer rows. */
export const LONGEST_KEPT_SPARSE = 768

/** Indices refer to rows of tables that have a row for each head of each token. */
interface Block {
  readonly queries_Gq: tf.Tensor
  readonly keys_Gs: tf.Tensor
  readonly keys_Gs1: tf.Tensor
  readonly mask_Gqs: tf.Tensor
}

/**
 * Returns a function for all layers that equals `causalAttention`. Only the tracer has its kernels.
 * @param window number of positions that a query sees
 * @param sharing r
 */
export function sparseAttention(
  tree: Tree,
  window: number,
  sharing: number,
  shape: AttentionShape,
): (q: tf.Tensor2D, k: tf.Tensor2D, v: tf.Tensor2D) => tf.Tensor2D {
  const { context: T, batch, heads, headSize } = shape
  const blocks = blocksOf(tree, window, sharing, shape)
  const table = (x: tf.Tensor) => tf.reshape(x, [-1, headSize])
  const scaled = (x: tf.Tensor) => tf.mul(x, scaleOf(shape))
  const weightsOf = (q_Gqk: tf.Tensor, k_Gsk: tf.Tensor, { mask_Gqs }: Block) =>
    tf.softmax(tf.add(scaled(tf.matMul(q_Gqk, k_Gsk, false, true)), mask_Gqs))
  /** The results of all blocks, each [G, q, k], as [T B, h r k]. */
  const joined = (parts: tf.Tensor[]): tf.Tensor2D => {
    const all_GTn = tf.reshape(tf.concat(parts, 1), [batch * heads, T, -1])
    return tf.reshape(tf.transpose(all_GTn, [1, 0, 2]), [T * batch, -1])
  }

  return (...inputs) => {
    const forward = () => {
      const [q, k, v] = inputs.map(table)
      const queries = blocks.map(({ queries_Gq }) => tf.gather(q, queries_Gq))
      const weights = blocks.map((block, i) => weightsOf(queries[i], tf.gather(k, block.keys_Gs), block))
      const value = joined(blocks.map(({ keys_Gs }, i) => tf.matMul(weights[i], tf.gather(v, keys_Gs))))
      return { value, saved: [k, v, value, ...queries, ...(T <= LONGEST_KEPT_SPARSE ? weights : [])] }
    }
    // The formulas are those of `attentionGradient`.
    return withGradient(inputs, forward, (dValue, [k, v, value, ...kept]) => {
      const [queries, weights] = [kept.slice(0, blocks.length), kept.slice(blocks.length)]
      const dy = table(dValue)
      const along = tf.sum(table(tf.mul(dValue, value)), 1, true)
      let [dk, dv] = [tf.zerosLike(k), tf.zerosLike(v)]
      const dq = blocks.map((block, i) => {
        const { queries_Gq, keys_Gs, keys_Gs1 } = block
        const k_Gsk = tf.gather(k, keys_Gs)
        const weights_Gqs = weights[i] ?? weightsOf(queries[i], k_Gsk, block)
        const dy_Gqk = tf.gather(dy, queries_Gq)
        const dWeights_Gqs = tf.matMul(dy_Gqk, tf.gather(v, keys_Gs), false, true)
        const dScores_Gqs = tf.mul(weights_Gqs, tf.sub(dWeights_Gqs, tf.gather(along, queries_Gq)))
        dk = addToRows(dk, keys_Gs1, scaled(tf.matMul(dScores_Gqs, queries[i], true)))
        dv = addToRows(dv, keys_Gs1, tf.matMul(weights_Gqs, dy_Gqk, true))
        return scaled(tf.matMul(dScores_Gqs, k_Gsk))
      })
      return [joined(dq), ...[dk, dv].map((x) => tf.reshape(x, [T * batch, -1]))]
    })
  }
}

function blocksOf(tree: Tree, window: number, sharing: number, shape: AttentionShape): Block[] {
  const { context: T, batch: B, heads } = shape
  const G = B * heads
  /** The rows of these positions by head, in a table with `each` rows for a head. */
  const rowsOf = (first: number, end: number, each: number) => {
    const rows = tf.reshape(tf.range(first * G * each, end * G * each, 1, 'int32'), [-1, G, each])
    return tf.reshape(tf.transpose(rows, [1, 0, 2]), [G, -1])
  }
  const size = Math.ceil(T / sparseBlocks(T))
  return Array.from({ length: Math.ceil(T / size) }, (_, block) => {
    const first = block * size
    const end = Math.min(T, first + size)
    const mask_Bqt = treeMask(first, end, window, tree)
    const isSeen_t = tf.greater(tf.max(tf.reshape(mask_Bqt, [-1, end]), 0), MASKED / 2)
    const seen = (x: tf.Tensor, axis: number) => runKernel('Compress', { x, keep: isSeen_t }, { axis })![0]
    const mask_Bqs = repeated(seen(mask_Bqt, 2), 1, sharing)
    const keys_Gt = rowsOf(0, end, 1)
    return {
      queries_Gq: rowsOf(first, end, sharing),
      keys_Gs: seen(keys_Gt, 1),
      keys_Gs1: seen(tf.expandDims(keys_Gt, 2), 1),
      // The mask of a single row is broadcast.
      mask_Gqs: B === 1 ? mask_Bqs : repeated(mask_Bqs, 0, heads),
    }
  })
}

/** Repeats each slice along an axis. */
function repeated(x: tf.Tensor, axis: number, times: number): tf.Tensor {
  const indices = tf.tile(tf.expandDims(tf.range(0, x.shape[axis]!, 1, 'int32'), 1), [1, times])
  return tf.gather(x, tf.reshape(indices, [-1]), axis)
}

const addToRows = (table: tf.Tensor, indices: tf.Tensor, rows: tf.Tensor): tf.Tensor =>
  runKernel('AddToDistinctRows', { table, indices, rows })![0]
