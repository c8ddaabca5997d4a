// Trades time for memory: the gradient computes the inside of each block again, from the boundary before it.
import type { Graph, Node, Value } from './graph.js'
import type { KernelRecorder } from './kernel.js'
import type { Recording } from './recording.js'
import { type Rule, rewrite } from './rewrite.js'

const BOUNDARY = 'Boundary'

export const boundaries: Readonly<Record<string, KernelRecorder>> = {
  Boundary: (record, { x }, { isBackward }: { isBackward: boolean }) =>
    record.one(BOUNDARY, [x], x.shape, { isBackward: Number(isBackward) }, x.type, 'trace'),
}

const unmarked: Rule = ({ operator, inputs }) => (operator === BOUNDARY ? inputs : null)

/** Removes the marks of boundaries, which no runtime knows. */
export function resolveBoundaries(graph: Graph, recomputes: boolean): Graph {
  if (!graph.nodes.some(({ operator }) => operator === BOUNDARY)) return graph
  return rewrite(graph, [recomputes ? recomputing() : unmarked])
}

interface Block {
  readonly input: Value
  readonly nodes: Set<Node>
}

/** The rule for activation checkpointing. It expects all forward blocks first, then their gradients in reverse. */
function recomputing(): Rule {
  const blocks: Block[] = []
  let again: ((value: Value) => Value) | null = null
  return (node, { record }) => {
    const { operator, inputs, attributes } = node
    if (operator !== BOUNDARY) {
      const results = record.graph.copy(node, again ? inputs.map(again) : inputs)
      const { source } = results[0]
      if (again === null && source.kind === 'node') blocks.at(-1)?.nodes.add(source.node)
      return results
    }
    if (attributes.isBackward === 0) blocks.push({ input: inputs[0], nodes: new Set() })
    else {
      blocks.pop()
      again = copier(record, blocks.at(-1), inputs[0])
    }
    return inputs
  }
}

/** Maps a value of the block to one that is computed anew, and not before the gradient `dy` has reached the block. */
function copier(record: Recording, block: Block | undefined, dy: Value): (value: Value) => Value {
  if (block === undefined) return (value) => value
  const { input, nodes } = block
  // Copies nothing. It only makes the runtime wait for dy.
  const shape = record.one('Shape', [dy], [dy.shape.length], {}, 'int64')
  const copies = new Map([[input, record.one('Reshape', [input, shape], input.shape)]])
  const copyOf = (value: Value): Value => {
    const { source } = value
    if (!copies.has(value) && source.kind === 'node' && nodes.has(source.node)) {
      const { inputs, outputs } = source.node
      const made = record.graph.copy(source.node, inputs.map(copyOf))
      for (const [i, output] of outputs.entries()) copies.set(output, made[i])
    }
    return copies.get(value) ?? value
  }
  return copyOf
}
