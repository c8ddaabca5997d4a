// The thetas of the latest versions, from which rounds start; those of a large state are read from their files.

import type { Version } from '../../base/ids.js'
import { vectorIn } from '../../base/node/file-vector.js'
import type { Vector, VectorHandle } from '../../base/vectors.js'
import { thetasKept } from '../../protocol/outer/memory.js'
import type { FetchedFile } from '../../protocol/ports/mesh.js'
import type { VectorFiles } from '../store/vector-files.js'
import { notHeld, type TransferableVector } from './outer-calls.js'
import type { VectorIndex } from './outer-vectors.js'

interface Theta {
  readonly values: Float32Array
  /** Its buffer, as long as nothing else refers to it; it is then reused for a later version. */
  own: TransferableVector | null
}

/** The theta of a large model, read from a file on demand. */
interface ThetaInFile {
  /** Its place in the files of the state, or the file in which it was fetched. */
  readonly place: VectorIndex | FetchedFile
  /** How many users keep it, even after it has become too old to be held. */
  users: number
}

/** Fetched thetas of a large model to keep on a mere worker: the one to train from and the newest. */
const largeFetched = 2

export class HeldThetas {
  readonly #all = new Map<Version, Theta | ThetaInFile>()
  readonly #kept = new Set<ThetaInFile>()
  /** The version of the current outer state, whose theta stays however new a fetched one is. */
  #current: Version | null = null
  #spare: TransferableVector | null = null

  constructor(
    private readonly isOnDisk: boolean,
    /** The files of a large state. */
    private readonly file: () => VectorFiles,
    /** Called when nobody keeps a theta any more. */
    private readonly onReleased: () => void,
  ) {}

  has(version: Version): boolean {
    return this.#all.has(version)
  }

  get newest(): Version {
    return Math.max(...this.#all.keys())
  }

  /** The places that must not be reused. */
  get places(): VectorIndex[] {
    return [...this.#all.values(), ...this.#kept].flatMap((theta) =>
      'place' in theta && typeof theta.place === 'number' ? [theta.place] : [],
    )
  }

  /**
   * Returns the parameters of a version; undefined if it is no longer held. The vector never changes; a handle has to
   * be kept to stay readable.
   */
  get(version: Version): Vector | undefined {
    const theta = this.#all.get(version)
    if (theta === undefined) return undefined
    if ('place' in theta) return this.#handle(version, theta)
    theta.own = null
    return theta.values
  }

  #handle(version: Version, theta: ThetaInFile): VectorHandle {
    const { length, place, read } =
      typeof theta.place === 'number' ? this.file().vector(theta.place) : vectorInFile(theta.place)
    const check = () => {
      if (this.#all.get(version) !== theta && theta.users === 0) throw notHeld(version)
    }
    return {
      length,
      place,
      read: async (from, to, room) => {
        check()
        // The place may have been reused meanwhile.
        return read(from, to, room).finally(check)
      },
      keep: () => {
        check()
        theta.users++
        this.#kept.add(theta)
        return () => {
          if (--theta.users > 0) return
          this.#kept.delete(theta)
          if (this.#all.get(version) === theta) return
          closeFile(theta)
          this.onReleased()
        }
      },
    }
  }

  /** Adds a theta that was fetched from another peer. */
  fetched(version: Version, theta: Float32Array | FetchedFile): void {
    const held = theta instanceof Float32Array ? { values: theta, own: null } : { place: theta, users: 0 }
    this.#keep(version, held)
  }

  /** Adds the theta of a new state: its values, or its place in the files. */
  made(version: Version, theta: TransferableVector | VectorIndex): void {
    this.#current = version
    const held = typeof theta === 'number' ? { place: theta, users: 0 } : { values: theta, own: theta }
    this.#keep(version, held)
  }

  #keep(newest: Version, theta: Theta | ThetaInFile): void {
    this.#drop(newest)
    this.#all.set(newest, theta)
    this.keepOnly((version) => version > newest - thetasKept || version === this.#current)
    if (!this.isOnDisk) return
    const fetched = [...this.#all].filter(([, held]) => !isInState(held))
    for (const [version] of fetched.slice(0, -largeFetched)) this.#drop(version)
  }

  keepOnly(isNeeded: (version: Version) => boolean): void {
    for (const [version, old] of this.#all) {
      if (isNeeded(version)) continue
      this.#drop(version)
      if ('own' in old) this.#spare ??= old.own
    }
  }

  #drop(version: Version): void {
    const theta = this.#all.get(version)
    this.#all.delete(version)
    if (theta !== undefined && 'place' in theta && theta.users === 0) closeFile(theta)
  }

  /** Closes the files of fetched thetas. */
  close(): void {
    for (const [version, theta] of this.#all) if ('place' in theta && !isInState(theta)) this.#drop(version)
  }

  /** A different state replaces the current one: only earlier thetas can belong to its history as well. */
  beginAt(begun: Version): void {
    this.#spare = null
    for (const [version, theta] of this.#all) if (version > begun || isInState(theta)) this.#drop(version)
  }

  /** A buffer that is no longer needed, if there is one. */
  takeSpare(): TransferableVector | null {
    const spare = this.#spare
    this.#spare = null
    return spare
  }
}

const isInState = (theta: Theta | ThetaInFile): boolean => 'place' in theta && typeof theta.place === 'number'

const vectorInFile = ({ descriptor, bytes }: FetchedFile): VectorHandle =>
  vectorIn({ file: descriptor, position: 0, length: bytes / Float32Array.BYTES_PER_ELEMENT })

function closeFile({ place }: ThetaInFile): void {
  if (typeof place !== 'number') place.close()
}
