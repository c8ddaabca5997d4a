// Cross-entropy under a head in int8. All targets meet one part of the vocabulary at a time, so each part is read once per
// pass, and the logits of the whole vocabulary are never joined.
// Shapes: N targets, D width, P parts, v tokens in a part.
import type { TargetLosses } from '../../model/operations/frozen.js'
import { logSumExpOf } from '../../model/operations/logits.js'
import { tf } from '../../model/tensorflow.js'

export interface HeadPart {
  readonly logits_Nv: tf.Tensor2D
  /** The part's rows of the head. */
  readonly rows_vD: tf.Tensor2D
}

/**
 * With E the head and p the probabilities, the gradient is p E - E[target].
 *
 * @param chosen_ND E[target]
 */
export function lossesByParts(
  parts: readonly HeadPart[],
  ids_N: tf.Tensor1D,
  chosen_ND: tf.Tensor2D,
): TargetLosses {
  const size = parts[0].logits_Nv.shape[1]
  const summaries = parts.map((part, i) => summaryOf(part, tf.sub(tf.cast(ids_N, 'float32'), i * size)))
  const target_N1 = tf.addN(summaries.map(({ target_N1 }) => target_N1))
  // A softmax over the parts gives the probability that the token is in each of them.
  const logits_NP = tf.concat(
    summaries.map(({ logSumExp_N1 }) => logSumExp_N1),
    1,
  )
  const probabilities_NP = tf.softmax(logits_NP)
  const shares = tf.split(probabilities_NP, parts.length, 1)
  return {
    losses_N1: tf.sub(column(logSumExpOf(logits_NP, probabilities_NP)), target_N1),
    dx_ND: tf.sub(tf.addN(summaries.map(({ mean_ND }, i) => tf.mul(mean_ND, shares[i]))), chosen_ND),
  }
}

/**
 * The target's logit, or 0 if it is in another part; and the logsumexp and the mean row of this part.
 * @param ids_N counted from the part's first token
 */
function summaryOf({ logits_Nv, rows_vD }: HeadPart, ids_N: tf.Tensor1D) {
  const [N, v] = logits_Nv.shape
  const nearest_N = tf.minimum(tf.maximum(ids_N, 0), v - 1)
  const isHere_N = tf.cast(tf.equal(nearest_N, ids_N), 'float32')
  const places_N2 = tf.stack([tf.range(0, N, 1, 'int32'), tf.cast(nearest_N, 'int32')], 1)
  const probabilities_Nv = tf.softmax(logits_Nv)
  const results = [
    column(tf.mul(tf.gatherND(logits_Nv, places_N2), isHere_N)),
    column(logSumExpOf(logits_Nv, probabilities_Nv)),
    tf.matMul<tf.Tensor2D>(probabilities_Nv, rows_vD),
  ]
  // Joining them makes the runtime finish this part, and free its logits, before it begins another.
  const widths = results.map(({ shape }) => shape[1])
  const [target_N1, logSumExp_N1, mean_ND] = tf.split<tf.Tensor2D>(tf.concat(results, 1), widths, 1)
  return { target_N1, logSumExp_N1, mean_ND }
}

const column = (x_N: tf.Tensor): tf.Tensor2D => tf.reshape(x_N, [-1, 1])
