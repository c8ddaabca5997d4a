// Carries out a replica's duties: writes its log, takes outer steps, and saves, serves and installs snapshots.

import type { Hash, Index, PeerId, Version } from '../../base/ids.js'
import { heartbeatMs, silenceMs } from '../../protocol/core/deadlines.js'
import type { EffectOf, HardState } from '../../protocol/core/events.js'
import type { ApplyEntry, Entry } from '../../protocol/core/ledger/entries.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import type { LogPoint, Message } from '../../protocol/core/messages.js'
import type { NeededVersions } from '../../protocol/core/needed-versions.js'
import type { Report } from '../../protocol/core/reports.js'
import { type StateDigests, VersionBroken } from '../../protocol/outer/snapshot.js'
import type { BulkContent, BulkName, Fetched, FetchOptions, Mesh } from '../../protocol/ports/mesh.js'
import type { Contributions } from './contributions.js'
import type { Dispatch } from './driver.js'
import { vectorBytes } from './payload-check.js'
import { reasonOf } from './reason.js'
import type { World } from './world.js'

/** The durable Raft log: the ledger's entries and the peer's votes. Writes become durable in the order of the calls. */
export interface DurableEntries {
  persist(hard: HardState | null, entries: readonly Entry[]): Promise<void>
  /** Drops the entries up to `base`, or all of them if the log has no such entry or starts later. */
  compact(base: LogPoint): Promise<void>
  /** Drops all entries once `ready` resolves, and restarts the log after `base`. The votes are kept. */
  reset(base: LogPoint, ready: Promise<void>): Promise<void>
}

/** Versions of the outer state that survive a restart. Calls take effect in order. */
export interface DurableSnapshots<Whole> {
  save(snapshot: Whole): Promise<void>
  /** Saves a snapshot that replaces the current state, and deletes the snapshots of later versions. */
  replaceBy(snapshot: Whole): Promise<void>
  /** Opens a snapshot, which stays readable until it is closed. Returns null if that version is not stored. */
  open(version: Version): Promise<BulkContent | null>
  clear(): Promise<void>
}

/** The recent versions of the outer state, and the operations that create new versions. */
export interface LatestStates<Whole> {
  /** Whether snapshots are served to other peers from disk. */
  readonly isOnDisk: boolean
  /**
   * Takes the outer step of a committed entry.
   *
   * @param ledger the ledger state after the entry
   * @throws VersionBroken if the step results in values that are not finite
   */
  apply(entry: ApplyEntry, ledger: LedgerState, payload: Uint8Array): Promise<StateDigests>
  /** Returns a version's snapshot, or undefined if the version is no longer held. */
  snapshot(version: Version): Promise<Whole | undefined>
  /** Prevents the files of a version from being deleted until the returned function is called. */
  keepState?(version: Version): () => void
  /** Drops the versions that nobody needs any more. */
  keepOnly?(needed: NeededVersions): void
  /** Returns a version's snapshot as the bytes that are sent to other peers. */
  encoded(version: Version): Promise<Uint8Array | undefined>
  /** Reads the ledger state from a received snapshot. @throws Error if the bytes are not a snapshot */
  ledgerIn(bytes: Fetched): LedgerState | Promise<LedgerState>
  /**
   * Replaces the current state with a received snapshot.
   *
   * @throws Error if the bytes do not match the digest
   */
  receive(bytes: Fetched, stateDigest: Hash): Promise<{ readonly ledger: LedgerState } & StateDigests>
}

/** Calls `use` with a snapshot that stays readable meanwhile, or with undefined if the version is no longer held. */
export async function withSnapshot<Whole, Result>(
  states: LatestStates<Whole>,
  version: Version,
  use: (snapshot: Whole | undefined) => Promise<Result>,
): Promise<Result> {
  const release = states.keepState?.(version)
  try {
    return await use(await states.snapshot(version))
  } finally {
    release?.()
  }
}

/** Finds content similar to what is about to be fetched, so that only the differences are sent. */
export type DeltaBase = (
  name: BulkName,
  fetchHeader?: () => Promise<Uint8Array | undefined>,
) => Promise<Pick<FetchOptions, 'deltaBase'>>

export interface ReplicaParts<Whole> {
  readonly mesh: Pick<Mesh, 'fetch' | 'fetchLarge'>
  readonly world: Pick<World, 'later' | 'now'>
  readonly log: DurableEntries
  readonly snapshots: DurableSnapshots<Whole>
  readonly states: LatestStates<Whole>
  readonly deltaBase: DeltaBase
  readonly contributions: Contributions
  /** The model's parameter count. */
  readonly parameters: number
  /** Sends a message to another peer, or to this one. */
  readonly send: (to: PeerId, message: Message) => void
  readonly report: (report: Report) => void
  readonly dispatch: Dispatch
  /** Whether an error, such as a full disk, keeps this peer from continuing. */
  readonly isFatal: (error: unknown) => boolean
  readonly fail: (error: unknown) => void
}

/** The size limit for a downloaded snapshot. It allows for theta, the slots of any outer optimizer, and the ledger. */
const maxSnapshotBytes = (parameters: number): number => 8 * vectorBytes({ parameters }) + 64 * 2 ** 20

/** The number of encoded snapshots to cache, since several joining peers may ask for the same version. */
const encodedKept = 2

/**
 * The leader offers a snapshot with every heartbeat, so this many offers cover the time that a member may be silent.
 */
const maxOffersKept = silenceMs / heartbeatMs

/** Returns how many offered snapshots to keep in memory after a replica has requested a version that was gone. */
const offersKept = (parameters: number): number =>
  Math.min(maxOffersKept, Math.ceil(16e6 / vectorBytes({ parameters })))

export class ReplicaDuties<Whole extends { readonly ledger: LedgerState }> {
  readonly #encoded = new Map<Version, Promise<Uint8Array | null>>()
  /** The snapshots that were encoded in advance, at the time when the leader offered them. */
  readonly #offered = new Map<Version, Promise<Uint8Array | null>>()
  /** The number of future offers whose snapshots will be retained. It is 0 until a request comes too late. */
  #offersToKeep = 0
  /** How many times the state has been replaced; results of work that started earlier are discarded. */
  #installs = 0
  /** Resolves once the latest snapshot has been installed. */
  #installing: Promise<void> = Promise.resolve()
  /**
   * The number of the latest `fetch-snapshot` effect. Only that effect gets an answer: if an earlier one did, the core
   * would not expect the later snapshot to replace the state.
   */
  #latestRequest = 0

  constructor(private readonly parts: ReplicaParts<Whole>) {}

  persist({ hard, entries, thenSend }: EffectOf<'persist'>): void {
    const { log, send, dispatch, fail } = this.parts
    const last = entries.at(-1)
    log
      .persist(hard, entries)
      .then(() => {
        for (const { to, message } of thenSend) send(to, message)
        if (last !== undefined) dispatch({ type: 'persisted', index: last.index, term: last.term })
      })
      .catch(fail)
  }

  compact({ base }: EffectOf<'compact'>): void {
    this.parts.log.compact(base).catch(this.parts.fail)
  }

  /** Deletes this peer's replica state. The snapshots go first, because a log without one no longer makes a replica. */
  forgetReplica(): void {
    const { log, snapshots, fail } = this.parts
    this.#invalidate()
    log.reset({ index: 0, term: 0 }, snapshots.clear()).catch(fail)
  }

  applyOuter(effect: EffectOf<'apply-outer'>): void {
    const { dispatch, isFatal, fail } = this.parts
    const installs = this.#installs
    const { version } = effect
    this.#apply(effect, installs)
      .then((digests) => {
        if (digests !== null && installs === this.#installs)
          dispatch({ type: 'outer-applied', version, ...digests })
      })
      .catch((error) => {
        if (installs !== this.#installs) return
        if (isFatal(error)) return fail(error)
        const lasting = error instanceof VersionBroken
        dispatch({ type: 'outer-failed', version, reason: reasonOf(error), lasting })
      })
  }

  /** Takes an outer step. Returns null if a snapshot has meanwhile replaced the state that it would start from. */
  async #apply({ entry, ledger, donors }: EffectOf<'apply-outer'>, installs: number) {
    const { contributions, states, world } = this.parts
    const payload = await contributions.payload(entry.payload, donors)
    await this.#installing
    if (installs !== this.#installs) return null
    const beganAt = world.now()
    const { digest, stateDigest } = await states.apply(entry, ledger, payload)
    return { digest, stateDigest, outerStepMs: world.now() - beganAt }
  }

  saveSnapshot({ version, ledger }: EffectOf<'save-snapshot'>): void {
    const { states, snapshots, report, dispatch } = this.parts
    const installs = this.#installs
    const save = async (held: Whole | undefined) => {
      if (held === undefined) throw new Error('this peer no longer has it')
      if (installs !== this.#installs) return
      await snapshots.save({ ...held, ledger })
      if (installs === this.#installs)
        dispatch({ type: 'snapshot-saved', index: ledger.index, term: ledger.term })
    }
    withSnapshot(states, version, save).catch((error) =>
      report({
        type: 'warning',
        message: `Could not save a snapshot of version ${version}: ${reasonOf(error)}`,
      }),
    )
  }

  /**
   * Retains a version that the leader has offered to a replica, because in a fast run it may be gone before the request
   * arrives. Retaining is costly, so it begins only after a request has come too late.
   */
  keepOffered(version: Version): void {
    if (this.#offersToKeep === 0 || this.#offered.has(version)) return
    const { states, parameters, world } = this.parts
    this.#offersToKeep--
    if (states.isOnDisk) {
      // This copies nothing: the version's files are just deleted later.
      const release = states.keepState?.(version)
      if (release !== undefined) world.later(silenceMs, release)
      return
    }
    const encoded = states.encoded(version).then((bytes) => bytes ?? null)
    // If encoding fails, a later request encodes the version again and receives the error.
    encoded.catch(() => this.#offered.delete(version))
    this.#offered.set(version, encoded)
    for (const old of [...this.#offered.keys()].slice(0, -offersKept(parameters))) this.#offered.delete(old)
  }

  /**
   * Serves a snapshot to another replica. A small snapshot is encoded once and cached, and a large one
   * is read from disk.
   */
  encodedSnapshot(version: Version): Promise<Uint8Array | BulkContent | null> {
    if (this.parts.states.isOnDisk) return this.#snapshotFromFile(version)
    const known = this.#encoded.get(version) ?? this.#offered.get(version)
    if (known !== undefined) return known
    const encoded = this.parts.states.encoded(version).then((bytes) => bytes ?? null)
    const forget = () => this.#encoded.get(version) === encoded && this.#encoded.delete(version)
    encoded.then((bytes) => {
      if (bytes !== null) return
      forget()
      this.#offersToKeep = offersKept(this.parts.parameters)
    }, forget)
    this.#encoded.set(version, encoded)
    for (const old of [...this.#encoded.keys()].slice(0, -encodedKept)) this.#encoded.delete(old)
    return encoded
  }

  /** Serves a snapshot from a file, which stays readable even if the transfer outlasts the version. */
  #snapshotFromFile(version: Version): Promise<BulkContent | null> {
    const { states, snapshots } = this.parts
    return withSnapshot(states, version, async (held) => {
      const kept = await snapshots.open(version)
      if (kept === null && held === undefined) this.#offersToKeep = maxOffersKept
      if (kept !== null || held === undefined) return kept
      // Both calls are queued together, because saving a newer snapshot between them could delete this one.
      const [, opened] = await Promise.all([snapshots.save(held), snapshots.open(version)])
      return opened
    })
  }

  fetchSnapshot(effect: EffectOf<'fetch-snapshot'>): void {
    const { dispatch, isFatal, fail } = this.parts
    const request = ++this.#latestRequest
    this.#fetchAndInstall(effect, request).catch((error) => {
      if (isFatal(error)) return fail(error)
      if (request === this.#latestRequest) dispatch({ type: 'snapshot-failed', reason: reasonOf(error) })
    })
  }

  /** Tries the donors in order, and installs the first snapshot that matches the digest and is recent enough. */
  async #fetchAndInstall(
    { version, stateDigest, least: minIndex, donors }: EffectOf<'fetch-snapshot'>,
    request: number,
  ): Promise<void> {
    const { deltaBase, mesh, parameters, isFatal } = this.parts
    const name = { kind: 'snapshot', version } as const
    const atMost = maxSnapshotBytes(parameters)
    // If this fails, the header comes with the snapshot.
    const fetchHeader = () =>
      mesh.fetch({ kind: 'header', version }, donors, null, { atMost }).catch(() => undefined)
    const options = { atMost, ...(await deltaBase(name, fetchHeader)) }
    let failure: unknown = new Error('no connected peer has it')
    for (const donor of donors) {
      let fetched: Fetched | undefined
      try {
        const bytes = await mesh.fetchLarge(name, [donor], null, options)
        fetched = bytes
        // A newer request has superseded this one.
        if (request !== this.#latestRequest) return
        const installed = this.#installing.then(() => this.#install(bytes, stateDigest, minIndex, request))
        this.#installing = installed.catch(() => {})
        return await installed
      } catch (error) {
        if (isFatal(error)) throw error
        failure = error
      } finally {
        if (fetched !== undefined && 'close' in fetched) fetched.close()
      }
    }
    throw failure
  }

  async #install(bytes: Fetched, stateDigest: Hash, minIndex: Index, request: number): Promise<void> {
    const { states, snapshots, dispatch } = this.parts
    // This check must precede any change, because after a failure the core continues from its previous state.
    const { index } = await states.ledgerIn(bytes)
    if (index < minIndex) throw new Error(`it ends at entry ${index}, before the end of this peer's own`)
    const { ledger, digest } = await states.receive(bytes, stateDigest)
    const snapshot = await states.snapshot(ledger.version)
    if (snapshot === undefined) throw new Error(`version ${ledger.version} is missing`)
    await snapshots.replaceBy(snapshot)
    this.#invalidate()
    if (request === this.#latestRequest) dispatch({ type: 'snapshot-installed', ledger, digest, stateDigest })
  }

  /** Invalidates everything based on the previous state. */
  #invalidate(): void {
    this.#installs++
    this.#encoded.clear()
    this.#offered.clear()
  }
}
