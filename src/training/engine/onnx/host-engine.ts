// The compiled CPU engine. Its state is in this process's memory, where programs and kernels update it.

import { viewOf } from '../../../protocol/vectors/layout.js'
import { textOf } from '../../model/architecture.js'
import type { Model } from '../../model/model.js'
import { type InnerOptions, muonPart } from '../../model/muon.js'
import type { BatchProgram, BatchShape, Engine, InferenceSession, Measures } from '../engine.js'
import { slotBytesOf, splitCache } from '../generation/lane-cache.js'
import type { TextReader } from '../generation/text-reader.js'
import { meanOverParts } from '../memory/micro-batches.js'
import type { Graph } from '../trace/graph.js'
import { FlatBuffers } from './flat-buffers.js'
import { HostPrograms, type Tensors } from './host-programs.js'
import { buffersFor, HostTraining } from './host-training.js'
import { fetchesOf, measuresOf } from './measures.js'
import { baseReader, batchReader, textReader } from './reading.js'
import { loadRuntime, tensorFor } from './runtime.js'

/**
 * @param microBatch maximum number of rows processed at once
 * @throws UserError if ONNX Runtime fails to load
 */
export async function hostEngine(
  model: Model,
  options: InnerOptions,
  threads: number,
  microBatch = Number.POSITIVE_INFINITY,
): Promise<Engine> {
  const count = buffersFor(microBatch)
  const muon = muonPart(model, options)
  const cuts = muon === null ? [] : [muon.first, muon.end]
  const programs = new HostPrograms(await loadRuntime(), model, threads, microBatch, muon)
  // Buffers are reused by the next round: they are large, and the system has already allocated their pages.
  const free: FlatBuffers[] = []
  return {
    name: 'onnx-cpu',
    reason: '',
    threads,
    int8: model.int8?.range,
    // ONNX Runtime repacks an int8 matrix for every product, which takes as long as multiplying about 30 tokens by it.
    slotBytes: model.int8 && slotBytesOf(textOf(model).memory),
    train: (theta, inner) => {
      const buffers = free.pop() ?? new FlatBuffers(model.layout, count, cuts)
      return new HostTraining(programs, options, buffers, (given) => free.push(given), theta, inner)
    },
    listen: (warn) => {
      programs.warn = warn
    },
    stateOf: (session) => (session as HostTraining).state,
    infer: (theta) => new HostInference(programs, theta),
    readBase: (lanes, slots, shared) =>
      baseReader(
        { runtime: programs.runtime, model: programs.trained, compile: (graph) => programs.compile(graph) },
        lanes,
        splitCache(textOf(model).memory, lanes, slots, shared),
      ),
  }
}

/** Compiled evaluation and generation on the CPU. */
class HostInference implements InferenceSession {
  readonly #theta: Float32Array
  #reader: TextReader | null = null

  constructor(
    private readonly programs: HostPrograms,
    theta: Float32Array,
  ) {
    // ONNX Runtime does not accept shared memory.
    this.#theta = theta.buffer instanceof SharedArrayBuffer ? Float32Array.from(theta) : theta
  }

  evaluate(tokens: Int32Array): Promise<Measures> {
    const { runtime, model, microBatch } = this.programs
    return meanOverParts(tokens, model, microBatch, async (part, rows) => {
      const program = await this.programs.evaluation(rows)
      const ids = tensorFor(runtime, program.graph, 'tokens', part)
      const feeds = { ...this.#leaves(program.graph), tokens: ids }
      return measuresOf(await program.run(feeds, fetchesOf(model)))
    })
  }

  nextLogits(tokens: readonly number[]): Promise<Float32Array> {
    this.#reader ??= textReader(this.programs, async (rows) => {
      const program = await this.programs.reading(rows)
      return { program, leaves: this.#leaves(program.graph) }
    })
    return this.#reader.nextLogits(tokens)
  }

  compileBatch(shape: BatchShape): Promise<BatchProgram> {
    return batchReader(this.programs, shape, (graph) => this.#leaves(graph))
  }

  // Nothing to free: the garbage collector handles the parameters.
  dispose(): void {}

  #leaves(graph: Graph): Tensors {
    const { tensors } = this.programs.model.layout
    return this.programs.leaves(graph, (index) => viewOf(this.#theta, tensors[index]))
  }
}
