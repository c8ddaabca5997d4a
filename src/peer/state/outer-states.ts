// The versions that a replica holds. A separate thread takes the outer step of each applied contribution and
// returns the resulting theta.

import pLimit from 'p-limit'
import type { Hash, Version } from '../../base/ids.js'
import { copiedBytes, joined, vectorOf } from '../../base/node/copying.js'
import { isHandle, keep, type Vector, wholeOf } from '../../base/vectors.js'
import type { ApplyEntry } from '../../protocol/core/ledger/entries.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import type { NeededVersions } from '../../protocol/core/needed-versions.js'
import { basesOf } from '../../protocol/outer/delay-compensation.js'
import { fragmentCount } from '../../protocol/outer/fragments.js'
import type { Snapshot, StateDigests } from '../../protocol/outer/snapshot.js'
import type { BulkContent, Fetched, FetchedFile } from '../../protocol/ports/mesh.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import type { ServedThetas } from '../runtime/executor.js'
import type { FetchedThetas } from '../runtime/model-fetches.js'
import type { LatestStates } from '../runtime/replica-duties.js'
import { contentOf } from '../store/safetensors.js'
import { fetchedSnapshot, type SnapshotOf, type StorableSnapshot, snapshotPieces } from '../store/snapshot.js'
import { VectorFiles } from '../store/vector-files.js'
import { zerosIndex } from './held-states.js'
import type { HeldThetas } from './held-thetas.js'
import { type Held, HeldVersions } from './held-versions.js'
import { type LargeState, transferable, writeState } from './installing.js'
import { type NewVersion, notHeld, type OuterSetup } from './outer-calls.js'
import { type OuterThread, outerWorker, startOuterThread } from './outer-thread.js'

/** Versions are discarded in bursts, so this many of their files are kept for later ones. */
export const spareFiles = 8

/**
 * Called with each version of the model once it is held.
 *
 * @param theta undefined once it is no longer held
 * @param isExact false for a broadcast
 */
export type OnHeld = (version: Version, theta: () => Promise<Vector | undefined>, isExact?: boolean) => void

/**
 * Calls that change the state are carried out in the order in which they are made. Once the thread has died,
 * all calls reject with OuterThreadDied, but thetas remain available.
 */
export class OuterStates implements LatestStates<StorableSnapshot>, FetchedThetas, ServedThetas {
  readonly #thetas: HeldThetas
  readonly #held: HeldVersions
  #thread: OuterThread | null = null
  #files: VectorFiles | null = null
  /** The versions that are still needed, until that request has taken effect. */
  #needed: NeededVersions | null = null
  #closed = false
  readonly #turns = pLimit(1)

  /**
   * @param entry the thread's program; a parameter so that tests can run one that dies
   * @param large null if the state is held in memory
   */
  constructor(
    private readonly setup: OuterSetup,
    private readonly entry: URL = outerWorker,
    private readonly onHeld: OnHeld = () => {},
    private readonly large: LargeState | null = null,
  ) {
    const discard = () => void this.#turns(() => this.#discardUnused())
    this.#held = new HeldVersions(large !== null, () => this.#opened(), discard)
    this.#thetas = this.#held.thetas
  }

  /** Creates the state of a new run. */
  found(theta: Float32Array, ledger: LedgerState): Promise<StateDigests> {
    const phases = new Array<number>(fragmentCount(this.setup)).fill(0)
    return this.#turns(() => this.#install({ theta, slots: {}, phases }, ledger, null))
  }

  /**
   * Replaces the current state with a snapshot, which is copied and must not change until this resolves.
   *
   * @param expected its state digest; null accepts any
   * @throws Error if the snapshot does not match that digest or comes from a different optimizer;
   * the current state then stays
   */
  install(
    { outer, ledger, stateDigest }: SnapshotOf<Vector>,
    expected: Hash | null = stateDigest,
  ): Promise<StateDigests> {
    return this.#turns(() => this.#install(outer, ledger, expected))
  }

  async ledgerIn(bytes: Fetched): Promise<LedgerState> {
    return (await fetchedSnapshot(bytes)).ledger
  }

  /**
   * Like `install`, for a snapshot in the form that `encoded` returns.
   *
   * @throws Error if the bytes are not a snapshot or do not match the digest; the current state then stays
   */
  receive(bytes: Fetched, stateDigest: Hash): Promise<{ readonly ledger: LedgerState } & StateDigests> {
    return this.#turns(async () => {
      const { outer, ledger } = await fetchedSnapshot(bytes)
      return { ledger, ...(await this.#install(outer, ledger, stateDigest)) }
    })
  }

  /**
   * Takes the outer step of a committed entry.
   *
   * @param ledger the state after the entry
   * @param payload the entry's encoded pseudo-gradient, which must not change until the promise resolves
   * @throws Error if the previous version is not the newest, or the payload does not match its codec
   * @throws VersionBroken if the step results in values that are not finite
   */
  apply(entry: ApplyEntry, ledger: LedgerState, payload: Uint8Array): Promise<StateDigests> {
    return this.#turns(async () => {
      const { codec, fragment = 0, weight, learningRate, tuned, apart, staleness, steps } = entry
      const { version } = ledger
      if (this.#held.newest !== version - 1) throw notHeld(version - 1)
      const coded = { codec, bytes: await copiedBytes(payload) }
      const spare = this.#thetas.takeSpare()
      const bases = this.setup.outer.compensation > 0 ? { bases: basesOf(entry, ledger) } : {}
      const isApart = apart !== undefined
      const params = {
        ...{ version, coded, fragment, weight, learningRate, tuned, isApart, spare },
        contribution: { staleness, steps },
        ...bases,
      }
      const transfer = [spare, coded.bytes].flatMap((array) => (array ? [array.buffer as ArrayBuffer] : []))
      await this.#spareKept()
      return this.#hold(await this.#running().call('apply', [params], transfer), ledger)
    })
  }

  /** Adds a fetched theta without the rest of the outer state, as on a peer that is only a worker. */
  holdTheta(version: Version, theta: Float32Array | FetchedFile, isExact = true): void {
    if (!this.#hasComputed(version)) {
      this.#thetas.fetched(version, theta)
      this.#announce(version, isExact)
    } else if ('close' in theta) theta.close()
  }

  async takeTheta(version: Version, fetched: Fetched, isExact = true): Promise<void> {
    this.holdTheta(version, fetched instanceof Uint8Array ? await vectorOf(fetched) : fetched, isExact)
  }

  /** A worker's download may arrive after it has become a replica, and must not replace a part of its state. */
  #hasComputed(version: Version): boolean {
    return this.#held.get(version) !== undefined && this.#thetas.has(version)
  }

  /** Whether the vectors are read from a file on demand. */
  get isOnDisk(): boolean {
    return this.large !== null
  }

  holdsTheta(version: Version): boolean {
    return this.#thetas.has(version)
  }

  /**
   * Returns the parameters of a version; undefined if it is no longer held. The vector never changes; a handle has to
   * be kept to stay readable.
   */
  async theta(version: Version): Promise<Vector | undefined> {
    return this.#thetas.get(version)
  }

  async newestTheta(): Promise<Uint8Array | undefined> {
    const theta = this.#thetas.get(this.#thetas.newest)
    return theta && bytesUnder(await wholeOf(theta))
  }

  async thetaBytes(version: Version): Promise<Uint8Array | BulkContent | undefined> {
    const theta = this.#thetas.get(version)
    return theta && (isHandle(theta) ? { ...contentOf(theta), close: keep(theta) } : bytesUnder(theta))
  }

  /**
   * The complete state of a version: a copy, or for a large state a way to read it while it is held.
   * Undefined if it is no longer held.
   */
  async snapshot(version: Version): Promise<StorableSnapshot | undefined> {
    const held = this.#held.get(version)
    if (held === undefined) return undefined
    return held.places === null ? this.#copyOf(held) : this.#held.inFiles(held, held.places)
  }

  keepState(version: Version): () => void {
    return this.#held.keep(version)
  }

  /** Waits for a turn of the event loop, so that whoever has just been given a theta can still keep it. */
  keepOnly(needed: NeededVersions): void {
    if (this.#needed === null)
      setImmediate(() => {
        if (this.#needed !== null) this.#held.keepOnly(this.#needed)
        this.#needed = null
      })
    this.#needed = needed
  }

  async #copyOf({ phases, ledger, digest, stateDigest }: Held): Promise<Snapshot | undefined> {
    const held = this.#thetas.get(ledger.version)
    if (held === undefined) return undefined
    const [theta, slots] = await Promise.all([wholeOf(held), this.#running().call('slotsOf', [stateDigest])])
    return slots === null ? undefined : { outer: { theta, slots, phases }, ledger, digest, stateDigest }
  }

  /** Encodes a state in memory as the bytes that are sent to other peers. */
  async encoded(version: Version): Promise<Uint8Array | undefined> {
    const held = this.#held.get(version)
    const snapshot = held && (await this.#copyOf(held))
    return snapshot && joined(snapshotPieces(snapshot))
  }

  /** Ends the thread, abandoning whatever it is doing. */
  async close(): Promise<void> {
    this.#closed = true
    await this.#thread?.close(new Error('the outer states were closed'))
    this.#thetas.close()
    this.#files?.close()
    this.#files = null
  }

  /** Called before the thread writes. What is kept from then on is among what is held now. */
  async #spareKept(reused?: number): Promise<void> {
    await this.#discardUnused(reused)
    await this.#running().call('spare', [this.#held.inUse])
  }

  /**
   * Frees the places that no state uses. It has to wait for its turn, because the places that a step writes are not in
   * use yet.
   *
   * @param reused how many of the first free places keep their files, as rewriting one is faster than filling a new one
   */
  async #discardUnused(reused = spareFiles): Promise<void> {
    const files = this.#files
    if (files === null) return
    const used = new Set([zerosIndex, ...this.#held.inUse.places])
    for (let [place, size] = [0, used.size + reused]; used.size < size; place++) used.add(place)
    await Promise.all(files.places.filter((place) => !used.has(place)).map((place) => files.discard(place)))
  }

  #opened(): VectorFiles {
    if (this.#files === null) throw new Error('the outer states were closed')
    return this.#files
  }

  /** Started on first use, because workers that only train don't need the thread. */
  #running(): OuterThread {
    if (this.#closed) throw new Error('the outer states were closed')
    this.#thread ??= startOuterThread({ setup: this.setup, file: this.#files?.opened ?? null }, this.entry)
    return this.#thread
  }

  async #install(
    outer: SnapshotOf<Vector>['outer'],
    ledger: LedgerState,
    expected: Hash | null,
  ): Promise<StateDigests> {
    if (this.large !== null) return this.#write(this.large, outer, ledger, expected)
    const state = await transferable(outer)
    const transfer = [state.theta, ...Object.values(state.slots)].map(({ buffer }) => buffer)
    const made = await this.#running().call('install', [state, ledger.version, expected], transfer)
    return this.#begin(made, ledger)
  }

  /** Writes a large state to files, where the thread finds it. */
  async #write(
    { path, parameters }: LargeState,
    outer: SnapshotOf<Vector>['outer'],
    ledger: LedgerState,
    expected: Hash | null,
  ): Promise<StateDigests> {
    this.#files ??= await VectorFiles.create(path, parameters)
    await this.#spareKept(0)
    const thread = this.#running()
    const free = await thread.call('allocate', [1 + Object.keys(outer.slots).length])
    const state = { places: await writeState(this.#opened(), outer, free), phases: outer.phases }
    return this.#begin(await thread.call('adopt', [{ ...state, version: ledger.version, expected }]), ledger)
  }

  /** Replaces everything held, which belongs to another history. */
  #begin(made: NewVersion, ledger: LedgerState): StateDigests {
    this.#held.beginAt(ledger.version)
    return this.#hold(made, ledger)
  }

  #hold(made: NewVersion, ledger: LedgerState): StateDigests {
    this.#held.add(made, ledger)
    this.#announce(ledger.version)
    return { digest: made.digest, stateDigest: made.stateDigest }
  }

  #announce(version: Version, isExact = true): void {
    this.onHeld(version, () => this.theta(version), isExact)
  }
}
