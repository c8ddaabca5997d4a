// Rewrites a graph operator by operator, to adapt it to an execution provider.
import { type Graph, GraphBuilder, type Node, type Value } from './graph.js'
import { Recording } from './recording.js'

export interface RewriteContext {
  readonly record: Recording
  /**
   * Whether only the current operator uses a value, so that the
   * operator that computes the value can be merged into it.
   */
  isUsedOnce(value: Value): boolean
}

/** Records a replacement for an operator whose inputs were already rewritten; null keeps the operator. */
export type Rule = (node: Node, context: RewriteContext) => readonly Value[] | null

/** Applies the first matching rule to each operator, in order. */
export function rewrite(graph: Graph, rules: readonly Rule[]): Graph {
  const builder = new GraphBuilder()
  const uses = countUses(graph)
  const replaced = new Map<number, Value>()
  const usesOfNew = new Map<number, number>()
  const context: RewriteContext = {
    record: new Recording(builder),
    isUsedOnce: (value) => usesOfNew.get(value.id) === 1,
  }

  const translate = (value: Value): Value => {
    const known = replaced.get(value.id)
    if (known !== undefined) return known
    const translated = builder.adopt(value, translate)
    replaced.set(value.id, translated)
    return translated
  }
  for (const node of graph.nodes) {
    const inputs = node.inputs.map(translate)
    const current = { ...node, inputs }
    const outputs = firstMatch(rules, current, context) ?? builder.copy(current)
    for (const [i, output] of node.outputs.entries()) {
      const { id } = outputs[i]
      replaced.set(output.id, outputs[i])
      // A rule may return a value that other operators already use.
      usesOfNew.set(id, (usesOfNew.get(id) ?? 0) + (uses.get(output.id) ?? 0))
    }
  }
  const named = ({ name, value }: Graph['inputs'][number]) => ({ name, value: translate(value) })
  return builder.finish(graph.inputs.map(named), graph.outputs.map(named))
}

function firstMatch(rules: readonly Rule[], node: Node, context: RewriteContext): readonly Value[] | null {
  for (const rule of rules) {
    const outputs = rule(node, context)
    if (outputs !== null) return outputs
  }
  return null
}

function countUses({ nodes, outputs }: Graph): Map<number, number> {
  const uses = new Map<number, number>()
  const count = ({ id }: Value) => uses.set(id, (uses.get(id) ?? 0) + 1)
  for (const { inputs } of nodes) inputs.forEach(count)
  for (const { value } of outputs) count(value)
  return uses
}
