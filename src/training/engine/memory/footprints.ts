// Memory needed to train a model on each engine: the number of
// buffers, and how the size of the activations is predicted.

import { sum } from '../../../base/statistics.js'
import { roundVectors } from '../../../protocol/outer/memory.js'
import { elements, type Layout } from '../../../protocol/vectors/layout.js'
import { isLinear, valueBytes } from '../../model/adapters/base-layout.js'
import type { Base, Model } from '../../model/model.js'
import { muonPart } from '../../model/muon.js'
import { eagerPeakBytes } from '../eager/eager-memory.js'
import type { StepSettings } from '../eager/eager-step.js'
import type { Footprint } from '../engine.js'
import { withInt8 } from '../int8/int8-model.js'
import { bucketBytes, peakBytes, peakInBuckets } from '../onnx/liveness.js'
import { lowerForCpu } from '../onnx/lower-cpu.js'
import {
  traceDirections,
  traceEvaluation,
  traceFlatGradient,
  traceGradient,
  traceStep,
  traceUpdate,
} from '../onnx/programs.js'
import type { Provider } from '../onnx/runtime.js'
import { SEGMENT_SHARE } from '../onnx/segments.js'
import { hasBaseOnGpu, lowerFor, modelFor } from '../onnx/targets.js'
import { bytesOf, type Graph } from '../trace/graph.js'
import { storedOf } from '../trace/stored.js'

/** The model and its training options. */
type TrainedModel = Omit<StepSettings, 'microBatch'>

/**
 * The footprint on the given engine. For engines on a GPU, it is about the GPU's memory.
 * @param isOnGpu whether an engine that supports both uses the GPU
 */
export function footprintOf(engine: string, settings: TrainedModel, isOnGpu = false): Footprint {
  const { base, int8, recomputes } = settings.model
  const resident = base && int8 ? residentBesideInt8(base) : base?.bytes
  return { ...ofEngine(engine, settings, isOnGpu), base: resident, int8: int8?.bytes, recomputes }
}

/** Bytes of the base that stay in memory with int8: all but its linear layers, plus one segment for validation. */
function residentBesideInt8({ tensors, bytes }: Base): number {
  const read = tensors.filter((tensor) => !isLinear(tensor))
  return sum(read.map(valueBytes)) + Math.ceil(SEGMENT_SHARE * bytes)
}

/** The footprints of the ways in which an engine can train a model, the fastest first. */
export function footprintsOf(engine: string, settings: TrainedModel, isOnGpu = false): readonly Footprint[] {
  const { int8, ...model } = settings.model
  const canRecompute = model.decoder !== undefined && engine.startsWith('onnx-')
  const plain = int8 ? [settings.model, model] : [model]
  const models = [...plain, ...(canRecompute ? plain.map((one) => ({ ...one, recomputes: true })) : [])]
  return models.map((one) => footprintOf(engine, { ...settings, model: one }, isOnGpu))
}

function ofEngine(engine: string, settings: TrainedModel, isOnGpu: boolean): Footprint {
  switch (engine) {
    case 'onnx-cpu':
      return { ...hostFootprint(withInt8(settings.model)), update: () => directionsBytes(settings) }
    case 'onnx-webgpu':
      return deviceFootprint(settings, 'webgpu')
    case 'onnx-cuda':
      return deviceFootprint(settings, 'cuda')
    case 'onnx-wasm':
      return deviceFootprint(settings, 'cpu')
    case 'tensorflow':
      return tensorflowFootprint(settings, isOnGpu)
    default:
      return eagerFootprint(settings)
  }
}

/** ONNX Runtime's allocator loses some memory to fragmentation: measured factors are 1.10 to 1.17. */
const ALLOCATOR_OVERHEAD = 1.15

/** ONNX Runtime itself, its compiled programs and their threads: measured 43 to 90 MB. */
const COMPILED_RUNTIME = 80e6

/** Buffers in this process, and ONNX Runtime's memory while it computes the gradient. */
function hostFootprint(model: Model): Footprint {
  return {
    buffer: bufferBytes(model.layout),
    buffers: roundVectors(model.layout.size, true),
    runtime: COMPILED_RUNTIME,
    keepsEachSize: true,
    activations: memoized(async (rows) => {
      const { graph } = lowerForCpu(await traceGradient(model, rows))
      return peakBytes(graph) * ALLOCATOR_OVERHEAD
    }),
  }
}

/** Bytes that the validation thread needs with its libraries loaded. */
const VALIDATING_THREAD = 45e6
/** The compiled programs that evaluate and generate, for each tensor of the model. */
const PROGRAMS_PER_TENSOR = 0.2e6

/** Bytes that the validation engine needs, without its parameters. Each layer reuses the previous one's memory. */
export async function validationBytes(model: Model, rows: number): Promise<number> {
  // Other models may have operations that cannot be traced.
  if (model.decoder === undefined) return VALIDATING_THREAD
  const { graph } = lowerForCpu(await traceEvaluation(model.shallow(), rows))
  const cached = sum(Object.values(model.text?.memory ?? {}).map(elements))
  const evaluating = peakBytes(graph) * ALLOCATOR_OVERHEAD
  const generating = cached * Float32Array.BYTES_PER_ELEMENT + evaluating / 2
  return (
    VALIDATING_THREAD + PROGRAMS_PER_TENSOR * model.layout.tensors.length + Math.max(evaluating, generating)
  )
}

/** Muon's directions are computed by a program of their own, which keeps its memory between steps. */
async function directionsBytes({ model, options }: TrainedModel): Promise<number> {
  const part = muonPart(model, options)
  return part === null ? 0 : peakBytes(lowerForCpu(await traceDirections(part)).graph) * ALLOCATOR_OVERHEAD
}

const bytesOn = (provider: Provider, graph: Graph): number =>
  provider === 'webgpu' ? peakInBuckets(graph) : peakBytes(graph) * ALLOCATOR_OVERHEAD

/** With a base on a GPU, gradient and update are two programs. WebGPU also rounds up the buffers of the base. */
function adaptersFootprint({ model, options }: TrainedModel, provider: Provider): Footprint {
  const lower = lowerFor[provider]
  const allocated = (bytes: number) => (provider === 'webgpu' ? bucketBytes(bytes) : bytes)
  return {
    buffer: allocated(bufferBytes(model.layout)),
    buffers: { parameters: 2, optimizer: 4, gradient: 1 },
    runtime: COMPILED_RUNTIME,
    keepsEachSize: provider === 'webgpu',
    update: async () => bytesOn(provider, lower(await traceUpdate(model, options))),
    activations: memoized(async (rows) => {
      const graph = lower(await traceFlatGradient(modelFor(provider, model), rows))
      const stored = Array.from(storedOf(graph).values(), bytesOf)
      return bytesOn(provider, graph) + sum(stored.map(allocated)) - sum(stored)
    }),
  }
}

/** On the device: the state before and after a step, and all intermediate results of the step. */
function deviceFootprint(settings: TrainedModel, provider: Provider): Footprint {
  const { model, options } = settings
  if (hasBaseOnGpu(provider, model)) return adaptersFootprint(settings, provider)
  return {
    buffer: bufferBytes(model.layout),
    buffers: { parameters: 2, optimizer: 4, gradient: 0 },
    runtime: COMPILED_RUNTIME,
    keepsEachSize: true,
    activations: memoized(async (rows) => {
      return bytesOn(provider, lowerFor[provider](await traceStep(model, rows, options)))
    }),
  }
}

/**
 * Scratch space of kernels, and memory that WebAssembly allocates ahead as it grows: measured up to 70 MB.
 */
const EAGER_RUNTIME = 80e6

/** Every tensor of a step, from the gradient to the update. */
function eagerFootprint(settings: TrainedModel): Footprint {
  return {
    buffer: bufferBytes(settings.model.layout),
    buffers: { ...roundVectors(settings.model.layout.size, false), gradient: 1 },
    runtime: EAGER_RUNTIME,
    keepsEachSize: false,
    activations: memoized((rows) => eagerPeakBytes(settings, rows)),
  }
}

/** TensorFlow's library, and freed memory that it keeps allocated: measured 370 to 470 MB at four sizes. */
const TENSORFLOW_RUNTIME = 470e6

/** On a GPU, only the state and the intermediate results of a step count. */
function tensorflowFootprint(settings: TrainedModel, isOnGpu: boolean): Footprint {
  const eager = eagerFootprint(settings)
  if (isOnGpu) return { ...eager, buffers: { parameters: 1, optimizer: 2, gradient: 0 } }
  return { ...eager, runtime: TENSORFLOW_RUNTIME }
}

const bufferBytes = ({ size }: Layout): number => size * Float32Array.BYTES_PER_ELEMENT

/** Caches the result for each number of rows. */
function memoized(compute: (rows: number) => Promise<number>): (rows: number) => Promise<number> {
  const known = new Map<number, Promise<number>>()
  return (rows) => known.getOrInsertComputed(rows, compute)
}
