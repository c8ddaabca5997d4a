// Kernels that reduce: sums, means, extremes, softmax, matrix products.
import type { tf } from '../../model/tensorflow.js'
import { cast } from './elementwise.js'
import { TraceError, type Value } from './graph.js'
import { axesOf, type Inputs, type KernelRecorder } from './kernel.js'
import type { Recording } from './recording.js'
import { broadcastShape, reducedShape } from './shapes.js'

export const products: Readonly<Record<string, KernelRecorder>> = {
  Sum: (record, { x }, attrs) => reduce(record, 'ReduceSum', x, attrs),
  Mean: (record, { x }, attrs) => reduce(record, 'ReduceMean', cast(record, x, 'float32'), attrs),
  Max: (record, { x }, { reductionIndices: axis, keepDims }: tf.MaxAttrs) =>
    reduce(record, 'ReduceMax', x, { axis, keepDims }),
  Min: (record, { x }, attrs) => reduce(record, 'ReduceMin', x, attrs),
  Prod: (record, { x }, attrs) => reduce(record, 'ReduceProd', x, attrs),
  ArgMax: place('ArgMax'),
  ArgMin: place('ArgMin'),
  TopK: (record, { x }, { k, sorted }: tf.TopKAttrs) => {
    const shape = x.shape.with(-1, k)
    const [values, places] = record.graph.node(
      'TopK',
      [record.full(x), record.int64([k])],
      { sorted: sorted ? 1 : 0 },
      [
        { type: x.type, shape },
        { type: 'int64', shape },
      ],
    )
    return [values, cast(record, places, 'int32')]
  },
  Cumsum: (record, { x }, { axis, exclusive, reverse }: tf.CumsumAttrs) => {
    const along = record.graph.constant(Int32Array.of(axesOf(axis, x)[0]), { type: 'int32', shape: [] })
    const attributes = { exclusive: exclusive ? 1 : 0, reverse: reverse ? 1 : 0 }
    return record.one('CumSum', [x, along], x.shape, attributes)
  },
  Softmax: (record, { logits }, { dim }: tf.SoftmaxAttrs) =>
    record.one('Softmax', [logits], logits.shape, { axis: axesOf(dim, logits)[0] }),
  BatchMatMul: matMul,
}

/** Index of the largest or smallest element along an axis. */
function place(operator: 'ArgMax' | 'ArgMin'): KernelRecorder {
  return (record, { x }, attrs: tf.ArgMaxAttrs) => {
    const [axis] = axesOf(attrs.axis, x)
    const shape = reducedShape(x.shape, [axis], false)
    return cast(record, record.one(operator, [x], shape, { axis, keepdims: 0 }, 'int64'), 'int32')
  }
}

function reduce(record: Recording, operator: string, x: Value, { axis, keepDims }: tf.SumAttrs): Value {
  const axes = axesOf(axis, x)
  const shape = reducedShape(x.shape, axes, keepDims ?? false)
  if (axes.every((axis) => x.shape[axis] === 1)) return record.reshape(x, shape)
  const attributes = { keepdims: keepDims ? 1 : 0 }
  return record.one(operator, [x, record.int64(axes)], shape, attributes)
}

/** Batched matrix product. The operator transposes matrices itself, so no explicit transposes are needed. */
function matMul(record: Recording, { a, b }: Inputs, { transposeA, transposeB }: tf.BatchMatMulAttrs): Value {
  const rows = a.shape.at(transposeA ? -1 : -2)!
  const columns = b.shape.at(transposeB ? -2 : -1)!
  if (a.shape.at(transposeA ? -2 : -1) !== b.shape.at(transposeB ? -1 : -2)) {
    throw new TraceError(`cannot multiply [${a.shape}] by [${b.shape}]: their inner sizes differ`)
  }
  const batch = broadcastShape(a.shape.slice(0, -2), b.shape.slice(0, -2))
  const shape = [...batch, rows, columns]
  if (!transposeA && !transposeB) return record.one('MatMul', [a, b], shape)
  const attributes = { transA: transposeA ? 1 : 0, transB: transposeB ? 1 : 0 }
  return record.one('FusedMatMul', [a, b], shape, attributes, a.type, 'com.microsoft')
}
