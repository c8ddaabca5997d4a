// Records the tensors of a base as constants that stay in their file, and the operators that widen them.

import { BLOCK, type StoredTensor, scalesOf } from '../../model/adapters/base-layout.js'
import { cast } from './elementwise.js'
import type { ElementType, Graph, Node, Source, Value } from './graph.js'
import type { KernelRecorder } from './kernel.js'
import type { Recording } from './recording.js'

const types: Readonly<Record<StoredTensor['bits'], ElementType>> = {
  32: 'float32',
  16: 'float16',
  8: 'int8',
  4: 'int4',
}

export const storedTensors: Readonly<Record<string, KernelRecorder>> = {
  Stored: (record, { ids }, { path, ...tensor }: StoredTensor & { path: string }) =>
    dequantizedTensor(record, path, tensor, ids),
}

/** @param ids the rows to take; all by default */
export function dequantizedTensor(record: Recording, path: string, tensor: StoredTensor, ids?: Value): Value {
  const { shape, bits, offset } = tensor
  const widened = (x: Value) => cast(record, x, 'float32')
  const values = record.graph.stored(path, offset, { type: types[bits], shape })
  if (ids !== undefined) return widened(record.one('Gather', [values, ids], [ids.shape[0], shape[1]]))
  if (bits >= 16) return widened(values)
  const scales = record.graph.stored(path, scalesOf(tensor), {
    type: 'float16',
    shape: [shape[0], shape[1] / BLOCK],
  })
  const blocks = { axis: 1, block_size: BLOCK }
  return record.one('DequantizeLinear', [values, widened(scales)], shape, blocks, 'float32')
}

export type Stored = Value & { readonly source: Extract<Source, { kind: 'stored' }> }

export const isInFile = (value: Value): value is Stored => value.source.kind === 'stored'

/** A stored tensor has one name however often it is used, so that it is loaded once. */
export const storedName = ({ source, shape }: Stored): string =>
  `/stored ${source.path} ${source.offset} ${shape}`

/** The stored tensors that a graph reads, by name. */
export const storedOf = ({ nodes }: Graph): ReadonlyMap<string, Stored> =>
  new Map(nodes.flatMap(({ inputs }) => inputs.filter(isInFile)).map((value) => [storedName(value), value]))

/** The same graph, with its stored tensors as further inputs. */
export function storedAsInputs(graph: Graph): Graph {
  const stored = storedOf(graph)
  const input = (name: string): Value => ({ ...stored.get(name)!, source: { kind: 'input', name } })
  const fed = (value: Value) => (isInFile(value) ? input(storedName(value)) : value)
  return {
    inputs: [...graph.inputs, ...Array.from(stored.keys(), (name) => ({ name, value: input(name) }))],
    outputs: graph.outputs,
    nodes: graph.nodes.map((node) => ({ ...node, inputs: node.inputs.map(fed) })),
  }
}

/**
 * Of the inputs of an operator, ONNX Runtime computes the one that is first in the graph last. So this order widens each
 * matrix just before its product, and not all of them before the first.
 */
export function storedFirst(graph: Graph): Graph {
  const widening = new Set<Node>()
  const isStored = ({ source }: Value) =>
    source.kind === 'stored' || (source.kind === 'node' && widening.has(source.node))
  const isFixed = (value: Value) => isStored(value) || value.source.kind === 'constant'
  for (const node of graph.nodes)
    if (node.inputs.some(isStored) && node.inputs.every(isFixed)) widening.add(node)
  return { ...graph, nodes: [...widening, ...graph.nodes.filter((node) => !widening.has(node))] }
}
