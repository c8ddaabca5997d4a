// Copies large arrays in slices, so that the thread can do other work in between.
import { setImmediate } from 'node:timers/promises'
import { inSlices } from '../slices.js'

/** Bytes copied without a pause: a fraction of a millisecond, too short to delay the network. */
export const sliceBytes = 2 ** 20

const eventLoop = { yieldToEventLoop: () => setImmediate() }

/** Copies to a view of the same size. `from` must not change until the promise resolves. */
export function copyInSlices<View extends Uint8Array | Float32Array>(from: View, to: View): Promise<void> {
  const copy = (start: number, end: number) => to.set(from.subarray(start, end), start)
  return inSlices(eventLoop, from.length, copy, sliceBytes / from.BYTES_PER_ELEMENT)
}

/** The pieces one after another, in a buffer of their own. They must not change until the promise resolves. */
export async function joined(pieces: readonly Uint8Array[]): Promise<Uint8Array<ArrayBuffer>> {
  const all = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0))
  let start = 0
  for (const piece of pieces) {
    await copyInSlices(piece, all.subarray(start, start + piece.length))
    start += piece.length
  }
  return all
}

export const copiedBytes = (bytes: Uint8Array): Promise<Uint8Array<ArrayBuffer>> => joined([bytes])

/** A copy of the values in a buffer of its own. They must not change until the promise resolves. */
export async function copiedVector(values: Float32Array): Promise<Float32Array<ArrayBuffer>> {
  const copy = new Float32Array(values.length)
  await copyInSlices(values, copy)
  return copy
}

/** Copies, because the bytes may start anywhere in their buffer while floats need an alignment of four. */
export const vectorOf = async (bytes: Uint8Array): Promise<Float32Array<ArrayBuffer>> =>
  new Float32Array((await copiedBytes(bytes)).buffer)
