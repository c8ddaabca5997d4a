// Kernels that move elements: reshape, transpose, slice, join, gather, scatter.
import { sum } from '../../../base/statistics.js'
import { tf } from '../../model/tensorflow.js'
import { elementTypeOf } from './backend.js'
import { producer, sizeOf, type Value } from './graph.js'
import { axesOf, type Inputs, type KernelRecorder, refuse } from './kernel.js'
import type { Recording } from './recording.js'

export const arrays: Readonly<Record<string, KernelRecorder>> = {
  Reshape: (record, { x }, { shape }: tf.ReshapeAttrs) =>
    record.reshape(x, tf.util.inferFromImplicitShape(shape, sizeOf(x.shape))),
  ExpandDims: (record, { input }, { dim }: tf.ExpandDimsAttrs) =>
    record.reshape(input, input.shape.toSpliced(dim < 0 ? dim + input.shape.length + 1 : dim, 0, 1)),
  Transpose: (record, { x }, { perm }: tf.TransposeAttrs) =>
    movesNothing(x.shape, perm) ? record.reshape(x, permuted(x.shape, perm)) : transpose(record, x, perm),
  Slice: (record, { x }, { begin, size }: tf.SliceAttrs) => {
    const [start, extent] = tf.slice_util.parseSliceParams({ shape: x.shape } as tf.Tensor, begin, size)
    return slice(record, x, start, extent)
  },
  Concat: (record, inputs, { axis }: tf.ConcatAttrs) =>
    concat(record, Object.values(inputs), axesOf(axis, inputs[0])[0]),
  Pack: (record, inputs, { axis: along }: tf.PackAttrs) => {
    const axis = along < 0 ? along + inputs[0].shape.length + 1 : along
    const values = Object.values(inputs).map((x) => record.reshape(x, x.shape.toSpliced(axis, 0, 1)))
    return concat(record, values, axis)
  },
  SplitV: (record, { x }, { numOrSizeSplits, axis: along }: tf.SplitVAttrs) => {
    const axis = axesOf(along, x)[0]
    const sizes = tf.backend_util.prepareSplitSize({ shape: x.shape } as tf.Tensor, numOrSizeSplits, axis)
    const outputs = sizes.map((extent) => ({ type: x.type, shape: x.shape.with(axis, extent) }))
    return record.graph.node('Split', [record.full(x), record.int64(sizes)], { axis }, outputs)
  },
  Tile: (record, { x }, { reps }: tf.TileAttrs) => {
    const shape = x.shape.map((extent, axis) => extent * reps[axis])
    return record.one('Tile', [x, record.int64(reps)], shape)
  },
  PadV2: (record, { x }, { paddings, constantValue }: tf.PadV2Attrs) => {
    const pads = [...paddings.map(([before]) => before), ...paddings.map(([, after]) => after)]
    const shape = x.shape.map((extent, axis) => extent + paddings[axis][0] + paddings[axis][1])
    return record.one('Pad', [x, record.int64(pads), record.scalar(constantValue, x.type)], shape)
  },
  GatherV2: (record, { x, indices }, { axis, batchDims }: tf.GatherV2Attrs) => {
    const along = axesOf(axis, x)[0]
    if (batchDims !== 0) return gatherByBatch(record, x, indices, along, batchDims)
    const shape = x.shape.toSpliced(along, 1, ...indices.shape)
    return record.one('Gather', [x, indices], shape, { axis: along })
  },
  GatherNd: (record, { params, indices }) => {
    const depth = indices.shape.at(-1)!
    const shape = [...indices.shape.slice(0, -1), ...params.shape.slice(depth)]
    return record.one('GatherND', [params, asInt64(record, indices)], shape, {}, params.type)
  },
  ScatterNd: scatterRows,
  TensorScatterUpdate: (record, { tensor, indices, updates }) =>
    record.one('ScatterND', [tensor, asInt64(record, indices), updates], tensor.shape),
  OneHot: (record, { indices }, { depth, onValue, offValue, dtype }: tf.OneHotAttrs) => {
    const type = elementTypeOf(dtype)
    const classes = counted(record, [depth])
    const hit = record.binary('Equal', record.reshape(indices, [...indices.shape, 1]), classes, 'bool')
    const [on, off] = [onValue, offValue].map((value) => record.scalar(value, type))
    return record.one('Where', [hit, on, off], hit.shape, {}, type)
  },
}

function slice(record: Recording, x: Value, begin: readonly number[], size: readonly number[]): Value {
  const axes = [...x.shape.keys()].filter((axis) => size[axis] !== x.shape[axis])
  if (axes.length === 0) return x
  if (x.source.kind === 'uniform') return record.graph.uniform(x.source.value, { type: x.type, shape: size })
  const [starts, ends] = [axes.map((axis) => begin[axis]), axes.map((axis) => begin[axis] + size[axis])]
  return record.one('Slice', [x, record.int64(starts), record.int64(ends), record.int64(axes)], size)
}

function concat(record: Recording, values: readonly Value[], axis: number): Value {
  const present = values.filter((value) => sizeOf(value.shape) > 0)
  if (present.length === 1) return present[0]
  const extent = sum(present.map(({ shape }) => shape[axis]))
  return record.one('Concat', present, present[0].shape.with(axis, extent), { axis })
}

/** A constant with the first multiples of `step`, from 0. */
export function counted({ graph }: Recording, shape: readonly number[], step = 1): Value {
  const multiples = Int32Array.from({ length: sizeOf(shape) }, (_, i) => i * step)
  return graph.constant(multiples, { type: 'int32', shape })
}

const permuted = (list: readonly number[], perm: readonly number[]) => perm.map((axis) => list[axis])

const transpose = (record: Recording, x: Value, perm: readonly number[]): Value =>
  record.one('Transpose', [x], permuted(x.shape, perm), { perm })

/** Transposes a value. If it is itself the result of a transpose, both are combined. */
export function moved(record: Recording, x: Value, perm: readonly number[]): Value {
  const made = producer(x)
  if (made?.operator !== 'Transpose') return transpose(record, x, perm)
  return transpose(record, made.inputs[0], permuted(made.attributes.perm as readonly number[], perm))
}

/** Whether a transpose moves only axes of size 1. */
function movesNothing(shape: readonly number[], perm: readonly number[]): boolean {
  const moved = perm.filter((axis) => shape[axis] !== 1)
  return moved.every((axis, i) => i === 0 || moved[i - 1] < axis)
}

/**
 * Maps ids [N] and rows [N, D] to [V, D]: adds each row n to
 * row ids[n] of a zero matrix. An operator of domain `trace`.
 */
export const SCATTER_ADD = 'ScatterAdd'

/**
 * Adds each row n of `updates` to row `indices[n]` of a
 * zero matrix. scatter.ts implements it for each provider.
 */
function scatterRows(record: Recording, { indices, updates }: Inputs, { shape }: tf.ScatterNdAttrs): Value {
  if (updates.type !== 'float32') refuse('ScatterNd', `rows of type ${updates.type} are not supported`)
  const depth = indices.shape.at(-1)!
  const [rows, width] = [sizeOf(shape.slice(0, depth)), sizeOf(shape.slice(depth))]
  const ids = record.reshape(rowsOf(record, indices, shape), [sizeOf(indices.shape) / depth])
  const values = record.reshape(updates, [ids.shape[0], width])
  const sums = record.one(SCATTER_ADD, [ids, values], [rows, width], {}, 'float32', 'trace')
  return record.reshape(sums, shape)
}

/** Converts indices along several axes to indices of rows. */
function rowsOf(record: Recording, indices: Value, shape: readonly number[]): Value {
  const depth = indices.shape.at(-1)!
  if (depth === 1) return indices
  const strides = Int32Array.from({ length: depth }, (_, axis) => sizeOf(shape.slice(axis + 1, depth)))
  const factors = record.graph.constant(strides, { type: 'int32', shape: [depth] })
  const places = record.binary('Mul', indices, factors)
  const along = record.int64([indices.shape.length - 1])
  return record.one('ReduceSum', [places, along], indices.shape.slice(0, -1), { keepdims: 0 })
}

/**
 * Gathers with separate indices for each batch: treats all
 * batches as one list of rows, and offsets the indices.
 */
function gatherByBatch(record: Recording, x: Value, indices: Value, axis: number, batchDims: number): Value {
  const batches = sizeOf(x.shape.slice(0, batchDims))
  const before = sizeOf(x.shape.slice(batchDims, axis))
  const [extent, after] = [x.shape[axis], sizeOf(x.shape.slice(axis + 1))]
  const count = sizeOf(indices.shape) / batches
  const firsts = counted(record, [batches, 1], extent)
  const ids = record.binary('Add', record.reshape(indices, [batches, count]), firsts)
  const perm = [0, 2, 1, 3]
  const inFront = transpose(record, record.reshape(x, [batches, before, extent, after]), perm)
  const rows = record.reshape(inFront, [batches * extent, before * after])
  const found = record.one('Gather', [rows, ids], [batches, count, before * after], { axis: 0 })
  const back = transpose(record, record.reshape(found, [batches, count, before, after]), perm)
  return record.reshape(back, x.shape.toSpliced(axis, 1, ...indices.shape.slice(batchDims)))
}

export function asInt64(record: Recording, indices: Value): Value {
  return record.one('Cast', [indices], indices.shape, { to: 7 }, 'int64')
}
