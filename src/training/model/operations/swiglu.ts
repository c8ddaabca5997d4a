// The gated unit of an MLP, silu(a) b, with its gradient as one operation (arXiv 2002.05202).
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { runKernel } from './kernel.js'

/** The definition, in plain operations. */
export const plainSwiglu = (a: tf.Tensor2D, b: tf.Tensor2D): tf.Tensor2D =>
  tf.mul(tf.mul(a, tf.sigmoid(a)), b)

/** Equals plainSwiglu. With s = sigmoid(a): da = dy b s (1 + a (1 - s)), db = dy a s. */
export function swiglu(a: tf.Tensor2D, b: tf.Tensor2D): tf.Tensor2D {
  const forward = () => ({ value: plainSwiglu(a, b), saved: [a, b] })
  return withGradient([a, b], forward, (dy, [a, b]) => {
    const s = tf.sigmoid(a)
    const open = tf.mul(dy, s)
    return [tf.mul(tf.mul(open, b), tf.add(tf.mul(a, tf.sub(1, s)), 1)), tf.mul(open, a)]
  })
}

/** a sigmoid(a), which keeps only a for its gradient. */
export function silu(a: tf.Tensor2D): tf.Tensor2D {
  const forward = () => ({ value: tf.mul<tf.Tensor2D>(a, tf.sigmoid(a)), saved: [a] })
  return withGradient([a], forward, (dy, [a]) => {
    const s = tf.sigmoid(a)
    return [tf.mul(tf.mul(dy, s), tf.add(tf.mul(a, tf.sub(1, s)), 1))]
  })
}

/** Equals swiglu in fewer passes, with a kernel of the tracer. Here da = b (dy s + db - db s). */
export function fusedSwiglu(a: tf.Tensor2D, b: tf.Tensor2D): tf.Tensor2D {
  const forward = () => ({ value: tf.mul<tf.Tensor2D>(runKernel('Silu', { x: a })![0], b), saved: [a, b] })
  return withGradient([a, b], forward, (dy, [a, b]) => {
    const s = tf.sigmoid(a)
    const open = tf.mul(dy, s)
    const db = tf.mul(open, a)
    return [tf.mul(tf.add(tf.sub(db, tf.mul(db, s)), open), b), db]
  })
}
