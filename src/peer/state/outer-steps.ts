// Operations of the outer thread on the state that it holds, above all the outer steps.

import type { Hash, Version } from '../../base/ids.js'
import { contentName } from '../../base/node/content-name.js'
import {
  type Bases,
  baseIn,
  compensated,
  isBaseSlot,
  withBases,
} from '../../protocol/outer/delay-compensation.js'
import { fragmentCount, withPhase } from '../../protocol/outer/fragments.js'
import { statesKept } from '../../protocol/outer/memory.js'
import { type OuterOptimizer, optimizerFor, optimizerIn } from '../../protocol/outer/optimizer.js'
import { checkFinite, type OuterRules, optionsAt, type StateDigests } from '../../protocol/outer/snapshot.js'
import { checkLength } from '../../protocol/vectors/blocks.js'
import { type Codec, type CodecName, codecNamed } from '../../protocol/vectors/codec.js'
import { type Fragment, fragmentAt, lengthOf } from '../../protocol/vectors/fragments.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import type { VectorFiles } from '../store/vector-files.js'
import { FileVectors } from './file-vectors.js'
import {
  digestsIn,
  fixedIndexes,
  HeldStates,
  inboxIndex,
  type Slots,
  type State,
  type Vector,
  vectorsOf,
  zerosIndex,
} from './held-states.js'
import {
  type FileState,
  type InUse,
  type NewVersion,
  notHeld,
  type StepRequest,
  type TransferableState,
  type TransferableVector,
} from './outer-calls.js'
import type { KernelCompiler } from './outer-kernels.js'
import { OuterVectors, type Slices, type VectorIndex, type Vectors } from './outer-vectors.js'

export class OuterSteps {
  readonly #optimizer: OuterOptimizer
  #held: HeldStates | null = null
  /** The vectors of this run, once their length is known. */
  #vectors: Vectors | null = null
  #zeros: Vector = { place: zerosIndex, digest: null }
  /** Buffers for the thetas of later versions, because allocating memory costs more than the step. */
  #spare: TransferableVector[] = []

  /**
   * @param codecs the codecs that the run allows
   * @param partLength the length of a vector's parts; a parameter so that tests can use small ones
   * @param file the file with the vectors of a large state; null if they are in memory
   */
  constructor(
    private readonly rules: OuterRules,
    private readonly codecs: ReadonlyMap<CodecName, Codec>,
    private readonly compile: KernelCompiler,
    private readonly partLength?: number,
    private readonly file: VectorFiles | null = null,
  ) {
    this.#optimizer = optimizerIn(rules.outer)
  }

  /** Where to write the next pseudo-gradient, part by part, as fp32; null if the vectors are in a file. */
  inbox(): readonly Uint8Array[] | null {
    const { vectors } = this.#installed()
    return vectors instanceof OuterVectors ? vectors.views(inboxIndex).map(bytesUnder) : null
  }

  /**
   * Replaces the current state. Missing slots are zeros.
   *
   * @param outer the state, which is copied
   * @param expected the state digest it must have; null accepts any
   * @throws Error if the digest differs or the state comes from a different optimizer; the current state then
   * stays
   */
  install(outer: TransferableState, version: Version, expected: Hash | null): NewVersion {
    const { theta, phases } = outer
    this.#check(phases, Object.keys(outer.slots))
    for (const [name, { length }] of Object.entries(outer.slots))
      if (length !== theta.length)
        throw new Error(`the slot ${name} has ${length} values, but theta has ${theta.length}`)
    const vectors = this.#vectorsOf(theta.length)
    const given = Object.entries(outer.slots)
    const placeOf = (name: string, i: number): VectorIndex =>
      isBaseSlot(name) ? vectors.places + i : fixedIndexes.length + 1 + this.#optimizer.slots.indexOf(name)
    const placed = given.map(([name, values], i): [string, Vector] => [
      name,
      { place: placeOf(name, i), digest: digestOf(values) },
    ])
    const state: State = {
      version,
      theta: { place: fixedIndexes.length, digest: digestOf(theta) },
      slots: { phases, vectors: this.#slotsWith(Object.fromEntries(placed)) },
    }
    const digests = digestsAsExpected(vectors, state, expected)
    vectors.write(state.theta.place, theta)
    for (const [name, values] of given) vectors.write(state.slots.vectors[name].place, values)
    this.#held = new HeldStates(vectors, this.#zeros, state, digests)
    return this.#made(state, digests, () => theta)
  }

  /** Forgets all older states but these, and leaves these places alone until the next call. */
  spare(inUse: InUse): void {
    this.#held?.spare(inUse)
  }

  /** Finds unused places where the vectors of a large state can be written, ready for `adopt`. */
  allocate(count: number): VectorIndex[] {
    const free = this.#held?.free(count).map(({ place }) => place)
    return free ?? Array.from({ length: count }, (_, i) => fixedIndexes.length + i)
  }

  /**
   * Replaces the current state with a large one that has been written to the file. Missing slots are zeros.
   *
   * @throws like `install`
   */
  adopt({ places, phases, version, expected }: FileState): NewVersion {
    if (this.file === null) throw new Error('the state is not in a file')
    this.#check(phases, Object.keys(places.slots))
    const vectors = this.#vectorsOf(this.file.length)
    const placed = Object.entries(places.slots).map(
      ([name, place]) => [name, { place, digest: null }] as const,
    )
    const state: State = {
      version,
      theta: { place: places.theta, digest: null },
      slots: { phases, vectors: this.#slotsWith(Object.fromEntries(placed)) },
    }
    const digests = digestsAsExpected(vectors, state, expected)
    const held = new HeldStates(vectors, this.#zeros, state, digests)
    this.#held = held
    return this.#made(state, digests, () => held.copyAt(places.theta))
  }

  #slotsWith(given: Slots['vectors']): Slots['vectors'] {
    return { ...Object.fromEntries(this.#optimizer.slots.map((name) => [name, this.#zeros])), ...given }
  }

  /** What the main thread gets of a version: a copy of theta, or the places of vectors it can read itself. */
  #made(
    { theta, slots: { phases, vectors } }: State,
    digests: StateDigests,
    copy: () => TransferableVector,
  ): NewVersion {
    const rest = { phases, ...digests }
    if (this.file === null) return { theta: copy(), places: null, ...rest }
    return { theta: null, places: { theta: theta.place, slots: placesOf(vectors) }, ...rest }
  }

  /**
   * Takes the outer step of a pseudo-gradient.
   *
   * @throws Error if the previous version is not the newest, or the payload does not match its hash or codec
   * @throws VersionBroken if the step results in values that are not finite; the current state then stays
   */
  apply({
    version,
    payload,
    coded,
    fragment: index = 0,
    weight,
    learningRate,
    tuned,
    bases,
    isApart = false,
    spare,
  }: StepRequest): NewVersion {
    if (spare !== null) this.#spare.push(spare)
    const held = this.#installed()
    const { vectors, newest } = held
    if (newest.version !== version - 1) throw notHeld(version - 1)
    const digest = coded === null ? vectors.digest(inboxIndex) : contentName(coded.bytes)
    if (digest !== payload) throw new Error(`the payload does not match its hash ${payload}`)
    const { phases } = newest.slots
    const fragment = fragmentAt(vectors.length, phases.length, index)
    const { rule, scalars, phase } = optimizerFor(this.rules.outer, isApart, tuned).step(
      phases[index],
      optionsAt(this.rules.outer, learningRate),
    )
    const before = vectorsOf(newest)
    const at = ({ place }: Pick<Vector, 'place'>) => slicesAt(vectors, place)
    let g = coded === null ? undefined : decoded(codecNamed(this.codecs, coded.codec), coded.bytes, fragment)
    if (bases !== undefined) {
      const base = baseIn(before, newest.version, bases.own)
      g = adjusted(g ?? at({ place: inboxIndex }), at(newest.theta), at(base), this.rules.outer.compensation)
    }
    const changed = held.roomFor(rule, fragment)
    const places = { read: { ...placesOf(before), g: inboxIndex }, written: placesOf(changed), g }
    const finite = vectors.applyRule(rule, { ...scalars, weight }, places, fragment)
    const { theta, ...slots } = { ...before, ...changed }
    const next: State = {
      version,
      theta,
      slots: {
        phases: withPhase(phases, index, phase),
        vectors: bases === undefined ? slots : slotsWithBases(held, slots, bases),
      },
    }
    if (!finite) checkFinite(held.copyOf(next), version)
    const made = this.#made(next, digestsIn(vectors, next), () =>
      vectors.read(theta.place, this.#spare.pop() ?? new Float32Array(vectors.length)),
    )
    held.advance(next, made)
    return made
  }

  /** Copies of a state's slots; null if they are no longer held. */
  slotsOf(stateDigest: Hash): TransferableState['slots'] | null {
    return this.#held?.slotsOf(stateDigest) ?? null
  }

  /** Allocates memory for the next step while there is time. */
  prepare(): void {
    if (this.#held === null || this.file !== null || this.#spare.length > 0) return
    // Filled, because the system only allocates memory once it is written to.
    this.#spare.push(new Float32Array(this.#held.vectors.length).fill(0))
  }

  #installed(): HeldStates {
    if (this.#held === null) throw new Error('no outer state is installed')
    return this.#held
  }

  #vectorsOf(length: number): Vectors {
    if (this.#vectors?.length === length) return this.#vectors
    // In the worst case no slot is shared between the states that are kept and the one being made.
    const places = fixedIndexes.length + 2 + (statesKept + 1) * this.#optimizer.slots.length
    this.#spare = []
    this.#zeros = { place: zerosIndex, digest: null }
    this.#vectors =
      this.file === null
        ? new OuterVectors(length, places, this.compile, this.partLength)
        : new FileVectors(this.file, places, this.compile, this.partLength)
    return this.#vectors
  }

  #check(phases: readonly number[], slots: readonly string[]): void {
    const count = fragmentCount(this.rules)
    if (phases.length !== count)
      throw new Error(`it has phases for ${phases.length} fragments, but the run has ${count}`)
    for (const name of slots) {
      const isBase = isBaseSlot(name) && this.rules.outer.compensation > 0
      if (!isBase && !this.#optimizer.slots.includes(name))
        throw new Error(`${this.#optimizer.name} has no slot ${name}`)
    }
  }
}

/** @throws Error if the state's digest is not the expected one; null accepts any */
function digestsAsExpected(vectors: Vectors, state: State, expected: Hash | null): StateDigests {
  const digests = digestsIn(vectors, state)
  if (expected === null || digests.stateDigest === expected) return digests
  throw new Error(`its digest is ${digests.stateDigest}, not ${expected}`)
}

/** The slots after a step, including the old thetas still needed, perhaps a copy of the previous one. */
function slotsWithBases(held: HeldStates, slots: Slots['vectors'], bases: Bases): Slots['vectors'] {
  const { newest } = held
  const isNeeded = bases.open.includes(newest.version)
  const theta = isNeeded ? held.copyOut(newest.theta) : newest.theta
  return withBases(slots, { ...newest.slots.vectors, theta }, newest.version, bases)
}

const placesOf = (vectors: Readonly<Record<string, Vector>>): Readonly<Record<string, VectorIndex>> =>
  Object.fromEntries(Object.entries(vectors).map(([name, { place }]) => [name, place]))

/** Like digestVector in src/protocol/vectors/digest.ts, but without copying, since fp32 is sent in memory order. */
const digestOf = (values: Float32Array): Hash => contentName(bytesUnder(values))

/**
 * Decodes slice by slice, so that the whole pseudo-gradient is never in memory.
 * Slices have to start a whole number of the codec's blocks into the fragment.
 *
 * @throws Error if the payload has the wrong length
 */
function decoded(codec: Codec, bytes: Uint8Array, fragment: Fragment): Slices {
  const length = lengthOf(fragment)
  checkLength(codec.name, bytes, length, codec.encodedBytes(length))
  const offset = (at: number) => codec.encodedBytes(at - fragment.start)
  return (from, to) => codec.decode(bytes.subarray(offset(from), offset(to)), to - from)
}

/** Copies of a vector's values. */
const slicesAt =
  (vectors: Vectors, place: VectorIndex): Slices =>
  (from, to) =>
    vectors.read(place, new Float32Array(to - from), from)

/** Adjusts a pseudo-gradient from its base to the newest theta, using the plain implementation. */
const adjusted =
  (g: Slices, theta: Slices, base: Slices, lambda: number): Slices =>
  (from, to) =>
    compensated(g(from, to), theta(from, to), base(from, to), lambda)
