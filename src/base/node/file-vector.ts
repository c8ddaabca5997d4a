// Reads and writes a vector, or other content, in a file. That works in any thread.
import { closeSync, openSync, read, writeSync } from 'node:fs'
import type { FilePlace, WritableHandle } from '../vectors.js'

const floatBytes = Float32Array.BYTES_PER_ELEMENT
/** Node cannot read or write 2 GiB at once. */
const maxBytes = 2 ** 30

/** Its `read` rejects if the file is gone or too short. It can be written only through a descriptor. */
export function vectorIn(place: FilePlace): WritableHandle {
  return {
    length: place.length,
    place,
    read: (from, to, room = new Float32Array(to - from)) => readInto(room, place, from),
    set: (values, at) => writeTo(place.file as number, values, place.position + at * floatBytes),
  }
}

/** The content of an open file. */
export const contentIn = (descriptor: number, bytes: number) => ({
  bytes,
  descriptor,
  read: (start: number, end: number) =>
    readInto(new Uint8Array(end - start), { file: descriptor, position: start }),
  write: (piece: Uint8Array, at: number) => writeTo(descriptor, piece, at),
})

export function writeTo(descriptor: number, values: Float32Array | Uint8Array, position: number): void {
  for (let done = 0; done < values.byteLength;)
    done += writeSync(descriptor, values, done, Math.min(maxBytes, values.byteLength - done), position + done)
}

/** Fills an array with the vector's values, starting at its element `from`. */
export async function readInto<Values extends Float32Array | Uint8Array>(
  values: Values,
  { file, position }: Omit<FilePlace, 'length'>,
  from = 0,
): Promise<Values> {
  const descriptor = typeof file === 'string' ? openSync(file, 'r') : file
  try {
    for (let done = 0; done < values.byteLength;) {
      const part = new Uint8Array(
        values.buffer,
        values.byteOffset + done,
        Math.min(maxBytes, values.byteLength - done),
      )
      done += await readSome(descriptor, part, position + from * floatBytes + done)
    }
  } finally {
    if (descriptor !== file) closeSync(descriptor)
  }
  return values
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
