// Classification: each row holds the values of a sample, one byte each, and its class.

import type { Evaluated } from '../model.js'
import { tf } from '../tensorflow.js'
import { tiedCrossEntropy, tiedEvaluation } from './tied-cross-entropy.js'

/** The middle of a byte's range, and the distance to its ends. */
const MIDDLE = 127.5

/** [B, N + 1] to values in [-1, 1], [B, N], and classes, [B]. */
export function labelled(rows: tf.Tensor2D): { values: tf.Tensor2D; labels: tf.Tensor1D } {
  const [B, length] = rows.shape
  const bytes = tf.cast(tf.slice(rows, [0, 0], [B, length - 1]), 'float32')
  const labels: tf.Tensor1D = tf.reshape(tf.slice(rows, [0, length - 1], [B, 1]), [B])
  return { values: tf.sub(tf.mul(bytes, 1 / MIDDLE), 1), labels }
}

/** Mean cross-entropy of the classes under logits: features [B, D] times the rows of the head, [K, D]. */
export function classLoss(features_BD: tf.Tensor2D, head_KD: tf.Tensor2D, labels_B: tf.Tensor1D): tf.Scalar {
  return tiedCrossEntropy(features_BD, head_KD, labels_B)
}

/** The classification loss, and the share of correct predictions. */
export function evaluateClasses(
  features_BD: tf.Tensor2D,
  head_KD: tf.Tensor2D,
  labels_B: tf.Tensor1D,
): Evaluated {
  const { loss, likeliest } = tiedEvaluation(features_BD, head_KD, labels_B)
  return { loss, accuracy: tf.mean(tf.cast(tf.equal(likeliest, tf.cast(labels_B, 'float32')), 'float32')) }
}
