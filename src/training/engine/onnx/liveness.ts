// Predicts the memory that ONNX Runtime needs to run a graph. The runtime derives the order of execution and
// the use of buffers from the graph alone; this file follows the same rules.
import { sum } from '../../../base/statistics.js'
import { bytesOf, type Graph, type Node, sameShape, type Value } from '../trace/graph.js'

/** Operators whose output is their first input with a different shape. */
const aliases = new Set(['Reshape', 'Squeeze', 'Unsqueeze', 'Identity', 'Flatten'])

/**
 * The order of execution: depth first from the final results, the
 * last one in the graph first. Each operator runs after its inputs.
 */
export function executionOrder({ nodes }: Graph): Node[] {
  const places = new Map(nodes.map((node, place) => [node, place]))
  const isNeeded = new Set(nodes.flatMap(({ inputs }) => inputs.flatMap(makersOf)))
  const stack = nodes.filter((node) => !isNeeded.has(node)).map((node) => ({ node, isReady: false }))
  const visited = new Set<Node>()
  const order: Node[] = []
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const { node, isReady } = next
    if (isReady) {
      order.push(node)
    } else if (!visited.has(node)) {
      visited.add(node)
      const makers = [...new Set(node.inputs.flatMap(makersOf))].filter((maker) => !visited.has(maker))
      makers.sort((a, b) => places.get(a)! - places.get(b)!)
      stack.push({ node, isReady: true }, ...makers.map((maker) => ({ node: maker, isReady: false })))
    }
  }
  return order
}

function makersOf({ source }: Value): Node[] {
  if (source.kind === 'broadcast') return makersOf(source.of)
  return source.kind === 'node' ? [source.node] : []
}

/** Memory that is used by several values in turn. */
interface Buffer {
  readonly like: Value
  /** Remaining uses of its current value. */
  uses: number
  readonly from: number
  to: number
}

/**
 * Peak memory for intermediate results, in bytes. It does not include inputs and outputs, which belong to the
 * caller, or the scratch space of kernels.
 */
export const peakBytes = (graph: Graph): number => peakOf(assignBuffers(graph), bytesOf)

/** WebGPU's provider rounds buffers up to these sizes, if they are not larger (webgpu/buffer_manager.cc). */
const BUCKETS = [
  ...Array.from({ length: 13 }, (_, i) => 2 ** (11 + i)),
  ...[12, 16, 25, 32, 42.1875, 56.25, 64, 128, 160].map((mebibytes) => mebibytes * 2 ** 20),
]

export const bucketBytes = (bytes: number): number => BUCKETS.find((bucket) => bucket >= bytes) ?? bytes

/** On WebGPU, a free buffer is kept for its own bucket, so the peaks of all buckets add up. */
export function peakInBuckets(graph: Graph): number {
  const buckets = Map.groupBy(assignBuffers(graph), ({ like }) => bucketBytes(bytesOf(like)))
  return sum(Array.from(buckets, ([bucket, buffers]) => peakOf(buffers, () => bucket)))
}

function peakOf(buffers: readonly Buffer[], bytesFor: (value: Value) => number): number {
  const changes = new Map<number, number>()
  const change = (step: number, bytes: number) => changes.set(step, (changes.get(step) ?? 0) + bytes)
  for (const { like, from, to } of buffers) {
    change(from, bytesFor(like))
    change(to + 1, -bytesFor(like))
  }
  let held = 0
  let peak = 0
  for (const step of [...changes.keys()].sort((a, b) => a - b)) {
    held += changes.get(step)!
    peak = Math.max(peak, held)
  }
  return peak
}

/**
 * A value uses a free buffer of the same shape, or else a new one. Nothing is computed in place. A buffer
 * stays allocated from its first value to its last, even while it is free in between.
 */
function assignBuffers(graph: Graph): Buffer[] {
  const uses = countUses(graph)
  /** Buffers of values; null if the memory belongs to the caller or to the program. */
  const holders = new Map<number, Buffer | null>()
  for (const { value } of [...graph.inputs, ...graph.outputs]) holders.set(value.id, null)
  const all: Buffer[] = []
  const free: Buffer[] = []

  const hold = (value: Value, step: number): void => {
    const found = value.shape.length === 0 ? -1 : free.findIndex(({ like }) => fits(like, value))
    const buffer = found === -1 ? { like: value, uses: 0, from: step, to: step } : free.splice(found, 1)[0]
    if (found === -1) all.push(buffer)
    holders.set(value.id, buffer)
    expect(buffer, value)
  }
  const expect = (buffer: Buffer, { id }: Value): void => {
    buffer.uses += uses.get(id) ?? 0
  }
  const release = (buffer: Buffer | null | undefined, step: number, count: number): void => {
    if (buffer == null) return
    buffer.uses -= count
    buffer.to = step
    if (buffer.uses === 0) free.unshift(buffer)
  }
  for (const [step, node] of executionOrder(graph).entries()) {
    for (const input of node.inputs) {
      // Separate operators expand uniform inputs to full tensors.
      if (input.source.kind === 'uniform' && !holders.has(input.id)) hold(input, step)
    }
    for (const output of node.outputs) {
      if (holders.has(output.id)) continue
      if (!aliases.has(node.operator)) {
        hold(output, step)
        continue
      }
      const buffer = holders.get(node.inputs[0].id) ?? null
      holders.set(output.id, buffer)
      if (buffer !== null) expect(buffer, output)
    }
    for (const { id } of node.inputs) release(holders.get(id), step, 1)
    for (const { id } of node.outputs) if (!uses.has(id)) release(holders.get(id), step, 0)
  }
  return all
}

const fits = (a: Value, b: Value): boolean => sameShape(a.shape, b.shape) && bytesOf(a) === bytesOf(b)

/** How many times operators read each value. */
function countUses({ nodes }: Graph): Map<number, number> {
  const uses = new Map<number, number>()
  for (const { inputs } of nodes) for (const { id } of inputs) uses.set(id, (uses.get(id) ?? 0) + 1)
  return uses
}
