// Attention of new positions to earlier ones, whose keys and values were kept, and to each other.
// Shapes: n new positions, T kept ones, h heads of size k for keys and values, each shared by r heads for queries.
import type { TextPiece } from '../model.js'
import { tf } from '../tensorflow.js'
import { causalMask, MASKED } from './attention.js'

export interface PastShape {
  /** h. */
  readonly heads: number
  /** Scale of the scores. */
  readonly scale: number
}

/**
 * A mask for the scores, [n, T + n]. Each new position sees the kept ones before the first new one, and the new
 * ones up to itself, unless the piece has distances.
 * @param window number of positions that it sees, the last of them its own
 */
export function pastMask({ places, distances }: TextPiece, T: number, window = T): tf.Tensor2D {
  if (distances !== undefined) return tf.mul(tf.cast(tf.greaterEqual(distances, window), 'float32'), MASKED)
  const [n] = places.shape
  const first = tf.cast(tf.slice(places, 0, 1), 'float32')
  const query_n1 = tf.reshape(tf.range(0, n), [n, 1])
  const place_1T = tf.reshape(tf.range(0, T), [1, T])
  const isEmpty_1T = tf.cast(tf.greaterEqual(place_1T, first), 'float32')
  const distance_nT = tf.sub(tf.add(query_n1, first), place_1T)
  const isFar_nT = tf.cast(tf.greaterEqual(distance_nT, window), 'float32')
  const past_nT = tf.mul(tf.add(isEmpty_1T, isFar_nT), MASKED)
  return tf.concat([past_nT as tf.Tensor2D, causalMask(0, n, window)], 1)
}

/**
 * @param inputs queries [n, h r k], and keys and values [n, h k], of the new positions
 * @param past keys and values by position, [h, T, k]
 * @returns the output of the heads, and keys and values of the new positions, [h, n, k]
 */
export function attendToPast(
  inputs: readonly tf.Tensor[],
  past: { readonly keys: tf.Tensor; readonly values: tf.Tensor },
  mask: tf.Tensor2D,
  { heads, scale }: PastShape,
) {
  const n = inputs[0].shape[0] as number
  const [, T, size] = past.keys.shape
  // Queries that share keys are further rows of one matrix, [h, r n, k].
  const byHead = (x_nA: tf.Tensor): tf.Tensor3D =>
    tf.reshape(tf.transpose(tf.reshape(x_nA, [n, -1, size]), [1, 0, 2]), [heads, -1, size])
  const [queries, keys, values] = inputs.map(byHead)
  const scaled = tf.mul(queries, scale)
  const scores = tf.concat(
    [past.keys, keys].map((known) => tf.matMul(scaled, known, false, true)),
    2,
  )
  const masked = tf.reshape(tf.add(tf.reshape(scores, [-1, n, T + n]), mask), scores.shape)
  const [toPast_hnT, toNew_hnn] = tf.split(tf.softmax(masked), [T, n], 2)
  const y_hnk = tf.add(tf.matMul(toPast_hnT, past.values), tf.matMul(toNew_hnn, values))
  const y_nA: tf.Tensor2D = tf.reshape(tf.transpose(tf.reshape(y_hnk, [-1, n, size]), [1, 0, 2]), [n, -1])
  return { y_nA, keys, values }
}
