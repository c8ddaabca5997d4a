// The compiled programs for the CPU. Each is traced and compiled when it is first needed.

import type { Tensor } from 'onnxruntime-node'
import type { Model } from '../../model/model.js'
import type { MuonPart } from '../../model/muon.js'
import { checkedGradient } from '../int8/checked-gradient.js'
import { withInt8 } from '../int8/int8-model.js'
import { withVectorProducts } from '../int8/single-token.js'
import { withInt8Products } from '../int8/trained-products.js'
import type { Graph } from '../trace/graph.js'
import { SIZES } from '../trace/resizable.js'
import type { HostAddition } from '../trace/scatter.js'
import { lowerForCpu } from './lower-cpu.js'
import { traceDirections, traceEvaluation, traceGradient, traceReading } from './programs.js'
import {
  compile,
  compileInPlace,
  type InPlaceProgram,
  onCpu,
  type Program,
  type Runtime,
  tensorFor,
} from './runtime.js'
import { compileInSegments, SEGMENT_SHARE } from './segments.js'
import { traceTrimmedGradient } from './trimmed-gradient.js'

export type Tensors = Readonly<Record<string, Tensor>>

/** A program and the graph it was compiled from. */
export interface HostProgram extends Program {
  readonly graph: Graph
}

/** A program that writes to tensors of the caller, and its graph. */
export interface WritingProgram {
  readonly run: InPlaceProgram
  readonly graph: Graph
}

export interface GradientProgram extends WritingProgram {
  /** Additions of rows to outputs, done by the host after each run. */
  readonly additions: readonly HostAddition[]
  /** The inputs other than the parameters. */
  feedsFor(tokens: Int32Array): Tensors
}

/**
 * Models with fewer parameters read a single token on one thread, because several would wait for each other
 * longer than they save. For `micro`, this halves the processor time.
 */
const FEW_PARAMETERS = 16e6

/** Caches the programs, one for each size of batch. */
export class HostPrograms {
  readonly #gradients = new Map<number, Promise<GradientProgram>>()
  readonly #directions = new Map<MuonPart, Promise<WritingProgram>>()
  readonly #others = new Map<string, Promise<HostProgram>>()
  /** The model as it is trained and generates: in int8, if it has such a file. */
  readonly trained: Model
  warn: (message: string) => void = () => {}

  constructor(
    readonly runtime: Runtime,
    readonly model: Model,
    readonly threads: number,
    /** Maximum number of rows processed at once. */
    readonly microBatch: number,
    readonly muon: MuonPart | null,
  ) {
    this.trained = withInt8(model)
  }

  gradient(rows: number): Promise<GradientProgram> {
    return cached(this.#gradients, rows, async () => {
      const { trained: model, runtime } = this
      const trimmed = model.base && model.packed && (await traceTrimmedGradient(model, model.packed, rows))
      const traced = trimmed?.graph ?? (await traceGradient(model, rows))
      const { graph, additions } = lowerForCpu(traced)
      const sizesFor = trimmed?.sizesFor
      const feedsFor = (tokens: Int32Array): Tensors => ({
        tokens: tensorFor(runtime, graph, 'tokens', tokens),
        ...(sizesFor && { [SIZES]: tensorFor(runtime, graph, SIZES, sizesFor(tokens)) }),
      })
      const compiler = (of: Graph) => () => compileInPlace(of, onCpu(this.threads))
      if (!model.trainsInInt8) return { run: await compiler(graph)(), graph, additions, feedsFor }
      const both = { float32: compiler(graph), int8: compiler(lowerForCpu(withInt8Products(traced)).graph) }
      return { run: await checkedGradient(both, (message) => this.warn(message)), graph, additions, feedsFor }
    })
  }
  directions(part: MuonPart): Promise<WritingProgram> {
    return cached(this.#directions, part, async () => {
      const { graph } = lowerForCpu(await traceDirections(part))
      return { run: await compileInPlace(graph, onCpu(this.threads)), graph }
    })
  }
  evaluation(rows: number): Promise<HostProgram> {
    return cached(this.#others, `evaluation ${rows}`, async () => {
      const { base, int8 } = this.model
      const traced = await traceEvaluation(this.model, rows)
      if (base === undefined || int8 === undefined) return this.compile(traced)
      // With int8, nothing else reads the base's matrices, so they need not stay in memory.
      const { graph } = lowerForCpu(traced)
      return { ...compileInSegments(graph, onCpu(this.threads), SEGMENT_SHARE * base.bytes), graph }
    })
  }
  reading(rows: number): Promise<HostProgram> {
    const isLittle = rows === 1 && (this.model.frozen ?? this.model.layout.size) < FEW_PARAMETERS
    const traced = () => traceReading(this.trained, rows).then(withVectorProducts)
    return this.#get(`reading ${rows}`, traced, isLittle ? 1 : this.threads)
  }

  /** Tensors for the parameters that a graph has as inputs. */
  leaves(graph: Graph, viewOfParameter: (index: number) => Float32Array): Tensors {
    const named = this.model.layout.tensors.map(({ name }, index) => {
      return [name, tensorFor(this.runtime, graph, name, viewOfParameter(index))] as const
    })
    return Object.fromEntries(named)
  }

  async compile(traced: Graph, threads = this.threads): Promise<HostProgram> {
    const { graph } = lowerForCpu(traced)
    return { ...(await compile(graph, onCpu(threads))), graph }
  }

  #get(key: string, traced: () => Promise<Graph>, threads?: number): Promise<HostProgram> {
    return cached(this.#others, key, async () => this.compile(await traced(), threads))
  }
}

/** Memoizes `make` by key. A failure is not cached. */
function cached<Key, Made>(
  known: Map<Key, Promise<Made>>,
  key: Key,
  make: () => Promise<Made>,
): Promise<Made> {
  const found = known.get(key)
  if (found !== undefined) return found
  const made = make()
  known.set(key, made)
  made.catch(() => known.delete(key))
  return made
}
