// The keys and values of texts that are read side by side, in the two layouts that attention can use.
/// <reference lib="es2024.arraybuffer" />
import { mapValues } from '../../../base/records.js'
import { sum } from '../../../base/statistics.js'
import { perLane } from '../../model/kv-cache.js'
import type { TextModel } from '../../model/model.js'
import { UNSEEN } from './lanes.js'
import { type ReadNumbers, TextMemory } from './text-reader.js'

type Shapes = TextModel['memory']

export interface LaneCache {
  readonly shapes: Shapes
  readonly values: TextMemory['values']
  /** How many keys each token is compared with. */
  readonly columns: number
  /** The distances of a `LanePiece` to those keys. */
  arrange(distances: Float32Array): Float32Array
  keep(kept: ReadNumbers['kept'], at: number): void
  /** Returns its memory to the system at once. The garbage collector might keep it far into training. */
  free?(): void
}

export const slotBytesOf = (memory: Shapes): number =>
  Float32Array.BYTES_PER_ELEMENT * sum(Object.values(memory).map(([heads, , size]) => heads * size))

export const resized = (memory: Shapes, slots: number, copies = 1): Shapes =>
  mapValues(memory, ([heads, , size]) => [heads * copies, slots, size] as const)

export const renamed = <Item>(items: Readonly<Record<string, Item>>): Record<string, Item> =>
  Object.fromEntries(Object.entries(items).map(([name, item]) => [perLane(name), item]))

/** Compares every token with all slots, and masks those of other lanes. A GPU prefers these few large products. */
export function jointCache(memory: Shapes, lanes: number, slots: number): LaneCache {
  const shapes = resized(memory, slots)
  const all = new TextMemory(shapes)
  return {
    shapes,
    values: all.values,
    columns: slots + lanes,
    arrange: (distances) => distances,
    keep: (kept, at) => all.keep(kept, at, lanes, lanes),
  }
}

/** Compares every token only with the `shared` first slots and those of its lane, about a tenth of the work. */
export function splitCache(memory: Shapes, lanes: number, slots: number, shared: number): LaneCache {
  const length = (slots - shared) / lanes
  // Tensors cannot be empty.
  const room = Math.max(1, shared)
  const shapes = { start: resized(memory, room), own: resized(memory, length, lanes) }
  const { allocate, free } = releasableMemory()
  const [start, own] = [new TextMemory(shapes.start), new TextMemory(shapes.own, allocate)]
  const columns = room + lanes + length
  return {
    shapes: { ...shapes.start, ...renamed(shapes.own) },
    values: { ...start.values, ...renamed(own.values) },
    columns,
    arrange: (distances) => {
      const arranged = new Float32Array(lanes * columns).fill(UNSEEN)
      for (let lane = 0; lane < lanes; lane++) {
        const [from, to] = [distances.subarray(lane * (slots + lanes)), arranged.subarray(lane * columns)]
        to.set(from.subarray(0, shared))
        to.set(from.subarray(slots, slots + lanes), room)
        for (let i = 0; i < length; i++) to[room + lanes + i] = from[shared + i * lanes + lane]
      }
      return arranged
    },
    keep: (kept, at) =>
      at < shared
        ? start.keep(kept, at, lanes, Math.min(lanes, shared - at))
        : own.keep(kept, (at - shared) / lanes, 1, 1),
    free,
  }
}

/** Allocates arrays whose memory can be returned to the system without waiting for the garbage collector. */
export function releasableMemory() {
  const buffers: ArrayBuffer[] = []
  return {
    allocate: (floats: number) => {
      const bytes = floats * Float32Array.BYTES_PER_ELEMENT
      const buffer = new ArrayBuffer(bytes, { maxByteLength: bytes })
      buffers.push(buffer)
      return new Float32Array(buffer, 0, floats)
    },
    free: () => {
      for (const buffer of buffers) buffer.resize(0)
    },
  }
}
