// The memory in which kernels work. It holds one tile of each vector, and is small enough to stay in the processor's
// cache. So a job passes over main memory once, however many kernels it calls on a tile.
//
// Each thread has its own. A tile keeps its values only until the next `await`.
import { assembled, LANES, PAGE_BYTES } from '../../base/assembler.js'

/** A multiple of every codec's block size. */
export const tileValues = 2 ** 15
/** With a gap, so that the tiles do not compete for the same lines of the cache. */
const tileBytes = tileValues * Float32Array.BYTES_PER_ELEMENT + 320
/** Kernels use the first half of the tiles for arrays that lie elsewhere, and their callers have the second. */
const tiles = 32

let memory: WebAssembly.Memory | undefined
let floats = new Float32Array()

function opened(): WebAssembly.Memory {
  if (memory !== undefined) return memory
  const pages = Math.ceil((tiles * tileBytes) / PAGE_BYTES)
  memory = new WebAssembly.Memory({ initial: pages, maximum: pages })
  floats = new Float32Array(memory.buffer)
  return memory
}

/** Returns what gives access to these functions, which work on the workspace. */
export function kernels<Kernels>(functions: string): () => Kernels {
  let instance: Kernels | undefined
  return () => {
    instance ??= assembled<Kernels>(functions)(opened())
    return instance
  }
}

const floatsAt = (index: number, length: number) =>
  new Float32Array(opened().buffer, index * tileBytes, length)

/** A tile for a job's own values, which kernels then use in place. */
export const tile = (index: number, length: number): Float32Array => floatsAt(tiles / 2 + index, length)

/** A kernel's tile for bytes. */
export const byteTile = (index: number, length: number): Uint8Array =>
  new Uint8Array(opened().buffer, index * tileBytes, length)

/** Where a kernel writes values that are meant for `target`: there if it is a tile, and otherwise to its own tile. */
export const roomFor = (target: Float32Array, index: number): Float32Array =>
  target.buffer === floats.buffer ? target : floatsAt(index, target.length)

/** Copies values to their target, unless they are there. */
export function deliver(values: Float32Array, target: Float32Array): void {
  if (values !== target) target.set(values)
}

/** Brings at most a tile of values to where a kernel can read them, and pads them to a multiple of `unit`. */
export function staged(values: Float32Array, index: number, unit = LANES, padding = 0): Float32Array {
  const room = roomFor(values, index)
  deliver(values, room)
  const start = room.byteOffset / Float32Array.BYTES_PER_ELEMENT
  floats.fill(padding, start + room.length, start + Math.ceil(room.length / unit) * unit)
  return room
}

export function inTiles(length: number, work: (from: number, to: number) => void): void {
  for (let from = 0; from < length; from += tileValues) work(from, Math.min(from + tileValues, length))
}
