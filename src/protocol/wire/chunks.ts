// Splits payloads into chunks identified by hashes, and reassembles and verifies them in any order.
import { chunkBytesOf, MAX_CHUNK_BYTES, nameOfChunks, splitIntoChunks } from '../../base/content.js'
import type { Sha256 } from '../../base/ids.js'
import type { Manifest } from '../core/messages.js'

/** The fields of a contribution's manifest that describe the chunks of its payload. */
export type ChunkLayout = Pick<Manifest, 'payload' | 'bytes' | 'chunkBytes' | 'chunks'>

/** Whether gossip can carry the chunks. If not, it carries only the manifest, and the payload is fetched. */
export const fitsGossip = ({ chunkBytes }: ChunkLayout): boolean => chunkBytes <= MAX_CHUNK_BYTES

/** Splits a payload into chunks and hashes them. */
export function chunkLayoutOf(payload: Uint8Array, sha256: Sha256): ChunkLayout {
  const bytes = payload.byteLength
  const chunkBytes = chunkBytesOf(bytes)
  const chunks = splitIntoChunks(payload, chunkBytes).map(sha256)
  return { payload: nameOfChunks(bytes, chunks, sha256), bytes, chunkBytes, chunks }
}

/** The manifest of a contribution: the data of the round and the chunks of the payload. */
export function manifestOf(
  round: Omit<Manifest, keyof ChunkLayout>,
  payload: Uint8Array,
  sha256: Sha256,
): Manifest {
  return { ...round, ...chunkLayoutOf(payload, sha256) }
}

/** Why a manifest's description of its payload is inconsistent; null if it is consistent. */
export function chunkLayoutProblem(
  { payload, bytes, chunkBytes, chunks }: ChunkLayout,
  sha256: Sha256,
): string | null {
  const usual = chunkBytesOf(bytes)
  if (chunkBytes !== usual)
    return `a payload of ${bytes} bytes must have chunks of ${usual} bytes, not ${chunkBytes}`
  const expected = Math.ceil(bytes / chunkBytes)
  if (chunks.length !== expected)
    return `${bytes} bytes in chunks of ${chunkBytes} make ${expected} chunks, but the manifest lists ${chunks.length}`
  if (nameOfChunks(bytes, chunks, sha256) !== payload)
    return 'the hashes of its chunks do not match the hash of its payload'
  return null
}

/** The result of adding a chunk to an assembly. */
export type Acceptance = 'stored' | 'duplicate' | 'out-of-range' | 'wrong-size' | 'wrong-hash'

/** Reassembles a payload from chunks that may arrive in any order, repeatedly, or not at all. */
export class Assembly {
  readonly #bytes: Uint8Array
  readonly #held: boolean[]
  #missing: number

  constructor(
    readonly cut: ChunkLayout,
    private readonly sha256: Sha256,
  ) {
    this.#bytes = new Uint8Array(cut.bytes)
    this.#held = new Array<boolean>(cut.chunks.length).fill(false)
    this.#missing = cut.chunks.length
  }

  /** Adds a copy of a chunk if it matches the manifest. */
  accept(index: number, bytes: Uint8Array): Acceptance {
    if (index < 0 || index >= this.#held.length) return 'out-of-range'
    if (this.#held[index]) return 'duplicate'
    const start = index * this.cut.chunkBytes
    const expected = Math.min(this.cut.chunkBytes, this.cut.bytes - start)
    if (bytes.byteLength !== expected) return 'wrong-size'
    if (this.sha256(bytes) !== this.cut.chunks[index]) return 'wrong-hash'
    this.#bytes.set(bytes, start)
    this.#held[index] = true
    this.#missing--
    return 'stored'
  }

  get complete(): boolean {
    return this.#missing === 0
  }

  /** Indices of the missing chunks, in ascending order. */
  missing(): number[] {
    return this.#held.flatMap((held, index) => (held ? [] : [index]))
  }

  /** The complete payload; verified, provided that `chunkLayoutProblem` found no fault with the manifest. */
  payload(): Uint8Array {
    if (!this.complete) throw new Error(`${this.#missing} of ${this.#held.length} chunks are missing`)
    return this.#bytes
  }
}
