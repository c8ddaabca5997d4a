// Vectors of equal length in a file of their own. The system caches as much of it as fits into memory, and
// none of it counts as the process's own. One thread writes the vectors while others read them.

import { closeSync, openSync, readSync, read as readThen, rmSync, writeSync } from 'node:fs'
import { dirname } from 'node:path'
import { promisify } from 'node:util'
import type { WritableHandle } from '../../base/vectors.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import { storeError } from './store-error.js'
import { ensureFolder } from './versioned-files.js'

const read = promisify(readThen)
const floatBytes = Float32Array.BYTES_PER_ELEMENT
/** Maximum bytes per read or write: the system's limit is 2 GiB. */
const pieceBytes = 16 * 2 ** 20

/** What another thread needs to use the same file. */
export interface OpenVectorFile {
  readonly path: string
  readonly descriptor: number
  /** The number of floats in a vector. */
  readonly length: number
}

export class VectorFile {
  /** Checked before each access, because the system reuses the descriptor once this file is closed. */
  #isClosed = false

  constructor(readonly opened: OpenVectorFile) {}

  /** Creates a file that is gone once the process ends. @throws StoreError */
  static async create(path: string, length: number): Promise<VectorFile> {
    await ensureFolder(dirname(path))
    try {
      const descriptor = openSync(path, 'w+')
      try {
        rmSync(path)
      } catch {
        // Some systems cannot remove an open file; the next start overwrites it.
      }
      return new VectorFile({ path, descriptor, length })
    } catch (error) {
      throw storeError('write', path, error)
    }
  }

  get length(): number {
    return this.opened.length
  }

  /** Copies values into a vector, starting at its element `at`. @throws StoreError */
  write(place: number, values: Float32Array, at = 0): void {
    const bytes = bytesUnder(values)
    const start = this.#offset(place, at)
    try {
      for (let done = 0; done < bytes.length; )
        done += writeSync(
          this.opened.descriptor,
          bytes,
          done,
          Math.min(pieceBytes, bytes.length - done),
          start + done,
        )
    } catch (error) {
      throw storeError('write', this.opened.path, error)
    }
  }

  /**
   * Fills `values` from a vector, starting at its element `at`; elements never written are 0.
   *
   * @throws StoreError
   */
  read(place: number, values: Float32Array, at = 0): void {
    const bytes = bytesUnder(values)
    const start = this.#offset(place, at)
    try {
      for (let done = 0; done < bytes.length; ) {
        const length = Math.min(pieceBytes, bytes.length - done)
        const count = readSync(this.opened.descriptor, bytes, done, length, start + done)
        if (count === 0) bytes.fill(0, done)
        done += count === 0 ? bytes.length : count
      }
    } catch (error) {
      throw storeError('read', this.opened.path, error)
    }
  }

  /** Reads a range of a vector's bytes without blocking this thread. @throws StoreError */
  async bytes(place: number, from: number, to: number): Promise<Uint8Array<ArrayBuffer>> {
    const bytes = new Uint8Array(to - from)
    const start = this.#offset(place, 0) + from
    try {
      for (let done = 0; done < bytes.length; ) {
        const length = Math.min(pieceBytes, bytes.length - done)
        const { bytesRead } = await read(this.opened.descriptor, bytes, done, length, start + done)
        if (bytesRead === 0) break
        done += bytesRead
        this.#offset(place, 0)
      }
    } catch (error) {
      throw storeError('read', this.opened.path, error)
    }
    return bytes
  }

  /** A vector as a handle, which other threads can read too. */
  vector(place: number): WritableHandle {
    const { length } = this
    return {
      length,
      place: { file: this.opened.descriptor, position: this.#offset(place, 0), length },
      read: async (from, to) =>
        new Float32Array((await this.bytes(place, from * floatBytes, to * floatBytes)).buffer),
      set: (values, at) => this.write(place, values, at),
    }
  }

  close(): void {
    this.#isClosed = true
    closeSync(this.opened.descriptor)
  }

  /** The byte offset of a vector's element. @throws Error once the file is closed */
  #offset(place: number, at: number): number {
    if (this.#isClosed) throw new Error(`${this.opened.path} was closed`)
    return (place * this.length + at) * floatBytes
  }
}
