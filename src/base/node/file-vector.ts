// Reads a vector from a file in slices, in any thread.
import { closeSync, openSync, read } from 'node:fs'
import type { FilePlace, VectorHandle } from '../vectors.js'

const floatBytes = Float32Array.BYTES_PER_ELEMENT

/** Its `read` rejects if the file is gone or too short. */
export function vectorIn(place: FilePlace): VectorHandle {
  const { file, position, length } = place
  return {
    length,
    place,
    read: async (from, to) => {
      const bytes = new Uint8Array((to - from) * floatBytes)
      const descriptor = typeof file === 'string' ? openSync(file, 'r') : file
      try {
        for (let done = 0; done < bytes.length; )
          done += await readSome(descriptor, bytes.subarray(done), position + from * floatBytes + done)
      } finally {
        if (descriptor !== file) closeSync(descriptor)
      }
      return new Float32Array(bytes.buffer)
    },
  }
}

function readSome(descriptor: number, into: Uint8Array, position: number): Promise<number> {
  return new Promise((resolve, reject) =>
    read(descriptor, into, 0, into.length, position, (error, count) =>
      error === null && count > 0
        ? resolve(count)
        : reject(error ?? new Error(`the file ends at byte ${position}`)),
    ),
  )
}
