// Causal self-attention of all heads, with its gradient as one operation (Vaswani et al., arXiv 1706.03762).
// Shapes: T positions, B sequences, h heads of size k for keys and values, each shared by r heads for queries; G = B h.
// Rows are ordered by position first: [T B, h k] is [T, G, k] without moving anything, and a block of queries is a range
// of rows. Queries that share keys are further rows of one matrix, so keys and values are never repeated.

import type { Tree } from '../model.js'
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'

/** Added to the scores of future positions: its exponential is 0 next to that of any real score. */
export const MASKED = -1e9

/** Longer contexts are cut into blocks of queries. Smaller blocks would skip more of the future, but gain nothing. */
const BLOCK = 128
/** Packed rows have two blocks, however far they are trimmed. Long texts have twice as many. */
export const QUERY_BLOCKS = 2

/**
 * Up to this context, or twice that with four blocks, the weights are kept for the gradient. Beyond it they would
 * outgrow a layer's other activations, so the gradient computes them again.
 */
export const LONGEST_KEPT = QUERY_BLOCKS * BLOCK

export interface AttentionShape {
  readonly context: number
  readonly batch: number
  /** Heads for keys and values. Queries may have a multiple of them. */
  readonly heads: number
  readonly headSize: number
  /** Scale of the scores; 1 / sqrt(headSize) if omitted. */
  readonly scale?: number
}

/** Queries [first, end) that see the keys [0, end). */
export interface QueryBlock {
  readonly first: number
  readonly end: number
  /** The mask for their scores: [(end - first) r, end], or one such mask for each of B rows. */
  readonly mask: tf.Tensor
}

/**
 * Blocks of queries, so that scores in the future of a whole block are never computed.
 * @param window number of positions that a query sees, the last of them its own
 * @param sharing r
 * @param tree for packed rows
 * @param isWhole whether all queries are one block, however long the context
 */
export function queryBlocks(
  context: number,
  window = context,
  sharing = 1,
  tree?: Tree,
  isWhole = false,
): QueryBlock[] {
  const blocks = tree === undefined && context > LONGEST_KEPT ? 2 * QUERY_BLOCKS : QUERY_BLOCKS
  const size = isWhole || context <= BLOCK ? context : Math.ceil(context / blocks)
  return Array.from({ length: Math.ceil(context / size) }, (_, block) => {
    const first = block * size
    const end = Math.min(context, first + size)
    const each = tree === undefined ? causalMask(first, end, window) : treeMask(first, end, window, tree)
    const shared = tf.mul(tf.reshape(each, [-1, 1, end]), tf.ones([1, sharing, 1]))
    const shape: number[] = [...each.shape.slice(0, -2), -1, end]
    const mask = tf.reshape(shared, shape)
    return { first, end, mask }
  })
}

/** Lets a query see only the keys of its own conversation: [B, queries, keys]. */
export function treeMask(first: number, end: number, window: number, tree: Tree): tf.Tensor3D {
  const [reaches_Bt, positions_Bt] = [tree.reaches_TB, tree.positions_TB].map((x_TB) =>
    tf.transpose(tf.cast(tf.slice(x_TB, 0, end), 'float32')),
  )
  const back_qt = tf.sub(tf.expandDims(tf.range(first, end), 1), tf.range(0, end))
  const apart_Bqt = tf.sub(
    tf.expandDims(tf.slice(positions_Bt, [0, first]), 2),
    tf.expandDims(positions_Bt, 1),
  )
  const hidden = [
    tf.less(back_qt, 0),
    tf.greater(back_qt, tf.expandDims(reaches_Bt, 1)),
    tf.greaterEqual(apart_Bqt, window),
  ]
  return tf.mul(
    hidden.map((is) => tf.cast(is, 'float32')).reduce((sum, is) => tf.add(sum, is)),
    MASKED,
  )
}

/** Lets query t see only the keys t - window + 1..t. */
export function causalMask(first: number, end: number, window: number): tf.Tensor2D {
  const values = new Float32Array((end - first) * end)
  for (let query = first; query < end; query++) {
    const row = (query - first) * end
    values.fill(MASKED, row, row + Math.max(0, query - window + 1))
    values.fill(MASKED, row + query + 1, row + end)
  }
  return tf.tensor2d(values, [end - first, end])
}

/**
 * The definition, in plain operations.
 * @param q queries of all heads side by side, [T B, h k]; k and v likewise, with as many heads
 * @returns [T B, h k]
 */
export function plainCausalAttention(
  q: tf.Tensor2D,
  k: tf.Tensor2D,
  v: tf.Tensor2D,
  shape: AttentionShape,
  window = shape.context,
): tf.Tensor2D {
  const [q_GTk, k_GTk, v_GTk] = [q, k, v].map((x) => byHead(x, shape))
  const scores_GTT = tf.mul(tf.matMul(q_GTk, k_GTk, false, true), scaleOf(shape))
  const weights_GTT = tf.softmax(tf.add(scores_GTT, causalMask(0, shape.context, window)))
  return tf.reshape(swapped(tf.matMul(weights_GTT, v_GTk)), q.shape)
}

/**
 * Equals plainCausalAttention with each head of keys and values repeated r times.
 * @param q [T B, h r k], like the result
 */
export function causalAttention(
  q: tf.Tensor2D,
  k: tf.Tensor2D,
  v: tf.Tensor2D,
  blocks: readonly QueryBlock[],
  shape: AttentionShape,
): tf.Tensor2D {
  const keepsWeights = shape.context <= Math.max(LONGEST_KEPT, blocks.length * BLOCK)
  const forward = () => {
    const [q_TGn, k_TGk, v_TGk] = [q, k, v].map((x) => toPositions(x, shape))
    const weights = blocks.map((block) => attentionWeights(q_TGn, k_TGk, block, shape))
    const rows = blocks.map((block, i) => byPosition(tf.matMul(weights[i], seen(v_TGk, block)), block))
    const value: tf.Tensor2D = tf.reshape(tf.concat(rows, 0), q.shape)
    return { value, saved: [q, k, v, value, ...(keepsWeights ? weights : blocks.map(({ mask }) => mask))] }
  }
  return withGradient([q, k, v], forward, (dy, [q, k, v, y, ...kept]) => {
    const inputs = [q, k, v, y, dy].map((x) => toPositions(x as tf.Tensor2D, shape))
    const weightsOf = (block: QueryBlock, i: number) =>
      keepsWeights
        ? (kept[i] as tf.Tensor3D)
        : attentionWeights(inputs[0], inputs[1], { ...block, mask: kept[i] }, shape)
    const gradients = attentionGradient(inputs, blocks, weightsOf, shape)
    return gradients.map((gradient_TGn) => tf.reshape(gradient_TGn, [dy.shape[0], -1]))
  })
}

/** softmax(scale q k^T + mask) of a block's queries: [G, queries, keys]. */
function attentionWeights(
  q_TGn: tf.Tensor3D,
  k_TGk: tf.Tensor3D,
  block: QueryBlock,
  shape: AttentionShape,
): tf.Tensor3D {
  const q_Gqk = tf.mul(ownRows(q_TGn, block, shape.headSize), scaleOf(shape))
  const scores_Gqt = tf.matMul(q_Gqk, seen(k_TGk, block), false, true)
  const { mask } = block
  if (mask.rank === 2) return tf.softmax(tf.add(scores_Gqt, mask)) as tf.Tensor3D
  const masked_Bhn = tf.add(
    tf.reshape(scores_Gqt, [shape.batch, shape.heads, -1]),
    tf.reshape(mask, [shape.batch, 1, -1]),
  )
  return tf.softmax(tf.reshape<tf.Rank>(masked_Bhn, scores_Gqt.shape)) as tf.Tensor3D
}

/**
 * Computes the gradients of attention. With P the weights and dP = dy v^T: dS = P (dP - rowsum(dP P)), and rowsum(dP P)
 * = rowsum(dy y), which is the smaller sum (FlashAttention, arXiv 2205.14135, appendix B.4).
 */
function attentionGradient(
  [q_TGn, k_TGk, v_TGk, y_TGn, dy_TGn]: readonly tf.Tensor3D[],
  blocks: readonly QueryBlock[],
  weightsOf: (block: QueryBlock, index: number) => tf.Tensor3D,
  shape: AttentionShape,
): tf.Tensor3D[] {
  const { headSize } = shape
  const [T, G] = q_TGn.shape
  const along_TGr: tf.Tensor3D = tf.sum(tf.reshape(tf.mul(dy_TGn, y_TGn), [T, G, -1, headSize]), -1)
  const scale = scaleOf(shape)
  const parts = blocks.map((block, i) => {
    const weights_Gqt = weightsOf(block, i)
    const [q_Gqk, dy_Gqk] = [q_TGn, dy_TGn].map((x_TGn) => ownRows(x_TGn, block, headSize))
    const dWeights_Gqt = tf.matMul(dy_Gqk, seen(v_TGk, block), false, true)
    const dScores_Gqt = tf.mul(weights_Gqt, tf.sub(dWeights_Gqt, ownRows(along_TGr, block, 1)))
    const dq_Gqk = tf.mul(tf.matMul(dScores_Gqt, seen(k_TGk, block)), scale) as tf.Tensor3D
    const dk_Gtk = tf.mul(tf.matMul(dScores_Gqt, q_Gqk, true), scale) as tf.Tensor3D
    const dv_Gtk: tf.Tensor3D = tf.matMul(weights_Gqt, dy_Gqk, true)
    return { dq: byPosition(dq_Gqk, block), dk: swapped(dk_Gtk), dv: swapped(dv_Gtk) }
  })
  return [
    tf.concat(
      parts.map(({ dq }) => dq),
      0,
    ),
    addPrefixes(parts.map(({ dk }) => dk)),
    addPrefixes(parts.map(({ dv }) => dv)),
  ]
}

/** Sums tensors [t, G, k] of increasing t, aligned at their first rows. */
function addPrefixes(parts: readonly tf.Tensor3D[]): tf.Tensor3D {
  return parts.reduce((sum, part): tf.Tensor3D => {
    const known = sum.shape[0]
    const [prefix, rest] = tf.split(part, [known, part.shape[0] - known], 0)
    return tf.concat<tf.Tensor3D>([tf.add(sum, prefix), rest as tf.Tensor3D], 0)
  })
}

export const scaleOf = ({ headSize, scale = 1 / Math.sqrt(headSize) }: AttentionShape): number => scale

/** [T B, h n] to [T, G, n]. */
function toPositions(x: tf.Tensor2D, { context, batch, heads }: AttentionShape): tf.Tensor3D {
  return tf.reshape(x, [context, batch * heads, -1])
}

/** The rows of the block's queries, by head: [T, G, r size] to [G, queries, size], r queries for each position. */
function ownRows(x_TGn: tf.Tensor3D, { first, end }: QueryBlock, size: number): tf.Tensor3D {
  return tf.reshape(swapped(tf.slice(x_TGn, first, end - first)), [x_TGn.shape[1], -1, size])
}

/** The reverse: [G, queries, k] to [positions, G, r k]. */
function byPosition(x_Gqk: tf.Tensor3D, { first, end }: QueryBlock): tf.Tensor3D {
  return swapped(tf.reshape(x_Gqk, [x_Gqk.shape[0], end - first, -1]))
}

/** The rows that the block's queries see, by head: [T, G, k] to [G, keys, k]. */
const seen = (x_TGk: tf.Tensor3D, { end }: QueryBlock): tf.Tensor3D => swapped(tf.slice(x_TGk, 0, end))

/** [T B, h k] to [G, T, k]. */
const byHead = (x: tf.Tensor2D, shape: AttentionShape): tf.Tensor3D => swapped(toPositions(x, shape))

/** Swaps the first two axes. */
const swapped = (x: tf.Tensor3D): tf.Tensor3D => tf.transpose(x, [1, 0, 2])
