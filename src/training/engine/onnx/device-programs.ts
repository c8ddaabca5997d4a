// The compiled programs for a GPU, and their inputs. With WebGPU, parameters and moments stay in GPU memory
// between runs. With CUDA they pass through the host, because ONNX Runtime for Node.js can keep tensors on
// the device only with WebGPU.
import type { Tensor } from 'onnxruntime-node'
import type { Model } from '../../model/model.js'
import type { InnerOptions } from '../../model/muon.js'
import { microBatchSizes } from '../memory/micro-batches.js'
import type { Graph } from '../trace/graph.js'
import { type TensorSpec, trace } from '../trace/trace.js'
import { deviceOf } from './device.js'
import {
  traceEvaluation,
  traceFlatGradient,
  tracePull,
  traceReading,
  traceSquares,
  traceStep,
  traceUpdate,
} from './programs.js'
import type { Program, Provider, Runtime } from './runtime.js'
import { hasBaseOnGpu, lowerFor } from './targets.js'

export type Tensors = Readonly<Record<string, Tensor>>

/** Names of the state that stays on the device, as inputs and as outputs of a program. */
export const STATE = ['theta', 'm', 'v'] as const
export const NEXT_STATE = ['nextTheta', 'nextM', 'nextV'] as const

/** Caches the programs, one for each purpose and size of batch. */
export class DevicePrograms {
  readonly #known = new Map<string, Promise<Program>>()
  readonly #lastRows = { gradient: 0, evaluation: 0 }

  constructor(
    readonly runtime: Runtime,
    private readonly provider: Provider,
    private readonly device: number,
    readonly model: Model,
    readonly options: InnerOptions,
    readonly microBatch: number,
  ) {}

  /** Whether outputs can stay on the device. */
  get isResident(): boolean {
    return this.provider === 'webgpu'
  }

  /** Whether going from one program to another uploads the base again, which takes far longer than some padding. */
  get keepsOneSize(): boolean {
    return this.provider === 'cuda' && this.model.base !== undefined
  }

  isOneProgram(rows: number): boolean {
    return rows <= this.microBatch && !hasBaseOnGpu(this.provider, this.model)
  }

  /** A part of a batch as a tensor. Rows without targets may fill it up, so that the last program can be used again. */
  idsFor(purpose: 'gradient' | 'evaluation', part: Int32Array, batch: Int32Array): Tensor {
    const { rowLength, predictions } = this.model
    if (!this.keepsOneSize) return idsOf(this.runtime, part, part.length / rowLength)
    const [largest] = microBatchSizes(batch.length / rowLength, this.microBatch)
    const last = this.#lastRows[purpose]
    const rows = largest <= last && last <= 2 * largest ? last : largest
    this.#lastRows[purpose] = rows
    const blank = (at: number) => (at % rowLength < rowLength - predictions ? 0 : -1)
    const filled = Int32Array.from({ length: rows * rowLength }, (_, at) => part[at] ?? blank(at))
    return idsOf(this.runtime, filled, rows)
  }

  step(rows: number): Promise<Program> {
    return this.#get(`step ${rows}`, () => traceStep(this.model, rows, this.options), NEXT_STATE)
  }
  gradient(rows: number): Promise<Program> {
    return this.#get(`gradient ${rows}`, () => traceFlatGradient(this.model, rows), ['gradient'])
  }
  /** Moves one vector towards another: parameters towards their anchor, or one gradient towards the next. */
  pull(): Promise<Program> {
    return this.#get('pull', () => tracePull(this.model.layout.size), ['nextTheta'])
  }
  squares(): Promise<Program> {
    return this.#get('squares', () => traceSquares(this.model.layout.size))
  }
  update(): Promise<Program> {
    return this.#get('update', () => traceUpdate(this.model, this.options), NEXT_STATE)
  }
  evaluation(rows: number): Promise<Program> {
    return this.#get(`evaluation ${rows}`, () => traceEvaluation(this.model, rows))
  }
  reading(rows: number): Promise<Program> {
    return this.#get(`reading ${rows}`, () => traceReading(this.model, rows))
  }
  /** Copies flat vectors from the device. Reading a tensor directly on the device would crash the process. */
  readBack(names: readonly string[]): Promise<Program> {
    const { size } = this.model.layout
    return this.#get(`read back ${names}`, () => traceCopy(names.map((name) => [name, [size]])))
  }
  /** Copies parameters to the device, as separate tensors. */
  upload(): Promise<Program> {
    const parameters = this.model.layout.tensors.map(({ name, shape }) => [name, shape] as const)
    const copies = parameters.map(([name]) => copyOf(name))
    return this.#get('upload', () => traceCopy(parameters), copies)
  }

  /** @param resident the outputs that stay on the device, if they can */
  async compile(graph: Graph, resident: readonly string[] = []): Promise<Program> {
    return deviceOf(this.provider, this.device).program(lowerFor[this.provider](graph), resident)
  }

  #get(key: string, traceIt: () => Promise<Graph>, resident?: readonly string[]): Promise<Program> {
    return this.#known.getOrInsertComputed(key, () => {
      const made = traceIt().then((graph) => this.compile(graph, resident))
      made.catch(() => this.#known.delete(key))
      return made
    })
  }
}

export const copyOf = (name: string): string => `copy of ${name}`

/** A program that returns every input unchanged as an output. */
function traceCopy(named: readonly (readonly [string, readonly number[]])[]): Promise<Graph> {
  const inputs = named.map(([name, shape]): [string, TensorSpec] => [name, { shape, dtype: 'float32' }])
  return trace(Object.fromEntries(inputs), (tensors) => {
    return Object.fromEntries(named.map(([name]) => [copyOf(name), tensors[name]]))
  })
}

/** A batch as a tensor. */
export function idsOf(runtime: Runtime, tokens: Int32Array, rows: number): Tensor {
  return new runtime.Tensor('int32', tokens, [rows, tokens.length / rows])
}

export function named<Value>(
  names: readonly string[],
  values: readonly Value[],
): Readonly<Record<string, Value>> {
  return Object.fromEntries(names.map((name, i) => [name, values[i]]))
}

/** Outputs that the runtime allocates. */
export function fresh(names: readonly string[]): Readonly<Record<string, null>> {
  return Object.fromEntries(names.map((name) => [name, null]))
}

export function floats(
  runtime: Runtime,
  values: Float32Array,
  shape: readonly number[] = [values.length],
): Tensor {
  return new runtime.Tensor('float32', values, [...shape])
}

export const numberOf = (tensor: Tensor): number => Number(tensor.data[0])

export const scalar = (runtime: Runtime, value: number): Tensor => floats(runtime, Float32Array.of(value), [])
