// Helpers for byte buffers as large as a model. A buffer may be in memory or in a file, so it is accessed in slices.
import type { Hash } from '../../base/ids.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { vectorIn } from '../../base/node/file-vector.js'
import { overSlices, type Vector, type WritableVector } from '../../base/vectors.js'
import type { BulkContent, Fetched } from '../../protocol/ports/mesh.js'
import type { Codec } from '../../protocol/vectors/codec.js'
import { fp32 } from '../../protocol/vectors/fp32.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import type { World } from './world.js'

/** A writable buffer of fixed size. */
export interface WritableContent {
  readonly content: Fetched
  write(bytes: Uint8Array, at: number): void
}
export type AllocateContent = (bytes: number) => WritableContent

export const allocateInMemory: AllocateContent = (length) => {
  const content = new Uint8Array(length)
  return { content, write: (bytes, at) => content.set(bytes, at) }
}

type Content = Uint8Array | BulkContent

const asContent = (content: Content): BulkContent =>
  content instanceof Uint8Array
    ? { bytes: content.length, read: (start, end) => content.subarray(start, end) }
    : content

/** Closes the file behind some content, if there is one. */
export const release = (content: Content): void => asContent(content).close?.()

/**
 * Returns a vector that decodes a payload lazily. Each slice that is read must begin at a block boundary of the codec.
 */
export const decodeLazily = (content: Content, length: number, codec: Codec = fp32): Vector => ({
  length,
  read: async (from, to, room) => {
    const bytes = await asContent(content).read(codec.encodedBytes(from), codec.encodedBytes(to))
    return codec.decode(bytes, to - from, room)
  },
})

/** Content that this peer has allocated for a vector, as that vector. */
export const vectorOver = (content: Fetched, length: number): WritableVector =>
  content instanceof Uint8Array
    ? new Float32Array(content.buffer, content.byteOffset, length)
    : vectorIn({ file: content.descriptor, position: 0, length })

export async function digestOf(vector: Vector, world: Pick<World, 'yieldToEventLoop'>): Promise<Hash> {
  const hasher = new ContentHasher(fp32.encodedBytes(vector.length))
  await overSlices(world, { vector }, {}, (slices) => hasher.update(bytesUnder(slices.vector)))
  return hasher.name()
}

/** The beginning of a safetensors file, up to its first tensor. It closes the file. */
export async function headerOf(file: Content | null): Promise<Uint8Array | null> {
  if (file === null) return null
  const { read } = asContent(file)
  try {
    const { buffer, byteOffset } = await read(0, 8)
    return new Uint8Array(await read(0, 8 + new DataView(buffer).getUint32(byteOffset, true)))
  } finally {
    release(file)
  }
}
