// Rewrites that save memory and compile time in graphs with int8 products. They change no result.
import { producer, type Value } from '../trace/graph.js'
import type { Rule } from '../trace/rewrite.js'

/**
 * The gradient of an adapter, dy^T x, needs the input x of its layer. The outputs of norms and of gated units are nearly
 * a third of all activations, and quick to compute again from values that are kept anyway.
 */
export const recomputedInputs: Rule = (node, { record }) => {
  if (node.operator !== 'FusedMatMul' || node.attributes.transA !== 1) return null
  const [dy, x] = node.inputs
  const made = producer(x)
  if (made?.operator === 'SimplifiedLayerNormalization')
    return record.graph.copy(node, [dy, record.graph.copy(made)[0]])
  if (made?.operator !== 'Mul') return null
  const gate = producer(made.inputs[0])
  if (gate?.operator !== 'QuickGelu' && gate?.operator !== 'Gelu') return null
  return record.graph.copy(node, [dy, record.binary('Mul', record.graph.copy(gate)[0], made.inputs[1])])
}

/** Every layer records the same scalars, axes, zero points and indices. This keeps one of each. */
export function sharedSmallValues(): Rule {
  const known = new Map<string, Value>()
  const shared = (value: Value): Value => {
    const { source, type, shape } = value
    if (source.kind === 'uniform' && shape.length === 0)
      return known.getOrInsert(`${type} ${source.value}`, value)
    if (source.kind === 'constant' && type === 'int64')
      return known.getOrInsert(`[${shape}] ${source.data}`, value)
    return value
  }
  return (node, { record }) => {
    const inputs = node.inputs.map(shared)
    const kind = `${node.operator} ${node.outputs[0].type}`
    if (kind !== 'Expand uint8' && kind !== 'Cast int64') return record.graph.copy(node, inputs)
    const key = `${kind} ${inputs.map(({ id }) => id)}`
    return [known.getOrInsertComputed(key, () => record.graph.copy(node, inputs)[0])]
  }
}
