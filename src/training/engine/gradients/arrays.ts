// Gradients of kernels that move elements. They move the gradient back to where the elements came from.
import { addRows } from '../../model/operations/embedding.js'
import { tf } from '../../model/tensorflow.js'
import { type Steps, stridesOf } from '../trace/composed/arrays.js'
import { padAlong } from '../trace/composed/scan.js'
import { sizeOf } from '../trace/graph.js'
import { all, type Gradient, none } from './gradient.js'

export const arrayGradients: Readonly<Record<string, Gradient>> = {
  ExpandDims: {
    inputsToSave: ['input'],
    of: (dy, [input]) => ({ input: () => tf.reshape(dy, input.shape) }),
  },
  Pack: {
    saveAllInputs: true,
    of: (dy, inputs, { axis }: tf.PackAttrs) => {
      const parts = tf.unstack(dy, axis)
      return all(inputs.length, (at) => parts[at])
    },
  },
  Unpack: { of: (dys, _saved, { axis }: tf.UnpackAttrs) => ({ value: () => tf.stack([dys].flat(), axis) }) },
  PadV2: {
    inputsToSave: ['x'],
    of: (dy, [x], { paddings }: tf.PadV2Attrs) => {
      const begin = paddings.map(([before]) => before)
      return { x: () => tf.slice(dy, begin, x.shape) }
    },
  },
  Tile: {
    inputsToSave: ['x'],
    of: (dy, [x], { reps }: tf.TileAttrs) => {
      // Splits each axis into repeats and content, then sums over the repeats.
      const shape = x.shape.flatMap((extent, axis) => [reps[axis], extent])
      const repeats = x.shape.map((_, axis) => 2 * axis)
      return { x: () => tf.sum(tf.reshape(dy, shape), repeats) }
    },
  },
  Reverse: { of: (dy, _saved, { dims }: tf.ReverseAttrs) => ({ x: () => tf.reverse(dy, dims) }) },
  StridedSlice: {
    inputsToSave: ['x'],
    of: (dy, [x], attrs) => {
      const { steps } = stridesOf(x, attrs)
      const counts = steps.map(({ count }) => count)
      const taken = tf.reshape(dy, counts)
      return { x: () => steps.reduce((part, step, axis) => putBack(part, step, x.shape[axis], axis), taken) }
    },
  },
  GatherV2: {
    inputsToSave: ['x', 'indices'],
    of: (dy, [x, indices], { axis, batchDims }: tf.GatherV2Attrs) => {
      const along = tf.util.parseAxisParam(axis, x.shape)[0]
      return { x: () => gathered(dy, x, indices, along, batchDims), indices: () => none(indices) }
    },
  },
  GatherNd: {
    inputsToSave: ['params', 'indices'],
    of: (dy, [params, indices]) => ({
      params: () => tf.scatterND(indices, dy, params.shape),
      indices: () => none(indices),
    }),
  },
  ScatterNd: {
    inputsToSave: ['indices'],
    of: (dy, [indices]) => ({ indices: () => none(indices), updates: () => tf.gatherND(dy, indices) }),
  },
  TensorScatterUpdate: {
    inputsToSave: ['indices', 'updates'],
    of: (dy, [indices, updates]) => ({
      tensor: () => tf.tensorScatterUpdate(dy, indices, tf.zerosLike(updates)),
      indices: () => none(indices),
      updates: () => tf.gatherND(dy, indices),
    }),
  },
}

/** Puts elements that were selected along an axis back in their places, and fills the rest with zeros. */
function putBack(dy: tf.Tensor, { first, step, count }: Steps, extent: number, axis: number): tf.Tensor {
  if (step === 1) return padAlong(dy, axis, [first, extent - first - count])
  // Index `count` refers to an appended zero.
  const places = new Int32Array(extent).fill(count)
  for (let i = 0; i < count; i++) places[first + i * step] = i
  return tf.gather(padAlong(dy, axis, [0, 1]), tf.tensor1d(places, 'int32'), axis)
}

/** Adds every part of dy at the place in x that it was gathered from. */
function gathered(
  dy: tf.Tensor,
  x: tf.Tensor,
  indices: tf.Tensor,
  axis: number,
  batchDims: number,
): tf.Tensor {
  // x is [batches, before, extent, after], and dy is [batches, before, gathered, after].
  const batches = sizeOf(x.shape.slice(0, batchDims))
  const before = sizeOf(x.shape.slice(batchDims, axis))
  const [extent, after] = [x.shape[axis], sizeOf(x.shape.slice(axis + 1))]
  const count = indices.size / batches
  const inFront = tf.transpose(tf.reshape(dy, [batches, before, count, after]), [0, 2, 1, 3])
  const rows = tf.reshape(inFront, [indices.size, before * after]) as tf.Tensor2D
  const firsts = tf.mul(tf.range(0, batches, 1, 'int32'), tf.scalar(extent, 'int32'))
  const places = tf.add(tf.reshape(indices, [batches, count]), tf.reshape(firsts, [batches, 1]))
  const ids = tf.reshape(batches === 1 ? indices : places, [-1]) as tf.Tensor1D
  const sums = addRows(ids, rows, [batches * extent, before * after])
  return tf.reshape(tf.transpose(tf.reshape(sums, [batches, extent, before, after]), [0, 2, 1, 3]), x.shape)
}
