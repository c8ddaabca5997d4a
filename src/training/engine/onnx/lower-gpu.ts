// Adapts a graph to ONNX Runtime's GPU providers, which have fewer operators than the CPU provider.
import { moved } from '../trace/arrays.js'
import { type Graph, producer, sameShape, scalarOf, sizeOf, type Value } from '../trace/graph.js'
import type { Recording } from '../trace/recording.js'
import { type RewriteContext, type Rule, rewrite } from '../trace/rewrite.js'
import { scatterByProduct } from '../trace/scatter.js'
import { storedFirst } from '../trace/stored.js'
import { blocksByCast, castByTable } from './widening.js'

/**
 * Tensors of 8 and 4 bits are read as words, since the binding for Node cannot keep their own types on the device.
 * @param hasHalves whether the device has 16-bit floats
 */
export function lowerForWebgpu(recorded: Graph, hasHalves = false): Graph {
  const tables = [castByTable('int8'), castByTable('int4'), ...(hasHalves ? [] : [castByTable('float16')])]
  const products = [matrixProduct, scaledProduct, productPlus, plainProduct]
  const graph = rewrite(recorded, [scatterByProduct, blocksByCast('int8', 'int4')])
  return storedFirst(rewrite(graph, [...tables, ...products, splitBySlices, integerSlice, choiceByOne]))
}

/** Lowers a graph for CUDA, whose products accept transposes, but whose DequantizeLinear has only 4-bit blocks. */
export const lowerForCuda = (recorded: Graph): Graph => lowerPlainly(recorded, [blocksByCast('int8')])

/** Applies the basic rewrites and `rules`. The basic ones suffice to run a GPU's programs on a CPU, as in a tab. */
export const lowerPlainly = (recorded: Graph, rules: readonly Rule[] = []): Graph =>
  storedFirst(rewrite(recorded, [scatterByProduct, choiceByOne, ...rules]))

/** Gemm transposes, scales and adds in the same dispatch, but takes no batches. */
const matrixProduct: Rule = ({ operator, inputs, attributes, outputs: [{ shape, type }] }, { record }) =>
  operator.endsWith('MatMul') && shape.length === 2 && type === 'float32'
    ? [record.one('Gemm', inputs, shape, attributes)]
    : null

/** The Gemm of a value that nothing else uses, if it adds nothing yet. */
function openProduct(value: Value, { isUsedOnce }: RewriteContext) {
  const made = producer(value)
  return made?.operator === 'Gemm' && made.inputs.length === 2 && isUsedOnce(value) ? made : null
}

/** (A B) c. */
const scaledProduct: Rule = ({ operator, inputs: [x, scale] }, context) => {
  if (operator !== 'Mul') return null
  const [made, float] = [openProduct(x, context), scalarOf(scale)]
  if (made === null || !float || 'alpha' in made.attributes) return null
  return [context.record.one('Gemm', made.inputs, x.shape, { ...made.attributes, alpha: { float } })]
}

/** C + A B. */
const productPlus: Rule = ({ operator, inputs: [added, x] }, context) => {
  const made = operator === 'Add' && sameShape(added.shape, x.shape) ? openProduct(x, context) : null
  return made && [context.record.one('Gemm', [...made.inputs, added], x.shape, made.attributes)]
}

/** WebGPU's product of batches does not accept transposed matrices. */
const plainProduct: Rule = (node, { record }) => {
  if (node.operator !== 'FusedMatMul') return null
  const { transA, transB } = node.attributes
  const [a, b] = node.inputs
  const left = transA === 1 ? transposed(record, a) : a
  const right = transB === 1 ? transposed(record, b) : b
  return [record.one('MatMul', [left, right], node.outputs[0].shape)]
}

/** Swaps the last two axes, together with a transpose just before. */
function transposed(record: Recording, x: Value): Value {
  const last = x.shape.length - 1
  return moved(record, x, [...Array(last - 1).keys(), last, last - 1])
}

/** The buffers that a shader may bind on every device. */
const MOST_BUFFERS = 8

/** A split binds its input and all of its outputs at once. */
const splitBySlices: Rule = ({ operator, inputs: [x], attributes, outputs }, { record }) => {
  if (operator !== 'Split' || x.type !== 'float32' || outputs.length < MOST_BUFFERS) return null
  const axis = attributes.axis as number
  let end = 0
  return outputs.map(({ shape }) => {
    end += shape[axis]
    return record.one('Slice', [x, ...[end - shape[axis], end, axis].map((at) => record.int64([at]))], shape)
  })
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

function integers({ source }: Value): number[] {
  if (source.kind !== 'constant') throw new Error('the bounds of a slice must be known when it is recorded')
  return Array.from(source.data as BigInt64Array, Number)
}
