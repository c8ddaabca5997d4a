// Vectors as long as a model's parameters. Large ones are passed by handle and used in slices, so that nobody
// needs a copy of the whole.
import { sliceValues } from './slices.js'

/** Where a vector is in a file, for other threads of the process. */
export interface FilePlace {
  /** A path, or the descriptor of an open file. */
  readonly file: string | number
  /** Of the first value, in bytes. */
  readonly position: number
  readonly length: number
}

/** A vector that is elsewhere: in a file, an engine or another thread. */
export interface VectorHandle {
  readonly length: number
  /** The values in [from, to). They may be a view of the original. */
  read(from: number, to: number): Promise<Float32Array>
  readonly place?: FilePlace
  /**
   * If its owner discards it after a while: prevents that until the returned function is called.
   *
   * @throws Error if it is gone already
   */
  keep?(): () => void
}

export interface WritableHandle extends VectorHandle {
  /** Copies values into it, starting at its element `at`, as with an array. */
  set(values: Float32Array, at: number): void
}

export type Vector = Float32Array | VectorHandle
export type WritableVector = Float32Array | WritableHandle

export const isHandle = <Other>(vector: Float32Array | Other): vector is Other =>
  !(vector instanceof Float32Array)

/** The values in [from, to), which the caller must not change. */
export const sliceOf = async (vector: Vector, from: number, to: number): Promise<Float32Array> =>
  isHandle(vector) ? vector.read(from, to) : vector.subarray(from, to)

/** Fills a vector with the slices that `make` returns. */
export async function fill(
  into: WritableVector,
  make: (from: number, to: number) => Promise<Float32Array>,
): Promise<void> {
  for (let from = 0; from < into.length; from += sliceValues)
    into.set(await make(from, Math.min(from + sliceValues, into.length)), from)
}

export const copyInto = (into: WritableVector, vector: Vector): Promise<void> =>
  fill(into, (from, to) => sliceOf(vector, from, to))

export async function copyOf(vector: Vector): Promise<Float32Array<ArrayBuffer>> {
  const copy = new Float32Array(vector.length)
  await whileKept(vector, () => copyInto(copy, vector))
  return copy
}

/** The vector as an array: itself, or a copy. */
export const wholeOf = async (vector: Vector): Promise<Float32Array> =>
  isHandle(vector) ? copyOf(vector) : vector

/** Keeps a vector from being discarded, until the returned function is called. */
export const keep = (vector: Vector): (() => void) => (isHandle(vector) && vector.keep?.()) || (() => {})

export async function whileKept<Result>(vector: Vector, work: () => Promise<Result>): Promise<Result> {
  const release = keep(vector)
  try {
    return await work()
  } finally {
    release()
  }
}
