// Helpers for byte buffers as large as a model. A buffer may be in memory or in a file, so it is accessed in slices.
import type { Hash } from '../../base/ids.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { inSlices } from '../../base/slices.js'
import { sliceOf, type Vector } from '../../base/vectors.js'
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

/** Fills a buffer sequentially while computing the hash that names its content. */
export class HashingWriter {
  readonly #room: WritableContent
  readonly #hasher: ContentHasher
  #written = 0

  constructor(newRoom: AllocateContent, bytes: number) {
    this.#room = newRoom(bytes)
    this.#hasher = new ContentHasher(bytes)
  }

  get content(): Fetched {
    return this.#room.content
  }

  append(bytes: Uint8Array): void {
    this.#room.write(bytes, this.#written)
    this.#hasher.update(bytes)
    this.#written += bytes.length
  }

  name(): Hash {
    return this.#hasher.name()
  }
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
  read: async (from, to) =>
    codec.decode(await asContent(content).read(codec.encodedBytes(from), codec.encodedBytes(to)), to - from),
})

export async function digestOf(vector: Vector, world: Pick<World, 'yieldToEventLoop'>): Promise<Hash> {
  const hasher = new ContentHasher(fp32.encodedBytes(vector.length))
  await inSlices(world, vector.length, async (from, to) =>
    hasher.update(bytesUnder(await sliceOf(vector, from, to))),
  )
  return hasher.name()
}
