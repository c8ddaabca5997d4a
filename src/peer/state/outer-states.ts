// The versions that a replica holds. A separate thread takes the outer step of each applied contribution and
// returns the resulting theta.

import type { CodecName } from '../../base/codec-names.js'
import type { Hash, Version } from '../../base/ids.js'
import { copiedBytes, copiedVector, copyToParts, joined, vectorOf } from '../../base/node/copying.js'
import { inSlices } from '../../base/slices.js'
import { copyOf, isHandle, keep, sliceOf, type Vector, wholeOf } from '../../base/vectors.js'
import type { ApplyEntry, OuterBody } from '../../protocol/core/ledger/entries.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { basesOf } from '../../protocol/outer/delay-compensation.js'
import { fragmentCount } from '../../protocol/outer/fragments.js'
import { isLarge, statesKept } from '../../protocol/outer/memory.js'
import { mergedSlot } from '../../protocol/outer/merge.js'
import type { Snapshot, StateDigests } from '../../protocol/outer/snapshot.js'
import type { BulkContent, Fetched } from '../../protocol/ports/mesh.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import { realWorld } from '../real-world.js'
import type { ServedThetas } from '../runtime/executor.js'
import type { FetchedThetas } from '../runtime/model-fetches.js'
import type { CodedReport, LatestStates } from '../runtime/replica-duties.js'
import { SerialQueue } from '../runtime/serial-queue.js'
import type { ReplicaPaths } from '../store/run-paths.js'
import { type Content, contentOf } from '../store/safetensors.js'
import { fetchedSnapshot, type SnapshotOf, type StorableSnapshot, snapshotPieces } from '../store/snapshot.js'
import { VectorFile } from '../store/vector-file.js'
import { HeldThetas } from './held-thetas.js'
import {
  type CodedPayload,
  type MergeRequest,
  type NewVersion,
  notHeld,
  type OuterSetup,
  type StateIndexes,
  type TransferableVector,
} from './outer-calls.js'
import { type OuterThread, outerWorker, startOuterThread } from './outer-thread.js'
import type { VectorIndex } from './outer-vectors.js'

/**
 * Called with each version of the model once it is held. In a cluster's swarm these are the versions merged
 * from the upper swarm.
 *
 * @param theta undefined once it is no longer held
 */
export type OnHeld = (version: Version, theta: () => Promise<Vector | undefined>) => void

/** What belongs to a version besides its vectors. */
interface Held extends StateDigests {
  readonly ledger: LedgerState
  readonly phases: readonly number[]
  /** The places of a large state's vectors. */
  readonly places: StateIndexes | null
}

/** The file for a large state, which takes up a multiple of the parameters but is rarely needed. */
export interface LargeState {
  readonly path: string
  readonly parameters: number
}

const copied = (values: Vector): Promise<TransferableVector> =>
  isHandle(values) ? copyOf(values) : copiedVector(values)

/** Null if the state is held in memory. */
export const largeState = ({ vectors }: ReplicaPaths, parameters: number): LargeState | null =>
  isLarge(parameters) ? { path: vectors, parameters } : null

/**
 * Calls that change the state are carried out in the order in which they are made. Once the thread has died,
 * all calls reject with OuterThreadDied, but thetas remain available.
 */
export class OuterStates implements LatestStates<StorableSnapshot>, FetchedThetas, ServedThetas {
  readonly #thetas: HeldThetas
  readonly #held = new Map<Version, Held>()
  #thread: OuterThread | null = null
  #file: VectorFile | null = null
  #inbox: readonly Uint8Array[] | null = null
  #newest: Version | null = null
  #closed = false
  readonly #turns = new SerialQueue()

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
    this.#thetas = new HeldThetas(large !== null, () => this.#opened())
  }

  /** Creates the state of a new run. */
  found(theta: Float32Array, ledger: LedgerState): Promise<StateDigests> {
    const slots: Snapshot['outer']['slots'] =
      this.setup.hierarchy === undefined ? {} : { [mergedSlot]: theta }
    return this.#turns.take(() =>
      this.#install(
        { theta, slots, phases: new Array<number>(fragmentCount(this.setup)).fill(0) },
        ledger,
        null,
      ),
    )
  }

  /**
   * Replaces the current state with a snapshot, which is copied and must not change until this resolves.
   *
   * @throws Error if the snapshot does not match its own state digest or comes from a different optimizer;
   * the current state then stays
   */
  install({ outer, ledger, stateDigest }: SnapshotOf<Vector>): Promise<StateDigests> {
    return this.#turns.take(() => this.#install(outer, ledger, stateDigest))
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
    return this.#turns.take(async () => {
      const { outer, ledger } = await fetchedSnapshot(bytes)
      return { ledger, ...(await this.#install(outer, ledger, stateDigest)) }
    })
  }

  next(entry: OuterBody, ledger: LedgerState, [payload, sent]: readonly Uint8Array[]): Promise<StateDigests> {
    if (entry.kind === 'apply') return this.apply(entry, ledger, payload)
    const coded = entry.sent === null ? null : { codec: entry.sent.codec, bytes: sent }
    return this.merge(ledger, payload, { sent: coded, afresh: entry.afresh })
  }

  /**
   * Takes the outer step of a committed entry.
   *
   * @param ledger the state after the entry
   * @param payload the entry's encoded pseudo-gradient, which must not change until the promise resolves
   * @throws Error if the previous version is not the newest, or the payload is not the entry's
   * @throws VersionBroken if the step results in values that are not finite
   */
  apply(entry: ApplyEntry, ledger: LedgerState, payload: Uint8Array): Promise<StateDigests> {
    return this.#turns.take(async () => {
      const { payload: hash, codec, fragment = 0, weight, learningRate, tuned, apart } = entry
      const { version } = ledger
      const inbox = this.#inbox
      if (this.#newest !== version - 1) throw notHeld(version - 1)
      let coded: CodedPayload | null = null
      // Uncompressed payloads are copied straight to where they are needed; the thread decodes all others.
      if (inbox !== null && codec === 'fp32' && fragmentCount(this.setup) === 1)
        await copyToParts(payload, inbox)
      else coded = { codec, bytes: await copiedBytes(payload) }
      const spare = this.#thetas.takeSpare()
      const bases = this.setup.outer.compensation > 0 ? { bases: basesOf(entry, ledger) } : {}
      const isApart = apart !== undefined
      const params = {
        ...{ version, payload: hash, coded, fragment, weight, learningRate, tuned, isApart, spare },
        ...bases,
      }
      const transfer = [spare, coded?.bytes].flatMap((array) => (array ? [array.buffer as ArrayBuffer] : []))
      await this.#spareKept()
      return this.#hold(await this.#running().call('apply', [params], transfer), ledger)
    })
  }

  /**
   * Merges the theta of an upper swarm.
   *
   * @param ledger the state after the entry
   * @param upper the bytes of that theta, in fp32
   * @throws like `apply`
   */
  merge(
    ledger: LedgerState,
    upper: Uint8Array,
    rest: Pick<MergeRequest, 'sent' | 'afresh'>,
  ): Promise<StateDigests> {
    return this.#turns.take(async () => {
      const { version } = ledger
      if (this.#newest !== version - 1) throw notHeld(version - 1)
      const params = { version, upper: await vectorOf(upper), ...rest }
      const transfer = [params.upper.buffer]
      await this.#spareKept()
      const made = await this.#running().call('merge', [params], transfer)
      if (ledger.parent !== null)
        this.onHeld(ledger.parent.version, async () => new Float32Array(upper.slice().buffer))
      return this.#hold(made, ledger)
    })
  }

  /** Encodes what a cluster has moved up to the newest version and not reported yet. */
  report(codec: CodecName): Promise<CodedReport> {
    return this.#turns.take(() => this.#running().call('report', [codec]))
  }

  /** Adds a fetched theta without the rest of the outer state, as on a peer that is only a worker. */
  holdTheta(version: Version, values: Float32Array): void {
    this.#thetas.fetched(version, values)
    this.#announce(version)
  }

  async takeTheta(version: Version, fetched: Fetched): Promise<void> {
    if (fetched instanceof Uint8Array) return this.holdTheta(version, await vectorOf(fetched))
    this.#thetas.fetchedFile(version, fetched)
    this.#announce(version)
  }

  /** Whether the vectors are read from a file on demand. */
  get isOnDisk(): boolean {
    return this.large !== null
  }

  holdsTheta(version: Version): boolean {
    return this.#thetas.has(version)
  }

  /** Undefined if it is no longer held. The vector never changes; a handle has to be kept to stay readable. */
  async theta(version: Version): Promise<Vector | undefined> {
    return this.#thetas.get(version)
  }

  async newestTheta(): Promise<Uint8Array | undefined> {
    const theta = this.#thetas.get(this.#thetas.newest)
    return theta && bytesUnder(await wholeOf(theta))
  }

  async givenTheta(version: Version): Promise<Uint8Array | BulkContent | undefined> {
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
    const { phases, places, ...rest } = held
    if (places === null) return this.#copyOf(held)
    const slots = Object.entries(places.slots).map(([name, place]) => [name, this.#contentAt(held, place)])
    const theta = this.#contentAt(held, places.theta)
    return { outer: { theta, slots: Object.fromEntries(slots), phases }, ...rest }
  }

  async #copyOf({ phases, ledger, digest, stateDigest }: Held): Promise<Snapshot | undefined> {
    const held = this.#thetas.get(ledger.version)
    if (held === undefined) return undefined
    const theta = await wholeOf(held)
    const slots = await this.#running().call('slotsOf', [stateDigest])
    return slots === null ? undefined : { outer: { theta, slots, phases }, ledger, digest, stateDigest }
  }

  #contentAt(held: Held, place: VectorIndex): Content {
    const file = this.#opened()
    return {
      bytes: file.length * Float32Array.BYTES_PER_ELEMENT,
      read: async (start, end) => {
        const bytes = await file.bytes(place, start, end)
        if (this.#held.get(held.ledger.version) !== held) throw notHeld(held.ledger.version)
        return bytes
      },
    }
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
    this.#file?.close()
    this.#file = null
  }

  /** Called before the thread writes to the file. Thetas that are kept from then on are among those that it holds anyway. */
  async #spareKept(): Promise<void> {
    if (this.large !== null) await this.#running().call('spare', [this.#thetas.kept])
  }

  #opened(): VectorFile {
    if (this.#file === null) throw new Error('the outer states were closed')
    return this.#file
  }

  /** Started on first use, because workers that only train don't need the thread. */
  #running(): OuterThread {
    if (this.#closed) throw new Error('the outer states were closed')
    this.#thread ??= startOuterThread({ setup: this.setup, file: this.#file?.opened ?? null }, this.entry)
    return this.#thread
  }

  async #install(
    outer: SnapshotOf<Vector>['outer'],
    ledger: LedgerState,
    expected: Hash | null,
  ): Promise<StateDigests> {
    if (this.large !== null) return this.#write(this.large, outer, ledger, expected)
    const theta = await copied(outer.theta)
    const slots: Record<string, TransferableVector> = {}
    for (const [name, values] of Object.entries(outer.slots)) slots[name] = await copied(values)
    const state = { theta, slots, phases: outer.phases }
    const transfer = [theta, ...Object.values(slots)].map(({ buffer }) => buffer)
    const made = await this.#running().call('install', [state, ledger.version, expected], transfer)
    this.#inbox = await this.#running().call('inbox', [])
    return this.#begin(made, ledger)
  }

  /** Writes a large state to the file, where the thread finds it. */
  async #write(
    { path, parameters }: LargeState,
    { theta, slots, phases }: SnapshotOf<Vector>['outer'],
    ledger: LedgerState,
    expected: Hash | null,
  ): Promise<StateDigests> {
    this.#file ??= await VectorFile.create(path, parameters)
    const file = this.#file
    const thread = this.#running()
    const vectors = [theta, ...Object.values(slots)]
    await this.#spareKept()
    const [first, ...others] = await thread.call('allocate', [vectors.length])
    for (const [i, values] of vectors.entries()) {
      const place = [first, ...others][i]
      if (values.length !== parameters)
        throw new Error(`it has ${values.length} values, but the model has ${parameters}`)
      await inSlices(realWorld, parameters, async (from, to) =>
        file.write(place, await sliceOf(values, from, to), from),
      )
    }
    const named = Object.fromEntries(Object.keys(slots).map((name, i) => [name, others[i]]))
    const places = { theta: first, slots: named }
    const { version } = ledger
    return this.#begin(await thread.call('adopt', [{ places, phases, version, expected }]), ledger)
  }

  /** Replaces everything held, which belongs to another history. */
  #begin(made: NewVersion, ledger: LedgerState): StateDigests {
    this.#held.clear()
    this.#thetas.beginAt(ledger.version)
    return this.#hold(made, ledger)
  }

  #hold({ theta, places, phases, digest, stateDigest }: NewVersion, ledger: LedgerState): StateDigests {
    const { version } = ledger
    this.#newest = version
    this.#held.set(version, { ledger, phases, digest, stateDigest, places })
    for (const held of this.#held.keys()) if (held <= version - statesKept) this.#held.delete(held)
    if (theta === null) this.#thetas.addFromFile(version, places.theta)
    else this.#thetas.made(version, theta)
    this.#announce(version)
    return { digest, stateDigest }
  }

  #announce(version: Version): void {
    if (this.setup.hierarchy === undefined) this.onHeld(version, () => this.theta(version))
  }
}
