// Kernels that move elements, composed of others.
import { tf } from '../../../model/tensorflow.js'
import type { Composed } from './composition.js'

export const composedArrays: Readonly<Record<string, Composed>> = {
  Unpack: ({ value }, { axis }: tf.UnpackAttrs) => {
    const along = tf.util.parseAxisParam(axis, value.shape)[0]
    const shape = value.shape.toSpliced(along, 1)
    return tf.split(value, value.shape[along], along).map((part) => tf.reshape(part, shape))
  },
  Reverse: ({ x }, { dims }: tf.ReverseAttrs) => {
    const axes = tf.util.parseAxisParam(dims, x.shape)
    return axes.reduce((reversed, axis) => {
      const last = x.shape[axis] - 1
      return taken(reversed, { first: last, step: -1, count: last + 1 }, axis)
    }, tf.clone(x))
  },
  StridedSlice: ({ x }, attrs) => {
    const { steps, shape } = stridesOf(x, attrs)
    return tf.reshape(steps.reduce(taken, x), shape)
  },
}

/** Equally spaced indices along an axis. */
export interface Steps {
  readonly first: number
  readonly step: number
  readonly count: number
}

/** The indices that a strided slice selects along each axis, and the shape of the result. */
export function stridesOf(x: tf.Tensor, attrs: tf.StridedSliceAttrs): { steps: Steps[]; shape: number[] } {
  const { begin, end, strides, beginMask, endMask, ellipsisMask, newAxisMask, shrinkAxisMask } = attrs
  const info = tf.slice_util.sliceInfo(
    x.shape,
    begin,
    end,
    strides,
    beginMask,
    endMask,
    ellipsisMask,
    newAxisMask,
    shrinkAxisMask,
  )
  const counts = tf.slice_util.computeOutShape(info.begin, info.end, info.strides)
  const steps = counts.map((count, axis) => ({ first: info.begin[axis], step: info.strides[axis], count }))
  return { steps, shape: info.finalShape }
}

function taken(x: tf.Tensor, { first, step, count }: Steps, axis: number): tf.Tensor {
  if (step === 1) {
    const begin = x.shape.map((_, i) => (i === axis ? first : 0))
    return tf.slice(x, begin, x.shape.with(axis, count))
  }
  const places = Int32Array.from({ length: count }, (_, i) => first + i * step)
  return tf.gather(x, tf.tensor1d(places, 'int32'), axis)
}
