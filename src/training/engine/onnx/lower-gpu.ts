// Adapts a graph to ONNX Runtime's GPU providers, which have fewer operators than the CPU provider.
import { widenHalf } from '../../../protocol/vectors/half.js'
import { onnxType } from '../trace/elementwise.js'
import { type Graph, type Node, sizeOf, type Value } from '../trace/graph.js'
import type { Recording } from '../trace/recording.js'
import { type Rule, rewrite } from '../trace/rewrite.js'
import { scatterByProduct } from '../trace/scatter.js'
import { storedFirst } from '../trace/stored.js'

export function lowerForWebgpu(recorded: Graph): Graph {
  return storedFirst(
    rewrite(rewrite(recorded, [scatterByProduct, halvesByTable()]), [
      plainProduct,
      integerSlice,
      choiceByOne,
    ]),
  )
}

/** CUDA's product operator accepts transposed matrices, so explicit transposes are not needed. */
export function lowerForCuda(recorded: Graph): Graph {
  return storedFirst(rewrite(recorded, [scatterByProduct, choiceByOne]))
}

/** WebGPU's product operator does not accept transposed matrices. */
const plainProduct: Rule = (node, { record }) => {
  if (node.operator !== 'FusedMatMul') return null
  const { transA, transB } = node.attributes
  const [a, b] = node.inputs
  const left = transA === 1 ? transposed(record, a) : a
  const right = transB === 1 ? transposed(record, b) : b
  return [record.one('MatMul', [left, right], node.outputs[0].shape)]
}

/** Swaps the last two axes. */
function transposed(record: Recording, x: Value): Value {
  const last = x.shape.length - 1
  const perm = [...Array(last - 1).keys(), last, last - 1]
  const shape = perm.map((axis) => x.shape[axis])
  return record.one('Transpose', [x], shape, { perm })
}

/** Many devices have no 16-bit floats. So stored ones are read in pairs, as integers, and looked up in a table. */
function halvesByTable(): Rule {
  let table: Value | undefined
  return ({ operator, inputs: [x] }, { record }) => {
    if (operator !== 'Cast' || x.type !== 'float16') return null
    const pairs = pairsOf(record, x)
    if (pairs === null) return null
    const count = 2 ** 16
    table ??= record.graph.constant(widenHalf(Uint16Array.from({ length: count }, (_, bits) => bits)), {
      type: 'float32',
      shape: [count],
    })
    const shift = record.graph.constant(Uint32Array.of(count), { type: 'uint32', shape: [] })
    const high = record.binary('Div', pairs, shift)
    const low = record.binary('Sub', pairs, record.binary('Mul', high, shift))
    const values = [low, high].map((half) => {
      const bits = record.one('Cast', [half], half.shape, { to: onnxType.int32 }, 'int32')
      return record.one('Gather', [table!, bits], half.shape)
    })
    return [record.reshape(record.one('Concat', values, pairs.shape.with(-1, 2), { axis: -1 }), x.shape)]
  }
}

/** A stored matrix, or some of its rows, as [..., 1] integers of 32 bits; null if its values are not in pairs. */
function pairsOf(record: Recording, x: Value): Value | null {
  const [{ source, shape }, ids] = producer(x)?.inputs ?? [x]
  const halved = ids === undefined ? [sizeOf(shape) / 2, 1] : [shape[0], shape[1] / 2, 1]
  if (source.kind !== 'stored' || !halved.every(Number.isInteger)) return null
  const pairs = record.graph.stored(source.path, source.offset, { type: 'uint32', shape: halved })
  return ids === undefined ? pairs : record.one('Gather', [pairs, ids], halved.with(0, x.shape[0]))
}

/** WebGPU can slice only floats, but it can gather integers too. */
const integerSlice: Rule = (node, { record }) => {
  if (node.operator !== 'Slice' || node.inputs[0].type !== 'int32') return null
  const [x, starts, ends, axes] = node.inputs
  const [from, to, along] = [starts, ends, axes].map(integers)
  const sliced = along.reduce((value, axis, i) => {
    const extent = to[i] - from[i]
    const places = Int32Array.from({ length: extent }, (_, place) => from[i] + place)
    const indices = record.graph.constant(places, { type: 'int32', shape: [extent] })
    return record.one('Gather', [value, indices], value.shape.with(axis, extent), { axis })
  }, x)
  return [sliced]
}

/**
 * GPUs can expand only numbers, not conditions. A condition
 * with one element needs no expansion, as Where broadcasts it.
 */
const choiceByOne: Rule = (node, { record }) => {
  if (node.operator !== 'Where') return null
  const [condition, yes, no] = node.inputs
  const tile = producer(condition)
  if (tile?.operator !== 'Tile' || sizeOf(tile.inputs[0].shape) !== 1) return null
  return [record.one('Where', [tile.inputs[0], yes, no], node.outputs[0].shape, {}, yes.type)]
}

const producer = ({ source }: Value): Node | null => (source.kind === 'node' ? source.node : null)

function integers({ source }: Value): number[] {
  if (source.kind !== 'constant') throw new Error('the bounds of a slice must be known when it is recorded')
  return Array.from(source.data as BigInt64Array, Number)
}
