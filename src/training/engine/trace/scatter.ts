// Adds rows at given indices. ONNX has an operator for this, ScatterND with
// reduction, but on the CPU it loses updates if indices repeat and there
// are several threads. So a matrix product does it instead, or the host.
import { asInt64, counted, SCATTER_ADD } from './arrays.js'
import { type Graph, type NamedValue, producer, sameShape, type Value } from './graph.js'
import type { Recording } from './recording.js'
import { type Rule, rewrite } from './rewrite.js'

/**
 * A matrix product sums the rows with equal indices. A scatter without reduction then writes them; repeated
 * indices do no harm, because their rows are equal. If the target has fewer rows than are given, a product
 * with a one-hot matrix is smaller.
 */
export const scatterByProduct: Rule = (node, { record }) => {
  if (node.operator !== SCATTER_ADD) return null
  const [ids, rows] = node.inputs
  const { shape } = node.outputs[0]
  const N = ids.shape[0]
  const across = record.reshape(ids, [1, N])
  if (shape[0] <= N) {
    const all = counted(record, [shape[0], 1])
    return [record.one('MatMul', [equal(record, all, across), rows], shape)]
  }
  const down = record.reshape(ids, [N, 1])
  const sums = record.one('MatMul', [equal(record, down, across), rows], rows.shape)
  const zeros = record.graph.uniform(0, { type: 'float32', shape })
  return [record.one('ScatterND', [zeros, asInt64(record, down), sums], shape)]
}

/** 1 for equal elements, otherwise 0. */
function equal(record: Recording, a: Value, b: Value): Value {
  const same = record.binary('Equal', a, b, 'bool')
  return record.one('Where', [same, record.scalar(1), record.scalar(0)], same.shape, {}, 'float32')
}

/** Rows that the host adds to an output after each run. All three fields are names of outputs. */
export interface HostAddition {
  readonly to: string
  readonly ids: string
  readonly rows: string
}

/**
 * Removes additions of rows to outputs from the graph. A host that has the outputs in its own memory can do
 * them in one pass over the rows.
 */
export function scatterOnHost(graph: Graph): { graph: Graph; additions: HostAddition[] } {
  const additions: HostAddition[] = []
  const outputs = graph.outputs.flatMap(({ name, value }): NamedValue[] => {
    const split = splitAddition(value)
    if (split === null) return [{ name, value }]
    const addition = { to: name, ids: `${name}.ids`, rows: `${name}.rows` }
    additions.push(addition)
    return [
      { name, value: split.base },
      { name: addition.ids, value: split.ids },
      { name: addition.rows, value: split.rows },
    ]
  })
  return { graph: rewrite({ ...graph, outputs }, []), additions }
}

/**
 * Splits base + scattered rows. They must have the same shape, because the host writes to a full-size output.
 */
function splitAddition(value: Value): { base: Value; ids: Value; rows: Value } | null {
  const addition = producer(value)
  if (addition?.operator !== 'Add') return null
  const { inputs } = addition
  const at = inputs.findIndex((input) => producer(input)?.operator === SCATTER_ADD)
  if (at === -1 || !inputs.every(({ shape }) => sameShape(shape, value.shape))) return null
  const [ids, rows] = producer(inputs[at])!.inputs
  return { base: inputs[1 - at], ids, rows }
}
