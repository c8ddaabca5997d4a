// The latest contents by name, kept for other peers to download.
import type { Hash } from '../../base/ids.js'
import type { BulkContent, Fetched } from '../../protocol/ports/mesh.js'
import { release } from './contents.js'

/** A file is closed once it is off the shelf and nobody reads it. */
export class Shelf {
  readonly #all = new Map<Hash, { readonly content: Fetched; users: number }>()

  constructor(private readonly size: number) {}

  add(name: Hash, content: Fetched): void {
    this.#remove(name)
    this.#all.set(name, { content, users: 1 })
    for (const old of [...this.#all.keys()].slice(0, -this.size)) this.#remove(old)
  }

  open(name: Hash): Uint8Array | BulkContent | null {
    const held = this.#all.get(name)
    if (held === undefined) return null
    const { content } = held
    if (content instanceof Uint8Array) return content
    held.users++
    return { bytes: content.bytes, read: content.read, close: () => leave(held) }
  }

  clear(): void {
    for (const name of [...this.#all.keys()]) this.#remove(name)
  }

  #remove(name: Hash): void {
    const held = this.#all.get(name)
    this.#all.delete(name)
    if (held !== undefined) leave(held)
  }
}

function leave(held: { readonly content: Fetched; users: number }): void {
  if (--held.users === 0) release(held.content)
}
