// The versions of which the main thread knows the complete state, and which of their vectors are still in use.
import type { Version } from '../../base/ids.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import type { NeededVersions } from '../../protocol/core/needed-versions.js'
import { statesKept } from '../../protocol/outer/memory.js'
import type { StateDigests } from '../../protocol/outer/snapshot.js'
import type { Content } from '../store/safetensors.js'
import type { StorableSnapshot } from '../store/snapshot.js'
import type { VectorFiles } from '../store/vector-files.js'
import { HeldThetas } from './held-thetas.js'
import { type InUse, type NewVersion, notHeld, type StateIndexes } from './outer-calls.js'
import type { VectorIndex } from './outer-vectors.js'

/** What belongs to a version besides its vectors. */
export interface Held extends StateDigests {
  readonly ledger: LedgerState
  readonly phases: readonly number[]
  /** The places of a large state's vectors. */
  readonly places: StateIndexes | null
}

export class HeldVersions {
  readonly thetas: HeldThetas
  readonly #states = new Map<Version, Held>()
  /** States that stay even after they have become too old to be held; one entry for each user. */
  #kept: Held[] = []
  #newest: Version | null = null

  /** @param onFreed called when vectors may have gone out of use */
  constructor(
    isOnDisk: boolean,
    private readonly files: () => VectorFiles,
    private readonly onFreed: () => void,
  ) {
    this.thetas = new HeldThetas(isOnDisk, files, onFreed)
  }

  /** The latest version that is held; null before the first state. */
  get newest(): Version | null {
    return this.#newest
  }

  get inUse(): InUse {
    const all = [...this.#states.values(), ...this.#kept]
    const places = all.flatMap(({ places }) => (places ? [places.theta, ...Object.values(places.slots)] : []))
    return { states: all.map(({ stateDigest }) => stateDigest), places: [...places, ...this.thetas.places] }
  }

  /** Returns a version; undefined if it is no longer held. */
  get(version: Version): Held | undefined {
    return this.#states.get(version) ?? this.#kept.find(({ ledger }) => ledger.version === version)
  }

  /** Forgets all states, because the one of this version belongs to another history. */
  beginAt(version: Version): void {
    this.#states.clear()
    this.#kept = []
    this.thetas.beginAt(version)
  }

  add({ theta, places, phases, digest, stateDigest }: NewVersion, ledger: LedgerState): void {
    const { version } = ledger
    this.#newest = version
    this.#states.set(version, { ledger, phases, digest, stateDigest, places })
    this.#states.delete(version - statesKept)
    this.thetas.made(version, theta === null ? places.theta : theta)
    this.onFreed()
  }

  /** The newest version stays in any case. */
  keepOnly(needed: NeededVersions): void {
    const newest = this.#newest
    if (newest === null) return
    const before = this.inUse.places.length
    for (const version of this.#states.keys())
      if (version < newest && !needed.state(version)) this.#states.delete(version)
    this.thetas.keepOnly((version) => version >= newest || this.#states.has(version) || needed.theta(version))
    if (this.inUse.places.length < before) this.onFreed()
  }

  /** Keeps the state of a version, if it is held, until the returned function is called or another history begins. */
  keep(version: Version): () => void {
    const held = this.get(version)
    if (held === undefined) return () => {}
    const kept = this.#kept
    kept.push(held)
    return () => {
      kept.splice(kept.indexOf(held), 1)
      this.onFreed()
    }
  }

  /** A large state, which can be read while it is held. */
  inFiles(held: Held, places: StateIndexes): StorableSnapshot {
    const { phases, ledger, digest, stateDigest } = held
    const slots = Object.entries(places.slots).map(([name, place]) => [name, this.#contentAt(held, place)])
    const theta = this.#contentAt(held, places.theta)
    return { outer: { theta, slots: Object.fromEntries(slots), phases }, ledger, digest, stateDigest }
  }

  #contentAt(held: Held, place: VectorIndex): Content {
    const files = this.files()
    const { version } = held.ledger
    const check = () => {
      if (this.get(version) !== held) throw notHeld(version)
    }
    return {
      bytes: files.length * Float32Array.BYTES_PER_ELEMENT,
      // The place may have been reused meanwhile.
      read: (start, end) => files.bytes(place, start, end).finally(check),
    }
  }
}
