// Loads ONNX Runtime and compiles graphs for it.

import { dirname } from 'node:path'
import type { InferenceSession, Tensor } from 'onnxruntime-node'
import { INT8_PRODUCT } from '../int8/operators.js'
import { type Graph, sizeOf } from '../trace/graph.js'
import { UnusableEngine } from '../unusable.js'
import { modelFile } from './model-file.js'
import { shouldSpin } from './spinning.js'

export type Provider = 'cpu' | 'webgpu' | 'cuda'
export type Runtime = typeof import('onnxruntime-node')

/** Options for compiling a program. */
export interface CompileOptions {
  readonly provider: Provider
  /** Index of one of several GPUs, for CUDA. WebGPU uses the GPU that the system prefers. */
  readonly device: number
  readonly threads: number
  /** Names of the outputs that stay in GPU memory, or false for none. WebGPU only. */
  readonly onDevice: readonly string[] | false
}

export const onCpu = (threads: number): CompileOptions => ({
  provider: 'cpu',
  device: 0,
  threads,
  onDevice: false,
})

let loaded: Promise<Runtime> | null = null

/** @throws UnusableEngine if the package has no binary for this platform */
export function loadRuntime(): Promise<Runtime> {
  // Otherwise it records its use in the user's cache folder and sends that to its vendor.
  process.env.ORT_DISABLE_TELEMETRY ??= '1'
  loaded ??= import('onnxruntime-node').then(
    (module) => {
      // Warnings concern our graphs, which users cannot change. Errors are thrown as exceptions.
      module.env.logLevel = 'fatal'
      return module
    },
    (error: Error) => {
      const cause = error.message.split('\n')[0]
      const why = 'ONNX Runtime failed to load'
      throw new UnusableEngine(why, `${why}: ${cause}`, 'use --engine wasm')
    },
  )
  return loaded
}

/** A compiled graph. */
export interface Program {
  /**
   * @param feeds every input by name
   * @param fetches outputs by name: a tensor to write to, or null to let the runtime allocate one
   */
  run(
    feeds: Readonly<Record<string, Tensor>>,
    fetches: Readonly<Record<string, Tensor | null>>,
  ): Promise<Readonly<Record<string, Tensor>>>
  dispose(): Promise<void>
}

export const compile = async (graph: Graph, options: CompileOptions): Promise<Program> =>
  compileLater(graph, options)()

/** Keeps only the graph's file, and compiles it anew at every call. */
export function compileLater(graph: Graph, options: CompileOptions): () => Promise<Program> {
  const file = modelFile(graph)
  // With an arena, each of the programs that read a model would keep its own room for widening the base.
  const widens = storedIn(graph) !== undefined && !hasInt8Products(graph)
  const settings = { ...sessionOptions(graph, options), enableCpuMemArena: !widens }
  return async () => programOf(await (await loadRuntime()).InferenceSession.create(file, settings))
}

const programOf = (session: InferenceSession): Program => ({
  run: async (feeds, fetches) => (await session.run(feeds, fetches)) as Readonly<Record<string, Tensor>>,
  dispose: () => session.release(),
})

/** A compiled graph that writes its outputs to the given tensors, and returns nothing. */
export type InPlaceProgram = (
  feeds: Readonly<Record<string, Tensor>>,
  outputs: Readonly<Record<string, Tensor>>,
) => Promise<void>

/** The slash avoids conflicts with the names of parameters. */
const UNCOPYABLE = '/uncopyable'
const NOT_COPIED = 'Non tensor type is temporarily not supported.'

/**
 * After a run, the binding for Node copies every output to new memory, even one that is already in a tensor of the
 * caller (js/node/src/inference_session_wrap.cc). For a gradient of 124M parameters, these copies and their
 * collection take a quarter of a short step. So the first output is one that it refuses to copy, which ends the copying.
 */
export async function compileInPlace(
  graph: Graph,
  options: CompileOptions,
): Promise<InPlaceProgram & Pick<Program, 'dispose'>> {
  const runtime = await loadRuntime()
  const session = await runtime.InferenceSession.create(
    modelFile(graph, UNCOPYABLE),
    sessionOptions(graph, options),
  )
  const run: InPlaceProgram = async (feeds, outputs) => {
    try {
      await session.run(feeds, { ...outputs, [UNCOPYABLE]: null })
    } catch (error) {
      if ((error as Error).message !== NOT_COPIED) throw error
    }
  }
  return Object.assign(run, { dispose: () => session.release() })
}

const storedIn = ({ nodes }: Graph) =>
  nodes.flatMap(({ inputs }) => inputs.map(({ source }) => source)).find((source) => source.kind === 'stored')

const hasInt8Products = ({ nodes }: Graph): boolean =>
  nodes.some(({ operator }) => operator === INT8_PRODUCT || operator === 'MatMulInteger')

export function sessionOptions(graph: Graph, options: CompileOptions): InferenceSession.SessionOptions {
  const { provider, device, threads, onDevice } = options
  const stored = storedIn(graph)
  return {
    executionProviders: [provider === 'cuda' ? { name: provider, deviceId: device } : { name: provider }],
    intraOpNumThreads: threads,
    interOpNumThreads: 1,
    // These optimisations are meant for inference. They do not
    // speed up our graphs, and could undo our own lowering.
    graphOptimizationLevel: 'disabled',
    // Planned memory is allocated in addition to that of the
    // first run, which doubles memory use without being faster.
    enableMemPattern: false,
    logSeverityLevel: 4,
    extra: {
      session: {
        // Every program has its own threads, which must not spin while another program computes.
        force_spinning_stop: '1',
        ...(threads > 1 && !shouldSpin() && { 'intra_op.allow_spinning': '0' }),
        ...(stored && { model_external_initializers_file_folder_path: dirname(stored.path) }),
        // Prepacking would give every program a private copy of the mapped int8 matrices.
        ...(hasInt8Products(graph) && { disable_prepacking: '1' }),
        // An operator that WebGPU lacks must be an error instead of silently running on the CPU.
        ...(provider === 'webgpu' && { disable_cpu_ep_fallback: '1' }),
      },
    },
    ...(onDevice && {
      preferredOutputLocation: Object.fromEntries(onDevice.map((name) => [name, 'gpu-buffer' as const])),
    }),
  }
}

/** A tensor for an input or output of the graph; it uses the memory of `data` if given. */
export function tensorFor(
  runtime: Runtime,
  graph: Graph,
  name: string,
  data?: Float32Array | Int32Array,
): Tensor {
  const value = [...graph.inputs, ...graph.outputs].find((named) => named.name === name)?.value
  if (value === undefined) throw new Error(`the graph has no ${name}`)
  const shape = [...value.shape]
  if (value.type === 'int32') {
    return new runtime.Tensor('int32', (data as Int32Array) ?? new Int32Array(sizeOf(shape)), shape)
  }
  return new runtime.Tensor('float32', (data as Float32Array) ?? new Float32Array(sizeOf(shape)), shape)
}
