// The content that this peer offers: complete content by name, and unfinished downloads by hash. Chunk hashes
// are computed once for all peers that ask at the same time.
import { LRUCache } from 'lru-cache'
import { type Hash, hash } from '../../base/ids.js'
import { ContentHasher, chunkHashesInSlices } from '../../base/node/content-name.js'
import type { BulkContent, BulkName, BulkSource } from '../../protocol/ports/mesh.js'
import { ChunkList } from './chunk-list.js'
import { LocalContent } from './local-content.js'

/**
 * Chunk lists of content in memory are cached from this size on, which covers recent versions and payloads.
 */
const REMEMBERED_FROM_BYTES = 2 ** 20
/** Progress is reported each time that this much more of a file is hashed. */
export const HASHED_PER_REPORT = 8 * 2 ** 20

interface Offer {
  readonly local: Promise<LocalContent | null>
  /** Progress callbacks of the requests that wait for it. */
  readonly waiting: Set<() => void>
}

export class Offers {
  #source: BulkSource = () => null
  readonly #complete = new Map<string, Offer>()
  readonly #partial = new Map<Hash, LocalContent>()
  /** Keyed by the buffer that holds the content, as offered content never changes. */
  readonly #lists = new WeakMap<ArrayBufferLike, ChunkList>()
  /** The lists of recent downloads. A payload is named by its hash, so it needs no hashing to be passed on. */
  readonly #downloaded = new LRUCache<Hash, ChunkList>({ max: 32 })

  serve(source: BulkSource): void {
    this.#source = source
  }

  /**
   * Offers an unfinished download.
   * @returns a function that withdraws the offer
   */
  share(local: LocalContent): () => void {
    const { name } = local.list
    this.#partial.set(name, local)
    this.#downloaded.set(name, local.list)
    return () => {
      if (this.#partial.get(name) === local) this.#partial.delete(name)
    }
  }

  /**
   * Finds content by name. Returns null if this peer does not hold it; otherwise the caller must call
   * `release` when it is done.
   *
   * @param content the expected hash; null accepts any content with this name
   * @param onProgress called while a large file is hashed
   */
  async find(
    name: BulkName,
    content: Hash | null,
    onProgress: () => void,
  ): Promise<{ readonly local: LocalContent; readonly release: () => void } | null> {
    const partial = content === null ? undefined : this.#partial.get(content)
    if (partial !== undefined) return { local: partial, release: partial.use() }
    const key = JSON.stringify(name)
    const opened = this.#complete.getOrInsertComputed(key, () => {
      const waiting = new Set<() => void>()
      return { local: this.#open(name, waiting), waiting }
    })
    const forget = () => {
      if (this.#complete.get(key) === opened) this.#complete.delete(key)
    }
    let local: LocalContent | null
    opened.waiting.add(onProgress)
    try {
      local = await opened.local
    } catch (error) {
      forget()
      throw error
    } finally {
      opened.waiting.delete(onProgress)
    }
    if (local === null || (content !== null && local.list.name !== content)) {
      if (local === null || !local.isUsed) {
        forget()
        local?.end()
      }
      return null
    }
    const stopUsing = local.use()
    const release = () => {
      stopUsing()
      if (local.isUsed) return
      forget()
      local.end()
    }
    return { local, release }
  }

  async #open(name: BulkName, waiting: Offer['waiting']): Promise<LocalContent | null> {
    const source = await this.#source(name)
    if (source === null) return null
    const content = source instanceof Uint8Array ? viewOf(source) : source
    const chunks = content.chunks ?? (name.kind === 'payload' && this.#downloaded.get(name.hash)?.hashes)
    if (chunks) return LocalContent.of(new ChunkList(content.bytes, chunks), content)
    const list = source instanceof Uint8Array ? this.#listOf(source) : read(content, waiting)
    return LocalContent.of(await list, content)
  }

  async #listOf(bytes: Uint8Array): Promise<ChunkList> {
    const { buffer, byteLength } = bytes
    // Small arrays share a buffer with others.
    const isOwn = byteLength >= REMEMBERED_FROM_BYTES && buffer.byteLength === byteLength
    const known = isOwn ? this.#lists.get(buffer) : undefined
    if (known !== undefined) return known
    const list = new ChunkList(byteLength, await chunkHashesInSlices(bytes))
    if (isOwn) this.#lists.set(buffer, list)
    return list
  }
}

export const viewOf = (bytes: Uint8Array): BulkContent => ({
  bytes: bytes.byteLength,
  read: (start, end) => bytes.subarray(start, end),
})

/** Reads the whole content to hash its chunks. */
async function read(content: BulkContent, waiting: Offer['waiting']): Promise<ChunkList> {
  const hasher = new ContentHasher(content.bytes)
  for (let at = 0; at < content.bytes;) {
    const end = Math.min(content.bytes, at + 2 ** 20)
    hasher.update(await content.read(at, end))
    at = end
    if (at % HASHED_PER_REPORT === 0) for (const onProgress of waiting) onProgress()
  }
  return new ChunkList(content.bytes, hasher.chunks().map(hash))
}
