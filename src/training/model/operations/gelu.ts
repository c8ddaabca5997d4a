// The Gaussian error linear unit in its tanh form, with its gradient as one operation (arXiv 1606.08415).
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { runKernel } from './kernel.js'

/**
 * gelu(x) = x (1 + tanh(u)) / 2 with u = sqrt(2 / pi) (x + 0.044715 x^3). It is computed as x sigmoid(2u), the
 * same thing, because backends have a vectorised sigmoid more often than a tanh. These are the terms of 2u.
 */
const LINEAR = 2 * Math.sqrt(2 / Math.PI)
const CUBIC = 0.044715 * LINEAR

export function gelu(x: tf.Tensor2D): tf.Tensor2D {
  return withGradient([x], () => oneKernel(x) ?? severalKernels(x), geluGradient)
}

/** Equals gelu(a) b, with a kernel of the tracer. It keeps only a and b for its gradient. */
export function fusedGeglu(a: tf.Tensor2D, b: tf.Tensor2D): tf.Tensor2D {
  const forward = () => ({ value: tf.mul<tf.Tensor2D>(oneKernel(a)!.value, b), saved: [a, b] })
  return withGradient([a, b], forward, (dy, [a, b]) => {
    const square = tf.square(a as tf.Tensor2D)
    const s = gate(a as tf.Tensor2D, square)
    const open = tf.mul(dy, s)
    const db = tf.mul(open, a)
    const slope = tf.add(tf.mul(square, 3 * CUBIC), LINEAR)
    return [tf.mul(tf.add(tf.mul(tf.sub(db, tf.mul(db, s)), slope), open), b), db]
  })
}

export const geglu = (a: tf.Tensor2D, b: tf.Tensor2D): tf.Tensor2D => tf.mul(gelu(a), b)

/**
 * Computes GELU with a single kernel. If the value takes a single pass, keeping more than x for the gradient would only
 * cost memory.
 */
function oneKernel(x: tf.Tensor2D) {
  const value = runKernel('Gelu', { x })
  return value && { value: value[0] as tf.Tensor2D, saved: [x] }
}

function severalKernels(x: tf.Tensor2D) {
  const square: tf.Tensor2D = tf.square(x)
  const open = gate(x, square)
  return { value: tf.mul(x, open) as tf.Tensor2D, saved: [x, square, open] }
}

/** sigmoid(2u). */
function gate(x: tf.Tensor2D, square: tf.Tensor2D): tf.Tensor2D {
  return tf.sigmoid(tf.mul(x, tf.add(tf.mul(square, CUBIC), LINEAR)))
}

/** gelu'(x) = s (1 + (1 - s) x (2u)') with s = sigmoid(2u). */
function geluGradient(dy: tf.Tensor2D, [x, square = tf.square(x), open]: tf.Tensor[]): tf.Tensor[] {
  const s = open ?? gate(x as tf.Tensor2D, square as tf.Tensor2D)
  const slope = tf.mul(x, tf.add(tf.mul(square, 3 * CUBIC), LINEAR))
  return [tf.mul(dy, tf.mul(s, tf.add(tf.mul(tf.sub(1, s), slope), 1)))]
}
