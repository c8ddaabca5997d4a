// The gradient of KL(p || q) between the next-token probabilities of the base, p, and of the model, q = softmax(x E^T).
// The head E is frozen, so that gradient is q E - p E. The D values of p E thus stand for all V probabilities, exactly.
// Shapes: R replayed targets, D width, V vocabulary.
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import type { FrozenMatrix } from './frozen.js'
import { FrozenOnGpu } from './frozen-on-gpu.js'

/** softmax(logits) E: [R, V] to [R, D]. */
export const meanEmbedding = (logits_RV: tf.Tensor2D, head_VD: FrozenMatrix): tf.Tensor2D =>
  head_VD.mixed(tf.softmax(logits_RV))

/** Has the gradient of the weighted sum of the divergences. Its value is 0, so a step reports the loss of its data. */
export function replayDivergence(
  x_RD: tf.Tensor2D,
  head_VD: FrozenMatrix,
  baseMeans_RD: tf.Tensor2D,
  weights_R1: tf.Tensor2D,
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
