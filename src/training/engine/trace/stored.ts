// Records the tensors of a base as constants that stay in their file, and the operators that widen them.
import { BLOCK, type StoredTensor } from '../../model/adapters/base-layout.js'
import { onnxType } from './elementwise.js'
import type { ElementType, Graph, Node, Value } from './graph.js'
import type { KernelRecorder } from './kernel.js'

const types: Readonly<Record<StoredTensor['bits'], ElementType>> = {
  32: 'float32',
  16: 'float16',
  8: 'int8',
  4: 'int4',
}

export const storedTensors: Readonly<Record<string, KernelRecorder>> = {
  Stored: (record, { ids }, attrs) => {
    const { path, shape, bits, offset, scalesAt } = attrs as unknown as Required<StoredTensor> & {
      path: string
    }
    const widened = (x: Value) =>
      x.type === 'float32' ? x : record.one('Cast', [x], x.shape, { to: onnxType.float32 }, 'float32')
    const values = record.graph.stored(path, offset, { type: types[bits], shape })
    if (ids !== undefined) return widened(record.one('Gather', [values, ids], [ids.shape[0], shape[1]]))
    if (bits >= 16) return widened(values)
    const scales = record.graph.stored(path, scalesAt, {
      type: 'float16',
      shape: [shape[0], shape[1] / BLOCK],
    })
    return record.one(
      'DequantizeLinear',
      [values, widened(scales)],
      shape,
      { axis: 1, block_size: BLOCK },
      'float32',
    )
  },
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
