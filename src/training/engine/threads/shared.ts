// Passes large arrays to another thread without blocking this one. Shared memory is reused and other memory
// is transferred, so that nothing waits for the garbage collector, which would run late.

import { copiedVector, copyInSlices, sliceBytes } from '../../../base/node/copying.js'
import { copyOf, isHandle, type Vector } from '../../../base/vectors.js'
import type { Passed } from './calls.js'

/**
 * Copies values for a message that transfers them. They must not change before the promise resolves.
 *
 * @param transfer receives the buffer to transfer; small arrays are simply copied with the message
 */
export async function transferable(values: Float32Array, transfer: ArrayBuffer[]): Promise<Float32Array> {
  if (values.byteLength <= sliceBytes) return values
  const copy = await copiedVector(values)
  transfer.push(copy.buffer)
  return copy
}

/** Like `transferable`, but the other thread reads a vector in a file by itself. */
export async function passed(vector: Vector, transfer: ArrayBuffer[]): Promise<Passed> {
  if (!isHandle(vector)) return transferable(vector, transfer)
  if (vector.place !== undefined) return vector.place
  const copy = await copyOf(vector)
  transfer.push(copy.buffer)
  return copy
}

/** Memory shared by both threads and reused by successive calls. */
export class SharedMemory {
  #memory: Float32Array = new Float32Array()

  /**
   * Copies values to the shared memory; small arrays are left
   * for the message to copy. They must not change meanwhile.
   */
  async of(values: Float32Array): Promise<Float32Array> {
    if (values.byteLength <= sliceBytes || values.buffer instanceof SharedArrayBuffer) return values
    if (this.#memory.length !== values.length)
      this.#memory = new Float32Array(new SharedArrayBuffer(values.byteLength))
    await copyInSlices(values, this.#memory)
    return this.#memory
  }
}
