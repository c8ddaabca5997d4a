// The outer states that a thread holds, and their vectors' places: the newest, and the slots of a few others.
import type { Hash, Version } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { mapValues } from '../../base/records.js'
import { statesKept } from '../../protocol/outer/memory.js'
import type { Rule } from '../../protocol/outer/rule.js'
import { digestsOf, type StateDigests } from '../../protocol/outer/snapshot.js'
import { type Fragment, lengthOf } from '../../protocol/vectors/fragments.js'
import type { InUse, TransferableState, TransferableVector } from './outer-calls.js'
import { copyOutside, digestAt, type VectorIndex, type VectorStore } from './outer-vectors.js'

/** The place that always contains zeros. */
export const zerosIndex: VectorIndex = 0

/** A vector that does not change, with its digest once that has been computed. */
export interface Vector {
  readonly place: VectorIndex
  digest: Hash | null
}

export interface Slots {
  readonly phases: readonly number[]
  readonly vectors: Readonly<Record<string, Vector>>
}

export interface State {
  readonly version: Version
  readonly theta: Vector
  readonly slots: Slots
}

/** All vectors of a state, by the names that outer steps use. */
export const vectorsOf = ({ theta, slots }: State): Readonly<Record<string, Vector>> => ({
  ...slots.vectors,
  theta,
})

export class HeldStates {
  /** Places that others still read. */
  #spared: readonly VectorIndex[] = []
  #newest: State
  /** Slots of recent versions, oldest first, by state digest: other histories reuse version numbers. */
  readonly #slots = new Map<Hash, Slots>()

  constructor(
    readonly vectors: VectorStore,
    readonly zeros: Vector,
    first: State,
    digests: StateDigests,
  ) {
    this.#newest = first
    this.advance(first, digests)
  }

  get newest(): State {
    return this.#newest
  }

  /** Advances to the next state. */
  advance(next: State, { stateDigest }: StateDigests): void {
    this.#newest = next
    this.#slots.set(stateDigest, next.slots)
    for (const old of [...this.#slots.keys()].slice(0, -statesKept)) this.#slots.delete(old)
  }

  /** Forgets all older states but these, and leaves these places alone until the next call. */
  spare({ states, places }: InUse): void {
    this.#spared = places
    for (const [digest, slots] of this.#slots)
      if (slots !== this.#newest.slots && !states.includes(digest)) this.#slots.delete(digest)
  }

  /** Finds places for `count` vectors that a step will write: the first unused ones. */
  free(count: number): Vector[] {
    const used = new Set([zerosIndex, ...this.#spared, this.#newest.theta.place])
    for (const { vectors } of this.#slots.values())
      for (const { place } of Object.values(vectors)) used.add(place)
    const free: Vector[] = []
    for (let place = 0; free.length < count; place++) if (!used.has(place)) free.push({ place, digest: null })
    return free
  }

  /**
   * Finds places for the vectors that a step on a fragment changes. Values outside the fragment are copied
   * there first, and cleared slots are set to zero.
   */
  roomFor({ writes, clears }: Rule, fragment: Fragment): Readonly<Record<string, Vector>> {
    const isWhole = lengthOf(fragment) === this.vectors.length
    const changed = isWhole ? writes : [...writes, ...clears]
    const free = this.free(changed.length)
    const room = Object.fromEntries(changed.map((name, i) => [name, free[i]]))
    if (isWhole) return { ...room, ...Object.fromEntries(clears.map((name) => [name, this.zeros])) }
    const before = vectorsOf(this.#newest)
    for (const name of changed) copyOutside(this.vectors, before[name].place, room[name].place, fragment)
    return room
  }

  copyOf({ theta, slots }: State): TransferableState {
    return { theta: this.copyAt(theta.place), slots: this.#slotCopies(slots), phases: slots.phases }
  }

  copyAt(
    place: VectorIndex,
    values: TransferableVector = new Float32Array(this.vectors.length),
  ): TransferableVector {
    this.vectors.read(place, values)
    return values
  }

  /** Copies of a state's slots; null if they are no longer held. */
  slotsOf(stateDigest: Hash): TransferableState['slots'] | null {
    const slots = this.#slots.get(stateDigest)
    return slots === undefined ? null : this.#slotCopies(slots)
  }

  #slotCopies({ vectors }: Slots): TransferableState['slots'] {
    return mapValues(vectors, ({ place }) => this.copyAt(place))
  }
}

/** Computes the digests of a state, reusing those of vectors that have not changed. */
export function digestsIn(vectors: VectorStore, { version, theta, slots }: State): StateDigests {
  const digest = (name: string, vector: Vector): Hash => {
    vector.digest ??= digestAt(vectors, vector.place, name)
    return vector.digest
  }
  const ofSlots = Object.entries(slots.vectors).map(([name, vector]) => [name, digest(name, vector)] as const)
  return digestsOf(version, slots.phases, digest('theta', theta), Object.fromEntries(ofSlots), sha256)
}
