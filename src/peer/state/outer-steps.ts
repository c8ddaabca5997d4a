// Operations of the outer thread on the state that it holds, above all the outer steps.

import type { Hash, Version } from '../../base/ids.js'
import { baseIn, compensated, isBaseSlot, withBases } from '../../protocol/outer/delay-compensation.js'
import { fragmentCount, withPhase } from '../../protocol/outer/fragments.js'
import { type OuterOptimizer, optimizerFor, optimizerIn } from '../../protocol/outer/optimizer.js'
import { checkFinite, type OuterRules, optionsAt, type StateDigests } from '../../protocol/outer/snapshot.js'
import { bytesFor, checkLength } from '../../protocol/vectors/blocks.js'
import { type Codec, type CodecName, codecNamed } from '../../protocol/vectors/codec.js'
import { fragmentAt, lengthOf } from '../../protocol/vectors/fragments.js'
import { tile } from '../../protocol/vectors/workspace.js'
import type { VectorFiles } from '../store/vector-files.js'
import { digestsIn, HeldStates, type State, type Vector, vectorsOf, zerosIndex } from './held-states.js'
import {
  type FileState,
  type InUse,
  type NewVersion,
  notHeld,
  type StepRequest,
  type TransferableState,
  type TransferableVector,
} from './outer-calls.js'
import { applyRule, load, type VectorIndex, type VectorStore, VectorsInMemory } from './outer-vectors.js'

export class OuterSteps {
  readonly #optimizer: OuterOptimizer
  #held: HeldStates | null = null
  /** Buffers for the thetas of later versions, because allocating memory costs more than the step. */
  #spare: TransferableVector[] = []

  /**
   * @param codecs the codecs that the run allows
   * @param file the file with the vectors of a large state; null if they are in memory
   */
  constructor(
    private readonly rules: OuterRules,
    private readonly codecs: ReadonlyMap<CodecName, Codec>,
    private readonly file: VectorFiles | null = null,
  ) {
    this.#optimizer = optimizerIn(rules.outer)
  }

  /**
   * Replaces the current state. Missing slots are zeros.
   *
   * @param outer the state, which is copied
   * @param expected the state digest it must have; null accepts any
   * @throws Error if the digest differs or the state comes from a different optimizer; the current state then
   * stays
   */
  install({ theta, slots, phases }: TransferableState, version: Version, expected: Hash | null): NewVersion {
    for (const [name, { length }] of Object.entries(slots))
      if (length !== theta.length)
        throw new Error(`the slot ${name} has ${length} values, but theta has ${theta.length}`)
    const vectors = new VectorsInMemory(theta.length)
    const first = zerosIndex + 1
    for (const [i, values] of [theta, ...Object.values(slots)].entries()) vectors.write(first + i, values)
    const places = {
      theta: first,
      slots: Object.fromEntries(Object.keys(slots).map((name, i) => [name, first + 1 + i])),
    }
    return this.#begin(vectors, { places, phases, version, expected }, () => theta)
  }

  /** Forgets all older states but these, and leaves these places alone until the next call. */
  spare(inUse: InUse): void {
    this.#held?.spare(inUse)
  }

  /** Finds unused places where the vectors of a large state can be written, ready for `adopt`. */
  allocate(count: number): VectorIndex[] {
    const free = this.#held?.free(count).map(({ place }) => place)
    return free ?? Array.from({ length: count }, (_, i) => zerosIndex + 1 + i)
  }

  /**
   * Replaces the current state with a large one that has been written to the file. Missing slots are zeros.
   *
   * @throws like `install`
   */
  adopt(state: FileState): NewVersion {
    if (this.file === null) throw new Error('the state is not in a file')
    return this.#begin(this.file, state, () => this.#installed().copyAt(state.places.theta))
  }

  #begin(
    vectors: VectorStore,
    { places, phases, version, expected }: FileState,
    copy: () => TransferableVector,
  ): NewVersion {
    this.#check(phases, Object.keys(places.slots))
    const zeros: Vector = { place: zerosIndex, digest: null }
    const slots = Object.fromEntries([
      ...this.#optimizer.slots.map((name) => [name, zeros]),
      ...Object.entries(places.slots).map(([name, place]) => [name, { place, digest: null }]),
    ])
    const state: State = {
      version,
      theta: { place: places.theta, digest: null },
      slots: { phases, vectors: slots },
    }
    const digests = digestsIn(vectors, state)
    if (expected !== null && digests.stateDigest !== expected)
      throw new Error(`its digest is ${digests.stateDigest}, not ${expected}`)
    this.#held = new HeldStates(vectors, zeros, state, digests)
    this.#spare = []
    return this.#made(state, digests, copy)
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
   * @throws Error if the previous version is not the newest, or the payload does not match its codec
   * @throws VersionBroken if the step results in values that are not finite; the current state then stays
   */
  apply({
    version,
    coded,
    fragment: index = 0,
    weight,
    learningRate,
    contribution,
    tuned,
    bases,
    isApart = false,
    spare,
  }: StepRequest): NewVersion {
    if (spare !== null) this.#spare.push(spare)
    const held = this.#installed()
    const { vectors, newest } = held
    if (newest.version !== version - 1) throw notHeld(version - 1)
    const { phases } = newest.slots
    const fragment = fragmentAt(vectors.length, phases.length, index)
    const { rule, scalars, phase } = optimizerFor(this.rules.outer, isApart, tuned).step(
      phases[index],
      optionsAt(this.rules.outer, learningRate, contribution),
    )
    const before = vectorsOf(newest)
    const codec = codecNamed(this.codecs, coded.codec)
    checkLength(codec.name, coded.bytes, lengthOf(fragment), codec.encodedBytes(lengthOf(fragment)))
    const base = bases && baseIn(before, newest.version, bases.own)
    const g = (at: number, length: number) => {
      const from = at - fragment.start
      const values = codec.decode(bytesFor(codec, coded.bytes, from, from + length), length, tile(0, length))
      if (base === undefined) return values
      const [now, then] = [newest.theta, base].map(({ place }, i) => load(vectors, place, 1 + i, at, length))
      return compensated(values, now, then, this.rules.outer.compensation, values)
    }
    const changed = held.roomFor(rule, fragment)
    const places = { read: placesOf(before), written: placesOf(changed), g }
    const { areFinite, digests } = applyRule(vectors, rule, { ...scalars, weight }, places, fragment)
    for (const [name, digest] of Object.entries(digests)) changed[name].digest = digest
    const { theta, ...slots } = { ...before, ...changed }
    // A theta that open rounds started from stays in its place, and becomes a slot.
    const old = { ...newest.slots.vectors, theta: { place: newest.theta.place, digest: null } }
    const next: State = {
      version,
      theta,
      slots: {
        phases: withPhase(phases, index, phase),
        vectors: bases === undefined ? slots : withBases<Vector>(slots, old, newest.version, bases),
      },
    }
    if (!areFinite) checkFinite(held.copyOf(next), version)
    const made = this.#made(next, digestsIn(vectors, next), () => held.copyAt(theta.place, this.#spare.pop()))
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

const placesOf = (vectors: Readonly<Record<string, Vector>>): Readonly<Record<string, VectorIndex>> =>
  Object.fromEntries(Object.entries(vectors).map(([name, { place }]) => [name, place]))
