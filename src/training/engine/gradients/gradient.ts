// The type of a kernel's gradient, and helpers that several gradients share.
import { tf } from '../../model/tensorflow.js'

export type Gradient = Omit<tf.GradConfig, 'kernelName' | 'gradFunc'> & {
  /** Each kernel declares the type of its own attributes. */
  readonly of: (dy: tf.Tensor, saved: tf.Tensor[], attrs: never) => Record<string, () => tf.Tensor>
}

type OfOperand = (dy: tf.Tensor, a: tf.Tensor, b: tf.Tensor) => tf.Tensor

/** Gradient of a kernel that broadcasts its two inputs, from their gradients in the shape of the result. */
export const binary = (ofA: OfOperand, ofB: OfOperand): Gradient => ({
  inputsToSave: ['a', 'b'],
  of: (dy, [a, b]) => ({
    a: () => unbroadcast(ofA(dy, a, b), a.shape),
    b: () => unbroadcast(ofB(dy, a, b), b.shape),
  }),
})

/** Undoes the transpose with this order of axes. */
export function transposedBack(x: tf.Tensor, order: readonly number[]): tf.Tensor {
  const inverse = order.map((_, i) => order.indexOf(i))
  return tf.transpose(x, inverse)
}

/** Sums over the axes along which a tensor of this shape was broadcast. */
export function unbroadcast(dy: tf.Tensor, shape: number[]): tf.Tensor {
  const axes = tf.broadcast_util.getReductionAxes(shape, dy.shape)
  return alias(axes.length > 0 ? tf.sum(dy, axes) : dy, shape)
}

/** A separate tensor with the same values. TensorFlow.js frees a gradient once it has added it to another. */
export function alias(dy: tf.Tensor, shape: number[]): tf.Tensor {
  return tf.reshape(dy, shape)
}

/** Repeats the gradient of a reduction along the reduced axes. */
export function spread(dy: tf.Tensor, x: tf.Tensor, axis: number | number[]): tf.Tensor {
  const kept = [...x.shape]
  for (const reduced of tf.util.parseAxisParam(axis, x.shape)) kept[reduced] = 1
  return tf.mul(tf.reshape(dy, kept), tf.onesLike(x))
}

/** dy where the boolean tensor `is` is true, otherwise 0. */
export const where = (is: tf.Tensor, dy: tf.Tensor): tf.Tensor => tf.mul(dy, tf.cast(is, 'float32'))

/** Gradients by position, for kernels with a list of inputs. */
export const all = (count: number, of: (at: number) => tf.Tensor): Record<string, () => tf.Tensor> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [at, () => of(at)]))

/** Zeros of this shape. They are floats even if the tensor holds integers or booleans. */
export const none = ({ shape }: tf.Tensor): tf.Tensor => tf.zeros(shape)
