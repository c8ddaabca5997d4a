// Replaces onnxruntime-node with onnxruntime-web, so that the compiled engine runs unchanged.
import type * as ort from 'onnxruntime-web'
import { hasGpu } from '../engine/has-gpu.js'
import { threads } from '../engine/limits.js'
import { rest, workerData } from './own-thread.js'
import { basename } from './path.js'

/** The build with GPU support is twice as large to download. */
const runtime: typeof ort = (await hasGpu())
  ? await import('onnxruntime-web/webgpu')
  : await import('onnxruntime-web/wasm')

// The WebAssembly files are next to this program.
runtime.env.wasm.wasmPaths = new URL('./', import.meta.url).href
runtime.env.wasm.numThreads = threads

type Fetches = Readonly<Record<string, ort.Tensor | null>>
type Options = ort.InferenceSession.SessionOptions

export const { Tensor, env } = runtime
export const listSupportedBackends = () => [{ name: 'webgpu' }]

/** A tab names its base by the URL of a blob. */
const externalDataAt = async (url: string) => [{ path: basename(url), data: await (await fetch(url)).blob() }]

/** The base, if the options are for a graph that reads it. */
const baseFor = ({ extra }: Options): string | undefined =>
  'model_external_initializers_file_folder_path' in Object(extra?.session)
    ? workerData?.setup.adapted?.base
    : undefined

export const InferenceSession = {
  async create(model: Uint8Array, given: Options) {
    const { executionProviders = [], preferredOutputLocation } = given
    const [provider] = executionProviders as readonly { readonly name: string }[]
    const options: Options = {
      executionProviders: [provider?.name === 'webgpu' ? 'webgpu' : 'wasm'],
      graphOptimizationLevel: 'disabled',
      enableMemPattern: false,
      ...(preferredOutputLocation !== undefined && { preferredOutputLocation }),
    }
    const base = baseFor(given)
    const session = await runtime.InferenceSession.create(model, {
      ...options,
      ...(base !== undefined && { externalData: await externalDataAt(base) }),
    })
    const stays = (name: string) => name in ((preferredOutputLocation as object | undefined) ?? {})
    return {
      release: () => session.release(),
      run: async (feeds: Readonly<Record<string, ort.Tensor>>, fetches: Fetches) => {
        const beganMs = performance.now()
        const outputs: Record<string, ort.Tensor> = { ...(await session.run(feeds, Object.keys(fetches))) }
        for (const [name, into] of Object.entries(fetches)) {
          const output = outputs[name]
          // onnxruntime-web does not write into existing tensors, so results are copied.
          if (into !== null) {
            ;(into.data as Float32Array).set((await output.getData()) as Float32Array)
            outputs[name] = into
          } else if (output.location === 'gpu-buffer' && !stays(name)) await output.getData()
        }
        // The run blocks this thread. Messages are handled here, between two steps.
        await rest(performance.now() - beganMs)
        return outputs
      },
    }
  },
}
