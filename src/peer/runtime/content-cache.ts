// A cache of the most recently added contents, keyed by hash, for other peers to download.
import type { Hash } from '../../base/ids.js'
import type { Fetched } from '../../protocol/ports/mesh.js'
import { release } from './contents.js'

/**
 * Entries are reference-counted, so a file is closed only once it has been evicted and its last reader has closed it.
 */
export class ContentCache {
  readonly #entries = new Map<Hash, { readonly content: Fetched; users: number }>()

  constructor(private readonly capacity: number) {}

  add(name: Hash, content: Fetched): void {
    this.#remove(name)
    this.#entries.set(name, { content, users: 1 })
    for (const old of [...this.#entries.keys()].slice(0, -this.capacity)) this.#remove(old)
  }

  open(name: Hash): Fetched | null {
    const entry = this.#entries.get(name)
    if (entry === undefined) return null
    const { content } = entry
    if (content instanceof Uint8Array) return content
    entry.users++
    return { ...content, close: () => dropReference(entry) }
  }

  clear(): void {
    for (const name of [...this.#entries.keys()]) this.#remove(name)
  }

  #remove(name: Hash): void {
    const entry = this.#entries.get(name)
    this.#entries.delete(name)
    if (entry !== undefined) dropReference(entry)
  }
}

function dropReference(entry: { readonly content: Fetched; users: number }): void {
  if (--entry.users === 0) release(entry.content)
}
