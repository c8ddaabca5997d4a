// Vectors as long as a model's parameters. Large ones are passed by handle and used in slices, so that nobody
// needs a copy of the whole.
import { inSlices } from './slices.js'

/** Where a vector is in a file, for other threads of the process. */
export interface FilePlace {
  /** A path, or the descriptor of an open file. */
  readonly file: string | number
  /** Of the first value, in bytes. */
  readonly position: number
  readonly length: number
}

/** Runs a job in another thread. */
export type JobThread = (name: string, args: unknown, transfer: ArrayBuffer[]) => Promise<unknown>

/** A vector that is elsewhere: in a file, an engine or another thread. */
export interface VectorHandle {
  readonly length: number
  /** The values in [from, to). They may be a view of the original, or lie in `room`, which has their length. */
  read(from: number, to: number, room?: Float32Array): Promise<Float32Array>
  readonly place?: FilePlace
  /** The thread that has it in its memory, and its name there. */
  readonly holder?: { readonly thread: JobThread; readonly name: string }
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

/** The slices that take the place of these vectors. */
type Slices<Given> = { readonly [Name in keyof Given]: SliceOf<Given[Name]> }
type SliceOf<Value> = Value extends Vector ? Float32Array : Value

/**
 * Passes over vectors slice by slice, with one reused buffer for each name that has a handle.
 *
 * @param inputs what is not a vector among them is passed on as it is
 * @param work has to fill the slices of the outputs. An input and an output with the same name may be the same array.
 */
export async function overSlices<
  Inputs extends Record<string, Vector | number | undefined>,
  Outputs extends Record<string, WritableVector | undefined>,
>(
  world: Parameters<typeof inSlices>[0],
  inputs: Inputs,
  outputs: Outputs,
  work: (inputs: Slices<Inputs>, outputs: Slices<Outputs>, from: number, to: number) => unknown,
  { start, end } = { start: 0, end: Object.values({ ...inputs, ...outputs }).find(isVector)?.length ?? 0 },
): Promise<void> {
  const rooms: Record<string, Float32Array> = {}
  await inSlices(world, end - start, async (first, last) => {
    const [from, to] = [start + first, start + last]
    const roomOf = (name: string) => {
      rooms[name] ??= new Float32Array(to - from)
      return rooms[name].subarray(0, to - from)
    }
    const [read, written]: Record<string, unknown>[] = [{ ...inputs }, {}]
    for (const [name, vector] of Object.entries(inputs))
      if (isVector(vector))
        read[name] = isHandle(vector) ? await vector.read(from, to, roomOf(name)) : vector.subarray(from, to)
    for (const [name, vector] of Object.entries(outputs))
      written[name] = vector && (isHandle(vector) ? roomOf(name) : vector.subarray(from, to))
    await work(read as Slices<Inputs>, written as Slices<Outputs>, from, to)
    for (const [name, vector] of Object.entries(outputs))
      if (vector && isHandle(vector)) vector.set(roomOf(name), from)
  })
}

const isVector = (value: Vector | number | undefined): value is Vector => typeof value === 'object'

/** For a thread that has nothing else to do. */
export const withoutPause = { yieldToEventLoop: async () => {} }

export const copyInto = (into: WritableVector, vector: Vector): Promise<void> =>
  overSlices(withoutPause, { vector }, {}, ({ vector: values }, _, from) => into.set(values, from))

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
