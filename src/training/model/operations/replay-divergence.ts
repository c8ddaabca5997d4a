// The gradient of KL(p || q) between the next-token probabilities of the base, p, and of the model, q = softmax(x E^T).
// The head E is frozen, so that gradient is q E - p E. The D values of p E thus stand for all V probabilities, exactly.
// Shapes: R replayed targets, D width, V vocabulary.

import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import type { FrozenInInt8, FrozenMatrix } from './frozen.js'
import { FrozenOnGpu } from './frozen-on-gpu.js'
import { idsOf, sharesOf } from './targets.js'

/** softmax(logits) E: [R, V] to [R, D]. */
export const meanEmbedding = (logits_RV: tf.Tensor2D, head_VD: FrozenMatrix): tf.Tensor2D =>
  head_VD.mixed(tf.softmax(logits_RV))

export interface ReplayedTargets {
  readonly x_RD: tf.Tensor2D
  /** p E. */
  readonly baseMeans_RD: tf.Tensor2D
  readonly weights_R1: tf.Tensor2D
}

/** Has the gradient of the weighted sum of the divergences. Its value is 0, so a step reports the loss of its data. */
export function replayDivergence(
  { x_RD, baseMeans_RD, weights_R1 }: ReplayedTargets,
  head_VD: FrozenMatrix,
): tf.Scalar {
  const forward = () => {
    const means_RD =
      head_VD instanceof FrozenOnGpu
        ? head_VD.expected(x_RD).mean
        : meanEmbedding(head_VD.logits(x_RD), head_VD)
    const dx_RD = tf.mul(tf.sub(means_RD, baseMeans_RD), weights_R1)
    // Made from dx, so that the probabilities are freed before the backward pass.
    const corner = tf.reshape(tf.slice(dx_RD, [0, 0], [1, 1]), [])
    return { value: tf.sub<tf.Scalar>(corner, corner), saved: [dx_RD] }
  }
  return withGradient([x_RD], forward, (dy, [dx_RD]) => [tf.mul(dx_RD, dy)])
}

/** Equals the cross-entropy of K targets plus `replayDivergence`, but reads the head only once for both. */
export function crossEntropyWithReplay(
  x_KD: tf.Tensor2D,
  head_VD: FrozenInInt8,
  targets_K: tf.Tensor1D,
  { x_RD, baseMeans_RD, weights_R1 }: ReplayedTargets,
): tf.Scalar {
  const [[K], [R]] = [x_KD.shape, x_RD.shape]
  const forward = () => {
    const [ids_K, shares_K1] = [idsOf(targets_K), sharesOf(targets_K)]
    const { losses_N1, dx_ND } = head_VD.losses(
      tf.concat([x_KD, x_RD]),
      tf.concat([ids_K, tf.fill<tf.Rank.R1>([R], 0, 'int32')]),
      tf.concat([head_VD.rows(ids_K), baseMeans_RD]),
    )
    return {
      value: tf.sum<tf.Scalar>(tf.mul(tf.slice(losses_N1, 0, K), shares_K1)),
      saved: [tf.mul(dx_ND, tf.concat([shares_K1, weights_R1]))],
    }
  }
  return withGradient([x_KD, x_RD], forward, (dy, [dx_ND]) => tf.split(tf.mul(dx_ND, dy), [K, R]))
}
