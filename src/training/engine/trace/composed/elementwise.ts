// Kernels that work element by element, composed of others.
import { tf } from '../../../model/tensorflow.js'
import type { Composed } from './composition.js'

const { SELU_SCALE, SELU_SCALEALPHA } = tf.backend_util

export const composedElementwise: Readonly<Record<string, Composed>> = {
  ClipByValue: ({ x }, { clipValueMin, clipValueMax }: tf.ClipByValueAttrs) =>
    tf.cast(tf.minimum(tf.maximum(x, clipValueMin), clipValueMax), x.dtype),
  Relu6: ({ x }) => tf.minimum(tf.relu(x), 6),
  Prelu: ({ x, alpha }) => tf.add(tf.relu(x), tf.mul(alpha, tf.minimum(x, 0))),
  Selu: ({ x }) => tf.add(tf.mul(SELU_SCALE, tf.relu(x)), tf.mul(SELU_SCALEALPHA, tf.elu(tf.minimum(x, 0)))),
  // The exponential is at most 1, however large x is.
  Softplus: ({ x }) => tf.add(tf.relu(x), tf.log1p(tf.exp(tf.neg(tf.abs(x))))),
  // Computing e^x - 1 and log(1 + x) directly would lose the digits of a small x.
  Expm1: ({ x }) => tf.mul(tf.tanh(tf.mul(x, 0.5)), tf.add(tf.exp(x), 1)),
  Log1p: ({ x }) => {
    const sum = tf.add(x, 1)
    const isSmall = tf.equal(sum, 1)
    const rounded = tf.where(isSmall, tf.onesLike(x), tf.sub(sum, 1))
    return tf.where(isSmall, x, tf.mul(tf.log(sum), tf.div(x, rounded)))
  },
  Atan2: ({ a, b }) => {
    const halfTurn = tf.mul(Math.PI, tf.sub(tf.mul(2, numbers(tf.greaterEqual(a, 0))), 1))
    const isOrigin = tf.logicalAnd(tf.equal(a, 0), tf.equal(b, 0))
    const slope = tf.atan(tf.div(a, tf.add(b, numbers(isOrigin))))
    return tf.add(slope, tf.mul(halfTurn, numbers(tf.less(b, 0))))
  },
  SquaredDifference: ({ a, b }) => tf.square(tf.sub(a, b)),
  Sign: ({ x }) => tf.sub(numbers(tf.greater(x, 0)), numbers(tf.less(x, 0))),
  Step: ({ x }, { alpha }: tf.StepAttrs) => tf.add(tf.mul(numbers(tf.greater(x, 0)), 1 - alpha), alpha),

  NotEqual: ({ a, b }) => tf.logicalNot(tf.equal(a, b)),
  IsNan: ({ x }) => tf.notEqual(x, x),
  IsInf: ({ x }) => tf.equal(tf.abs(x), Number.POSITIVE_INFINITY),
}

const numbers = (truth: tf.Tensor): tf.Tensor => tf.cast(truth, 'float32')
