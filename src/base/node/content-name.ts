// Computes the content names defined in src/base/content.ts with Node's crypto, incrementally or in slices.
import { createHash, type Hash as Digest } from 'node:crypto'
import { type FileHandle, open } from 'node:fs/promises'
import { setImmediate } from 'node:timers/promises'
import { chunkBytesOf, nameOf, nameOfChunks } from '../content.js'
import { type Hash, hash } from '../ids.js'
import { sha256 } from './sha256.js'

/** Bytes hashed without a pause: about 2 ms, so the thread keeps answering the network. */
const sliceBytes = 4 * 2 ** 20

export const contentName = (content: Uint8Array): Hash => nameOf(content, sha256)

/** Hashes content of a known size that arrives in order, in pieces of any length. */
export class ContentHasher {
  readonly #chunkBytes: number
  readonly #chunks: Hash[] = []
  /** The hash of a chunk that has arrived in part. */
  #chunk: Digest | null = null
  #chunkHas = 0

  /** @param bytes size of the whole content */
  constructor(private readonly bytes: number) {
    this.#chunkBytes = chunkBytesOf(bytes)
  }

  update(piece: Uint8Array): void {
    for (let at = 0; at < piece.byteLength;) {
      const part = piece.subarray(at, at + this.#chunkBytes - this.#chunkHas)
      at += part.byteLength
      // For small content, creating an incremental hash takes longer than the hashing.
      if (this.#chunk === null && part.byteLength === this.bytes) {
        this.#chunks.push(sha256(part))
        continue
      }
      this.#chunk ??= createHash('sha256')
      this.#chunk.update(part)
      this.#chunkHas += part.byteLength
      if (this.#chunkHas === this.#chunkBytes) this.#endChunk()
    }
  }

  /** The hashes of the chunks. Call it once all bytes have been passed in. */
  chunks(): readonly Hash[] {
    this.#endChunk()
    return this.#chunks
  }

  /** The name of the content. Call it once all bytes have been passed in. */
  name(): Hash {
    return nameOfChunks(this.bytes, this.chunks(), sha256)
  }

  #endChunk(): void {
    if (this.#chunk === null) return
    this.#chunks.push(hash(this.#chunk.digest('hex')))
    this.#chunk = null
    this.#chunkHas = 0
  }
}

/** Hashes the chunks of a large buffer, which must not change until the promise resolves. */
export async function chunkHashesInSlices(content: Uint8Array): Promise<readonly Hash[]> {
  const hasher = new ContentHasher(content.byteLength)
  for (let start = 0; start < content.byteLength; start += sliceBytes) {
    hasher.update(content.subarray(start, start + sliceBytes))
    await setImmediate()
  }
  return hasher.chunks()
}

/** Whether a file has exactly this content. */
export async function isContentAt(path: string, name: string, bytes: number): Promise<boolean> {
  await using file = await open(path, 'r').catch((error) =>
    error.code === 'ENOENT' ? null : Promise.reject(error),
  )
  return file !== null && (await file.stat()).size === bytes && (await nameIn(file, bytes)) === name
}

/** The name of a whole file's content. */
export async function nameOfFile(path: string): Promise<Hash> {
  await using file = await open(path, 'r')
  return await nameIn(file, (await file.stat()).size)
}

async function nameIn(file: FileHandle, bytes: number): Promise<Hash> {
  const hasher = new ContentHasher(bytes)
  // Reuse one buffer: the memory of a new one for each slice of a large file would be freed late.
  const room = new Uint8Array(Math.min(bytes, sliceBytes))
  for (let at = 0; at < bytes;) {
    const { bytesRead } = await file.read(room, 0, Math.min(room.length, bytes - at), at)
    if (bytesRead === 0) throw new Error('The file became shorter while it was being hashed.')
    hasher.update(room.subarray(0, bytesRead))
    at += bytesRead
  }
  return hasher.name()
}
