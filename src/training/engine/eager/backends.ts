// Loads and activates the TensorFlow.js backends, which run models kernel by kernel.
import type { BackendWasm } from '@tensorflow/tfjs-backend-wasm'
import { tf } from '../../model/tensorflow.js'
import { activate } from '../activate.js'
import { registerGradients } from '../gradients.js'
import { type Load, loadPackage, openNative } from '../tensorflow/native.js'
import { registerComposed } from '../trace/composed/composed.js'
import { refuseFailedAllocations } from '../wasm/heap.js'
import { replaceSlowWasmKernels, wasmHasSimd } from '../wasm/kernels.js'

export type BackendName = 'tensorflow' | 'wasm' | 'cpu'

/** The backend in use in this thread. */
export interface Backend {
  readonly name: BackendName
  /** Description for the user. */
  readonly reason: string
  readonly threads: number
  /** Free GPU memory in bytes, null if unknown; only set for a backend on a GPU. */
  readonly free?: number | null
}

/**
 * Makes a backend the current one of this thread.
 * @param threads number of compute threads, for backends that support several
 * @param device index of the GPU for native TensorFlow; null lets it choose
 * @throws UnusableEngine if the backend is missing or fails to start
 */
export async function openBackend(
  name: BackendName,
  threads: number,
  device: number | null = null,
  load: Load = loadPackage,
): Promise<Backend> {
  // Stops TensorFlow.js from printing a greeting and advice.
  tf.enableProdMode()
  registerGradients()
  if (name === 'cpu') return openCpu()
  if (name === 'wasm') return openWasm()
  const native = await openNative(threads, device, load)
  registerComposed(name)
  return { name, ...native }
}

async function openCpu(): Promise<Backend> {
  await import('@tensorflow/tfjs-backend-cpu')
  // The backend's own Einsum cannot sum over an axis that only one of the two tensors has.
  registerComposed('cpu', ['Einsum'])
  await activate('cpu')
  return { name: 'cpu', reason: 'plain JavaScript, slow, for comparison', threads: 1 }
}

async function openWasm(): Promise<Backend> {
  await import('@tensorflow/tfjs-backend-wasm')
  replaceSlowWasmKernels()
  registerComposed('wasm')
  await withoutNewProcessListeners(() => activate('wasm'))
  refuseFailedAllocations(tf.backend() as BackendWasm)
  return { name: 'wasm', reason: (await wasmHasSimd()) ? 'with SIMD' : 'without SIMD, slow', threads: 1 }
}

/**
 * Removes the wasm module's process listeners, which rethrow
 * every uncaught error and so print its minified source.
 */
async function withoutNewProcessListeners(work: () => Promise<void>): Promise<void> {
  const events = ['uncaughtException', 'unhandledRejection'] as const
  const before = events.map((event) => process.listeners(event as 'uncaughtException'))
  await work()
  for (const [i, event] of events.entries()) {
    for (const listener of process.listeners(event as 'uncaughtException')) {
      if (!before[i].includes(listener)) process.removeListener(event, listener)
    }
  }
}
