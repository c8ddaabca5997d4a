// Classification: each row holds the values of a sample, one byte each, and its class.

import type { Model, Parameters } from '../model.js'
import { tf } from '../tensorflow.js'
import { tiedCrossEntropy, tiedEvaluation } from './tied-cross-entropy.js'

/** The middle of a byte's range, and the distance to its ends. */
const MIDDLE = 127.5

/** [B, N + 1] to values in [-1, 1], [B, N], and classes, [B]. */
function labelled(rows: tf.Tensor2D): { values: tf.Tensor2D; labels: tf.Tensor1D } {
  const [B, length] = rows.shape
  const bytes = tf.cast(tf.slice(rows, [0, 0], [B, length - 1]), 'float32')
  const labels: tf.Tensor1D = tf.reshape(tf.slice(rows, [0, length - 1], [B, 1]), [B])
  return { values: tf.sub(tf.mul(bytes, 1 / MIDDLE), 1), labels }
}

/**
 * The mean cross-entropy of the classes, and the share of correct predictions.
 * @param featuresOf maps the values to features [B, D], which the rows of the head, [K, D], turn into logits
 */
export function classifier(
  featuresOf: (p: Parameters, values: tf.Tensor2D) => tf.Tensor2D,
): Pick<Model, 'loss' | 'evaluate' | 'text'> {
  const head = (p: Parameters) => p['head.weight'] as tf.Tensor2D
  return {
    loss: (p, rows) => {
      const { values, labels } = labelled(rows)
      return tiedCrossEntropy(featuresOf(p, values), head(p), labels)
    },
    evaluate: (p, rows) => {
      const { values, labels } = labelled(rows)
      const { loss, likeliest } = tiedEvaluation(featuresOf(p, values), head(p), labels)
      return { loss, accuracy: tf.mean(tf.cast(tf.equal(likeliest, tf.cast(labels, 'float32')), 'float32')) }
    },
    text: null,
  }
}
