// Runs a graph in segments, so that only a small part of its base is in memory at a time. ONNX Runtime keeps a file mapped
// for as long as the program exists, so each segment is compiled, run and freed in turn.

import { bytesOf, type Graph, type NamedValue, type Node, producer, type Value } from '../trace/graph.js'
import { isInFile } from '../trace/stored.js'
import { type CompileOptions, compileLater, type Program } from './runtime.js'

/** The share of the base that one segment maps. With less, more results would be copied between segments. */
export const SEGMENT_SHARE = 1 / 24

/**
 * Gives the same results as `compile`.
 *
 * @param bytes a segment ends once it has read this much from files
 */
export function compileInSegments(graph: Graph, options: CompileOptions, bytes: number): Program {
  const segments = segmentsOf(graph, bytes).map((segment) => ({
    compile: compileLater(segment, options),
    inputs: segment.inputs.map(({ name }) => name),
    outputs: Object.fromEntries(segment.outputs.map(({ name }) => [name, null])),
  }))
  const lastUse = new Map(segments.flatMap(({ inputs }, i) => inputs.map((name) => [name, i] as const)))
  return {
    run: async (feeds, fetches) => {
      const known = { ...feeds }
      for (const [i, { compile, inputs, outputs }] of segments.entries()) {
        const given = Object.fromEntries(inputs.map((name) => [name, known[name]]))
        for (const name of inputs) if (lastUse.get(name) === i) delete known[name]
        const { run, dispose } = await compile()
        Object.assign(known, await run(given, i === segments.length - 1 ? fetches : outputs).finally(dispose))
      }
      return Object.fromEntries(Object.keys(fetches).map((name) => [name, known[name]]))
    },
    dispose: async () => {},
  }
}

/** Each segment takes inputs of the graph and outputs of earlier segments. The last has the graph's outputs. */
export function segmentsOf(graph: Graph, bytes: number): Graph[] {
  const names = new Map(graph.inputs.map(({ name, value }) => [value.id, name]))
  const named = (value: Value): NamedValue => ({ name: names.get(value.id) ?? `/${value.id}`, value })
  const neededLater = new Set<number>()
  const segments: Graph[] = []
  for (const group of groupsOf(graph, bytes).reverse()) {
    const nodes = graph.nodes.filter((node) => group.has(node))
    const passedOn = nodes.flatMap(({ outputs }) => outputs).filter(({ id }) => neededLater.has(id))
    const outputs = segments.length === 0 ? graph.outputs : passedOn.map(named)
    const read = [...nodes.flatMap(({ inputs }) => inputs), ...outputs.map(({ value }) => value)]
    const given = read.filter(
      ({ source }) => source.kind === 'input' || (source.kind === 'node' && !group.has(source.node)),
    )
    for (const { id } of given) neededLater.add(id)
    const inputs = [...new Map(given.map((value) => [value.id, named(value)])).values()]
    segments.unshift({ inputs, outputs, nodes })
  }
  return segments
}

/** Groups the nodes by segment. A constant node, such as one that widens a matrix, is repeated wherever it is used. */
function groupsOf({ nodes, outputs }: Graph, bytes: number): Set<Node>[] {
  const constant = new Set<Node>()
  const isConstant = ({ source }: Value) =>
    source.kind === 'node' ? constant.has(source.node) : source.kind !== 'input'
  const groups = [new Set<Node>()]
  let mapped = 0
  const add = (node: Node | null): void => {
    if (node === null || groups.at(-1)!.has(node)) return
    groups.at(-1)!.add(node)
    for (const value of node.inputs)
      if (isInFile(value)) mapped += bytesOf(value)
      else if (isConstant(value)) add(producer(value))
  }
  for (const node of nodes) {
    if (node.inputs.every(isConstant)) constant.add(node)
    else add(node)
    // Rows of a table must be widened first. float16 is returned as a Float16Array, which ONNX Runtime's binding
    // reads as empty.
    if (mapped < bytes || node.outputs.some(({ type }) => type === 'float16')) continue
    groups.push(new Set())
    mapped = 0
  }
  for (const { value } of outputs) if (isConstant(value)) add(producer(value))
  return groups
}
