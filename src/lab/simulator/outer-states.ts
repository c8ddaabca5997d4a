// The versions that a simulated process holds. They are passed between peers by reference; only the
// size of their bytes matters.

import type { Hash, Version } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import type { ServedThetas } from '../../peer/runtime/executor.js'
import { inTurn } from '../../peer/runtime/in-turn.js'
import type { FetchedThetas } from '../../peer/runtime/model-fetches.js'
import type { LatestStates } from '../../peer/runtime/replica-duties.js'
import type { ApplyEntry } from '../../protocol/core/ledger/entries.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import type { NeededVersions } from '../../protocol/core/needed-versions.js'
import { statesKept, thetasKept } from '../../protocol/outer/memory.js'
import type { Snapshot, StateDigests } from '../../protocol/outer/snapshot.js'
import { digestVector } from '../../protocol/vectors/digest.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import type { OuterSteps } from './outer-steps.js'

/** Duration of an outer step of the toy, which is short compared to a round. */
const toyStepMs = 1

/** The snapshot that a byte array represents. */
const givenAs = new WeakMap<Uint8Array, Snapshot>()
/** Digests of theta as sent to others; there is none if a bit flipped in it. */
const digests = new WeakMap<Uint8Array, Hash>()

/** Whether the received bytes match the requested digest, as a real peer would verify. */
export const isTheta = (bytes: Uint8Array, digest: Hash): boolean => digests.get(bytes) === digest

/** The bytes of a theta from a checkpoint, as sent to others. */
export function savedTheta(theta: Float32Array): Uint8Array {
  const bytes = bytesUnder(theta)
  digests.set(bytes, digestVector(theta, sha256))
  return bytes
}

export interface StatesParts {
  readonly outerSteps: OuterSteps
  readonly outerStepMs?: number
  /** Resolves after the given time, if the process is still alive. */
  readonly passed: (ms: number) => Promise<void>
  /** Reports an error that must never occur in a healthy peer. */
  readonly fail: (error: unknown) => void
}

export class VirtualStates implements LatestStates<Snapshot>, FetchedThetas, ServedThetas {
  readonly isOnDisk = false
  /** Apart from the versions, whose digests are compared between peers. */
  readonly #broadcasts = new Map<Version, Float32Array>()
  readonly #turns = inTurn()
  #newest: Version
  #oldestWhole: Version = 0

  constructor(
    readonly held: Map<Version, Snapshot>,
    private readonly parts: StatesParts,
  ) {
    this.#newest = Math.max(0, ...held.keys())
  }

  apply(entry: ApplyEntry, ledger: LedgerState, payload: Uint8Array): Promise<StateDigests> {
    return this.#turns(async () => {
      const { version } = ledger
      const before = this.held.get(version - 1)
      if (before === undefined) throw new Error(`version ${version - 1} is missing`)
      await this.parts.passed(this.parts.outerStepMs ?? toyStepMs)
      const next = this.parts.outerSteps.next(before, entry, ledger, payload)
      this.#hold(next)
      this.#newest = version
      return next
    })
  }

  async snapshot(version: Version): Promise<Snapshot | undefined> {
    const held = this.#whole(version)
    if (held === undefined) this.parts.fail(new Error(`version ${version} was requested but is missing`))
    return held
  }

  holdsTheta(version: Version): boolean {
    return this.held.has(version) || this.#broadcasts.has(version)
  }

  async takeTheta(version: Version, bytes: Uint8Array, isExact: boolean): Promise<void> {
    const given = givenAs.get(bytes)
    this.#broadcasts.delete(version)
    if (!isExact) this.#broadcasts.set(version, new Float32Array(bytes.slice().buffer))
    else if (given !== undefined && !this.held.has(version)) this.#hold(given)
    for (const old of this.#broadcasts.keys()) if (old <= version - thetasKept) this.#broadcasts.delete(old)
  }

  /** Simulated peers do not fetch differences between versions. */
  async newestTheta(): Promise<undefined> {
    return undefined
  }

  keepOnly(needed: NeededVersions): void {
    for (const version of this.held.keys()) {
      if (version >= this.#newest) continue
      if (!needed.state(version)) this.#oldestWhole = Math.max(this.#oldestWhole, version + 1)
      if (this.#whole(version) === undefined && !needed.theta(version)) this.held.delete(version)
    }
  }

  /** The version, if a real replica would still have all of its state, and not only theta. */
  #whole(version: Version): Snapshot | undefined {
    return version > this.#newest - statesKept && version >= this.#oldestWhole
      ? this.held.get(version)
      : undefined
  }

  async theta(version: Version): Promise<Float32Array | undefined> {
    return this.#broadcasts.get(version) ?? this.held.get(version)?.outer.theta
  }

  async thetaBytes(version: Version): Promise<Uint8Array | undefined> {
    const broadcast = this.#broadcasts.get(version)
    if (broadcast !== undefined) return bytesUnder(broadcast)
    const held = this.held.get(version)
    if (held === undefined) return undefined
    const bytes = bytesUnder(held.outer.theta)
    givenAs.set(bytes, held)
    if (this.parts.outerSteps.isGenuine(held.outer)) digests.set(bytes, held.digest)
    return bytes
  }

  #hold(snapshot: Snapshot): void {
    const { version } = snapshot.ledger
    this.held.set(version, snapshot)
    this.#broadcasts.delete(version)
    for (const old of this.held.keys())
      if (old <= version - thetasKept && old !== this.#newest) this.held.delete(old)
  }

  async encoded(version: Version): Promise<Uint8Array | undefined> {
    const held = this.#whole(version)
    if (held === undefined) return undefined
    const { theta, slots } = held.outer
    // Real peers do not download chunks of zeros.
    const vectors = [theta, ...Object.values(slots).filter((slot) => slot.some((value) => value !== 0))]
    const bytes = new Uint8Array(vectors.reduce((sum, { byteLength }) => sum + byteLength, 0))
    givenAs.set(bytes, held)
    return bytes
  }

  ledgerIn(bytes: Uint8Array): LedgerState {
    const given = givenAs.get(bytes)
    if (given === undefined) throw new Error('it is not a snapshot')
    return given.ledger
  }

  receive(bytes: Uint8Array, stateDigest: Hash): Promise<{ readonly ledger: LedgerState } & StateDigests> {
    return this.#turns(async () => {
      const given = givenAs.get(bytes)
      if (given?.stateDigest !== stateDigest || !this.parts.outerSteps.isGenuine(given.outer))
        throw new Error('the state digest does not match')
      this.held.clear()
      this.#broadcasts.clear()
      this.#oldestWhole = 0
      this.#newest = given.ledger.version
      this.held.set(this.#newest, given)
      return given
    })
  }
}
