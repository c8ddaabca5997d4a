// Gives our kernels access to the wasm backend's tensors on the module's heap.
import type { BackendWasm } from '@tensorflow/tfjs-backend-wasm'
import { UserError } from '../../../base/user-error.js'
import type { tf } from '../../model/tensorflow.js'

/** The parts of the backend's module that we use. Ids refer to tensors in the module's own table. */
export interface WasmModule {
  readonly HEAPU8: Uint8Array
  readonly tfjs: {
    registerTensor(id: number, size: number, memoryOffset: number): void
    disposeData(id: number): void
  }
  _malloc(bytes: number): number
  _free(place: number): void
  cwrap(name: string, returns: null, parameters: readonly string[]): (...values: unknown[]) => void
}

/** A kernel's inputs, by name. */
export type Inputs = Readonly<Record<string, tf.TensorInfo>>

export function moduleOf(backend: BackendWasm): WasmModule {
  return backend.wasm as unknown as WasmModule
}

/**
 * A view of a float tensor's values. It is valid until the
 * next allocation, because the heap moves when it grows.
 */
export function floatsOf(backend: BackendWasm, tensor: tf.TensorInfo): Float32Array {
  return backend.typedArrayFromHeap(tensor) as Float32Array
}

const guarded = new WeakSet<WasmModule>()

/**
 * Throws an error if the heap of 4 GiB is full. The backend
 * itself would use the null pointer as a tensor's address.
 */
export function refuseFailedAllocations(backend: BackendWasm): void {
  const module = moduleOf(backend)
  if (guarded.has(module)) return
  guarded.add(module)
  // The first call replaces the module's placeholder with the real function.
  module._free(module._malloc(1))
  const allocate = module._malloc
  module._malloc = (bytes) => {
    const place = allocate(bytes)
    if (place !== 0 || bytes === 0) return place
    throw new UserError(
      'engine',
      `the wasm engine has no room for another ${Math.ceil(bytes / 2 ** 20)} MiB in its heap of 4 GiB`,
      'choose the engine onnx-cpu, or a smaller model, batch or context',
    )
  }
}
