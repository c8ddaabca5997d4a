// Vectors of equal length, each in a temporary file, so that one that is discarded takes no room any more. The system
// caches as much of them as fits into memory, and none of it counts as the process's own. One thread writes a vector
// while others read other ones.

import { closeSync, close as closeThen, readSync, read as readThen } from 'node:fs'
import { dirname } from 'node:path'
import { promisify } from 'node:util'
import { writeTo } from '../../base/node/file-vector.js'
import type { WritableHandle } from '../../base/vectors.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import { isZeros } from './atomic.js'
import { storeError } from './store-error.js'
import { openTemporary } from './temporary-file.js'
import { ensureFolder } from './versioned-files.js'

const read = promisify(readThen)
const close = promisify(closeThen)
const floatBytes = Float32Array.BYTES_PER_ELEMENT
/** Maximum bytes per read: the system's limit is 2 GiB. */
const pieceBytes = 16 * 2 ** 20
/** Far more than any disk holds of a large model. */
const maxPlaces = 2 ** 12
/** The descriptor of a place that has no file. */
const none = -1

/** What another thread needs to use the same files. It must leave those that it opens open when it ends. */
export interface OpenVectorFiles {
  /** How the names of the files begin. */
  readonly path: string
  /** The file descriptor of each place, in shared memory. */
  readonly descriptors: Int32Array
  /** The number of floats in a vector. */
  readonly length: number
}

export class VectorFiles {
  #isClosed = false
  /** How many jobs of other threads use the files. The system would give a closed file's descriptor to another. */
  #users = 0

  constructor(readonly opened: OpenVectorFiles) {}

  /** The files are gone once the process ends. @throws StoreError */
  static async create(path: string, length: number): Promise<VectorFiles> {
    await ensureFolder(dirname(path))
    const descriptors = new Int32Array(new SharedArrayBuffer(maxPlaces * Int32Array.BYTES_PER_ELEMENT))
    return new VectorFiles({ path, descriptors: descriptors.fill(none), length })
  }

  get length(): number {
    return this.opened.length
  }

  /** The places that have a file. */
  get places(): number[] {
    return [...this.opened.descriptors.keys()].filter((place) => this.opened.descriptors[place] !== none)
  }

  /** Copies values into a vector, starting at its element `at`. @throws StoreError */
  write(place: number, values: Float32Array, at = 0): void {
    const descriptor = this.#open(place)
    try {
      writeTo(descriptor, values, at * floatBytes)
    } catch (error) {
      throw storeError('write', this.opened.path, error)
    }
  }

  /** Like `write`, for elements that were never written: zeros then take no room. */
  writeFirst(place: number, values: Float32Array, at: number): void {
    if (!isZeros(bytesUnder(values))) this.write(place, values, at)
  }

  /**
   * Fills `values` from a vector, starting at its element `at`; elements never written are 0.
   *
   * @throws StoreError
   */
  read(place: number, values: Float32Array, at = 0): void {
    const bytes = bytesUnder(values)
    const descriptor = this.#descriptor(place)
    try {
      for (let done = 0; done < bytes.length;) {
        const length = Math.min(pieceBytes, bytes.length - done)
        const count =
          descriptor === none ? 0 : readSync(descriptor, bytes, done, length, at * floatBytes + done)
        if (count === 0) bytes.fill(0, done)
        done += count === 0 ? bytes.length : count
      }
    } catch (error) {
      throw storeError('read', this.opened.path, error)
    }
  }

  /** Reads a range of a vector's bytes without blocking this thread. @throws StoreError */
  async bytes(
    place: number,
    from: number,
    to: number,
    bytes: Uint8Array = new Uint8Array(to - from),
  ): Promise<Uint8Array> {
    const descriptor = this.#descriptor(place)
    try {
      for (let done = 0; done < bytes.length && descriptor !== none;) {
        const length = Math.min(pieceBytes, bytes.length - done)
        const { bytesRead } = await read(descriptor, bytes, done, length, from + done)
        // The system reuses the descriptor of a closed file.
        if (this.#descriptor(place) !== descriptor) throw new Error('the vector was discarded')
        if (bytesRead === 0) break
        done += bytesRead
      }
    } catch (error) {
      throw storeError('read', this.opened.path, error)
    }
    return bytes
  }

  /** A vector as a handle, which other threads can read too. @throws StoreError */
  vector(place: number): WritableHandle {
    const { length } = this
    return {
      length,
      place: { file: this.#open(place), position: 0, length },
      read: async (from, to, room = new Float32Array(to - from)) => {
        await this.bytes(place, from * floatBytes, to * floatBytes, bytesUnder(room))
        return room
      },
      keep: () => {
        this.#descriptor(place)
        this.#users++
        return () => {
          if (--this.#users === 0 && this.#isClosed) this.close()
        }
      },
      set: (values, at) => this.write(place, values, at),
    }
  }

  /** Gives back the room of a vector that no thread uses. It is then all zeros. */
  async discard(place: number): Promise<void> {
    const descriptor = Atomics.exchange(this.opened.descriptors, place, none)
    // A write that fails only now does not matter any more.
    if (descriptor !== none) await close(descriptor).catch(() => {})
  }

  close(): void {
    this.#isClosed = true
    if (this.#users > 0) return
    for (const place of this.places) closeSync(Atomics.exchange(this.opened.descriptors, place, none))
  }

  /** @throws Error once the files are closed */
  #descriptor(place: number): number {
    if (this.#isClosed) throw new Error(`${this.opened.path} was closed`)
    return Atomics.load(this.opened.descriptors, place)
  }

  /** Creates the file of a place if there is none. */
  #open(place: number): number {
    const known = this.#descriptor(place)
    if (known !== none) return known
    const descriptor = openTemporary(`${this.opened.path}.${place}`, this.length * floatBytes)
    return Atomics.store(this.opened.descriptors, place, descriptor)
  }
}
