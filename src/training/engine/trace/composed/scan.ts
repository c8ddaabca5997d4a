// Scans along an axis, in a number of steps that is logarithmic in its length.
import { tf } from '../../../model/tensorflow.js'

/**
 * The running product along an axis. `exclusive` leaves out each element itself; `reverse` starts at the end.
 */
export function runningProduct(x: tf.Tensor, axis: number, exclusive: boolean, reverse: boolean): tf.Tensor {
  let product = exclusive ? moved(x, 1, 1, axis, reverse) : tf.clone(x)
  for (let by = 1; by < x.shape[axis]; by *= 2) {
    product = tf.mul(product, moved(product, by, 1, axis, reverse))
  }
  return product
}

/** Computes y_i = x_i + factor_i y_(i-1) along an axis, or with y_(i+1) if `reverse`. */
export function recurrence(x: tf.Tensor, factor: tf.Tensor, axis: number, reverse: boolean): tf.Tensor {
  let [sum, product] = [x, factor]
  for (let by = 1; by < x.shape[axis]; by *= 2) {
    sum = tf.add(sum, tf.mul(product, moved(sum, by, 0, axis, reverse)))
    product = tf.mul(product, moved(product, by, 1, axis, reverse))
  }
  return sum
}

/** Shifts every element by `by` places along an axis, and fills the gap with `empty`. */
export function moved(x: tf.Tensor, by: number, empty: number, axis: number, reverse: boolean): tf.Tensor {
  const extent = x.shape[axis]
  if (by >= extent) return tf.fill(x.shape, empty)
  const begin = x.shape.map((_, i) => (i === axis && reverse ? by : 0))
  const kept = tf.slice(x, begin, x.shape.with(axis, extent - by))
  return padAlong(kept, axis, reverse ? [0, by] : [by, 0], empty)
}

/** Pads a single axis. */
export function padAlong(x: tf.Tensor, axis: number, sides: [number, number], value = 0): tf.Tensor {
  const paddings = x.shape.map((_, i): [number, number] => (i === axis ? sides : [0, 0]))
  return tf.pad(x, paddings, value)
}
