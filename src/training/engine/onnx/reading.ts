// Reads a text with a compiled program, on the CPU or a GPU.
// The cached keys and values are in this process's memory.

import type { Tensor } from 'onnxruntime-node'
import { textOf } from '../../model/architecture.js'
import type { Model } from '../../model/model.js'
import type { BaseSession, BatchShape } from '../engine.js'
import type { LaneCache } from '../generation/lane-cache.js'
import { type PieceNumbers, TextReader } from '../generation/text-reader.js'
import type { Graph } from '../trace/graph.js'
import { keptName, traceBatchReading } from './programs.js'
import { type Program, type Runtime, tensorFor } from './runtime.js'

/** Returns the program for this number of tokens at once, and the parameters it needs. */
type Prepare = (
  rows: number,
) => Promise<{ readonly program: Program; readonly leaves: Readonly<Record<string, Tensor>> }>

export function textReader(
  { runtime, model, keepsOneSize }: { runtime: Runtime; model: Model; keepsOneSize?: boolean },
  prepare: Prepare,
): TextReader {
  const text = textOf(model)
  const shapes = Object.entries(text.memory)
  const fetches = Object.fromEntries(
    ['logits', ...shapes.map(([name]) => keptName(name))].map((name) => [name, null]),
  )
  const known = new Map<number, ReturnType<Prepare>>()
  const integers = (values: Int32Array) => new runtime.Tensor('int32', values, [values.length])
  const read = async ({ tokens, places, last, memory }: PieceNumbers) => {
    const { program, leaves } = await known.getOrInsertComputed(tokens.length, prepare)
    const kept = shapes.map(([name, shape]) => [name, new runtime.Tensor('float32', memory[name], shape)])
    const piece = { tokens: integers(tokens), places: integers(places), last: integers(last) }
    const outputs = await program.run({ ...leaves, ...Object.fromEntries(kept), ...piece }, fetches)
    const valuesOf = (name: string) => outputs[name].data as Float32Array
    return {
      logits: Float32Array.from(valuesOf('logits')),
      kept: Object.fromEntries(shapes.map(([name]) => [name, valuesOf(keptName(name))])),
    }
  }
  return new TextReader(text, read, keepsOneSize)
}

interface Compiler {
  readonly runtime: Runtime
  readonly model: Model
  compile(graph: Graph): Promise<Program>
}

/** @param leavesFor gives the parameters. Without it the base reads alone, and also gives the mean embeddings. */
export async function batchReader(
  programs: Compiler,
  shape: BatchShape,
  leavesFor?: (graph: Graph) => Readonly<Record<string, Tensor>>,
) {
  const { runtime, model } = programs
  const graph = await traceBatchReading(model, shape, leavesFor ? undefined : model.base)
  const [program, leaves] = [await programs.compile(graph), leavesFor?.(graph)]
  const fetches = Object.fromEntries(graph.outputs.map(({ name }) => [name, null]))
  return {
    read: async (inputs: Readonly<Record<string, Float32Array | Int32Array>>) => {
      const feeds = Object.entries(inputs).map(([name, values]) => [
        name,
        tensorFor(runtime, graph, name, values),
      ])
      const outputs = await program.run({ ...leaves, ...Object.fromEntries(feeds) }, fetches)
      const valuesOf = (name: string) => outputs[name]?.data as Float32Array
      const kept = Object.keys(textOf(model).memory).map((name) => [name, valuesOf(keptName(name))] as const)
      return { logits: valuesOf('logits'), means: valuesOf('means'), kept: Object.fromEntries(kept) }
    },
    dispose: () => program.dispose(),
  }
}

/** Opens a session on the base alone. Its program is needed only once in a run, so it is freed with the session. */
export async function baseReader(programs: Compiler, lanes: number, cache: LaneCache): Promise<BaseSession> {
  const reader = await batchReader(programs, {
    rows: lanes,
    predictions: lanes,
    memory: cache.shapes,
    columns: cache.columns,
  })
  return {
    read: async ({ at, ...piece }) => {
      const { kept, ...predicted } = await reader.read({
        ...cache.values,
        ...piece,
        distances: cache.arrange(piece.distances),
      })
      cache.keep(kept, at)
      return predicted
    },
    dispose: () => {
      void reader.dispose()
      cache.free?.()
    },
  }
}
