// Saves the best version of a run on every replica, and serves it to peers that lack it.
//
// A version becomes the best only once its loss is in the ledger, by which time the outer state may have dropped it. So
// a replica retains the version that is being validated. If it still misses the best version, it downloads that from
// another replica, and retries after each validation. At the end of the run, workers fetch it too.

import type { Hash, PeerId, Version } from '../../base/ids.js'
import { keep, type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import { donorsOf } from '../../protocol/core/following/donors.js'
import type { Candidate } from '../../protocol/core/ledger/best.js'
import { awaitsLoss } from '../../protocol/core/needed-versions.js'
import type { PeerState } from '../../protocol/core/state.js'
import { isValidator } from '../../protocol/core/validation/measuring.js'
import type { BulkContent, Mesh } from '../../protocol/ports/mesh.js'
import { decodeLazily, release } from './contents.js'
import type { Dispatch } from './driver.js'
import { vectorBytes } from './payload-check.js'
import { reasonOf } from './reason.js'

/** The storage in which a peer keeps the best version. */
export interface BestStore {
  /**
   * Marks a version as the best, and saves it if necessary.
   *
   * @param theta loads the parameters, or returns undefined if they are not in memory
   * @returns whether the store now has the version
   */
  keepBest(effect: EffectOf<'keep-best'>, theta: () => Promise<Vector | undefined>): Promise<boolean>
  /** Opens the bytes of a version's parameters, or returns null if the store does not have them. */
  open(version: Version): Promise<Uint8Array | BulkContent | null>
}

export interface BestParts {
  /** The store is undefined if this peer does not save the best version. */
  readonly store: BestStore | undefined
  readonly held: (version: Version) => Promise<Vector | undefined>
  /**
   * Hashes parameters to verify them. It is present only with downlink compression, where the parameters that a worker
   * holds for a version may be an approximation.
   */
  readonly digestOf?: (theta: Vector) => Promise<Hash>
  readonly mesh: Pick<Mesh, 'fetch'>
  readonly parameters: number
  readonly warn: (message: string) => void
  readonly dispatch: Dispatch
}

export class BestVersion {
  /** The retained candidate for the best version. It is released once it has been saved or has turned out worse. */
  #candidate: { readonly version: Version; readonly theta: Vector; readonly release: () => void } | null =
    null

  #state: PeerState | null = null
  /** The latest best version that is on this peer's disk. */
  #saved: Version | null = null
  /** The number of saves and downloads in progress. */
  #pending = 0
  /** The last validated version at the time of the latest download attempt. There is one attempt per validation. */
  #requestedAfter: Version | null = null
  #warnedOf: Version | null = null

  constructor(private readonly parts: BestParts) {}

  /**
   * Retains or downloads the best version as needed, so that it is not only on the validator's disk. This is called
   * after every event.
   */
  stepped(before: PeerState, state: PeerState): void {
    this.#state = state
    const { replica, finishing } = state
    if (this.parts.store === undefined || replica === null || replica.healing !== null || finishing !== null)
      return
    if (replica.applied === before.replica?.applied) return
    const { best, last, initial: firstLoss = null } = replica.ledger.validation
    const isValidated = (this.#candidate?.version ?? Infinity) <= (last?.version ?? 0)
    if (isValidated && this.#pending === 0) this.#releaseCandidate()
    if (last !== null && !isValidator(state) && awaitsLoss(state, replica, replica.applied))
      // If the version is gone already, it is fetched once it turns out to be the best.
      this.#retainUntilValidated(replica.applied).catch(() => {})
    if (best === undefined || last === null || best.version === this.#saved || best.version > replica.applied)
      return
    // A replica that is catching up needs its bandwidth for the ledger, and may soon compute a better version.
    const isBehind = replica.queue.length > 0 || replica.waiting !== null
    if (isBehind || this.#pending > 0 || last.version === this.#requestedAfter) return
    this.#requestedAfter = last.version
    this.#pending++
    this.#copyFromReplicas({ type: 'keep-best', best, firstLoss, donors: null }, donorsOf({ state }, null))
      .catch((error) => {
        // The validator may not have saved its latest version yet.
        if (best.version === last.version || best.version === this.#warnedOf || !this.#isWanted(best)) return
        this.#warnedOf = best.version
        this.parts.warn(
          `Could not copy version ${best.version}, the best so far: ${reasonOf(error)}. Trying again after each validation.`,
        )
      })
      .finally(() => this.#pending--)
  }

  /** Retains the version that another replica is validating, which saves a download if it becomes the best. */
  async #retainUntilValidated(version: Version): Promise<void> {
    const theta = this.#candidate === null ? await this.parts.held(version) : undefined
    if (theta !== undefined) this.#candidate ??= { version, theta, release: keep(theta) }
  }

  async #copyFromReplicas(effect: EffectOf<'keep-best'>, donors: readonly PeerId[]): Promise<void> {
    const { best } = effect
    const stored = await this.open(best.version)
    if (stored !== null) release(stored)
    const fetched = stored === null ? await this.#fetch(best, donors) : undefined
    if (this.#isWanted(best) && (await this.parts.store?.keepBest(effect, async () => fetched)))
      this.#saved = best.version
  }

  #isWanted({ version }: Candidate): boolean {
    const state = this.#state
    return (
      state?.replica?.ledger.validation.best?.version === version && state.result === null && !state.ended
    )
  }

  /** Retains a version that this peer has validated, and then calls `reportLoss`, which may lead to saving it. */
  validated(version: Version, theta: Vector, reportLoss: () => void): void {
    this.#releaseCandidate()
    this.#candidate = { version, theta, release: keep(theta) }
    reportLoss()
    if (version === 0 || this.parts.store === undefined) this.#releaseCandidate()
  }

  #releaseCandidate(): void {
    this.#candidate?.release()
    this.#candidate = null
  }

  /** Returns a version's parameters, or undefined if they are not in memory. */
  async theta(version: Version): Promise<Vector | undefined> {
    return this.#candidate?.version === version ? this.#candidate.theta : this.parts.held(version)
  }

  async open(version: Version): Promise<Uint8Array | BulkContent | null> {
    return (await this.parts.store?.open(version)) ?? null
  }

  /** Carries out `keep-best`. The effect has donors only at the end of the run, when the core waits for the outcome. */
  keep(effect: EffectOf<'keep-best'>): void {
    const { dispatch, warn } = this.parts
    const { version } = effect.best
    const done = (problem: string | null) => {
      this.#pending--
      if (this.#candidate?.version === version) this.#releaseCandidate()
      if (effect.donors !== null) dispatch({ type: 'best-kept', version, problem })
      else if (problem !== null) warn(`Could not save version ${version}, the best so far: ${problem}`)
    }
    this.#pending++
    this.#saveOrFetch(effect).then(
      () => done(null),
      (error) => done(reasonOf(error)),
    )
  }

  async #saveOrFetch(effect: EffectOf<'keep-best'>): Promise<void> {
    const { store } = this.parts
    if (store === undefined) return
    const { best, donors } = effect
    const { version } = best
    // The parameters are retained at once, because the outer state may drop a version whose loss is in the ledger.
    const own = await this.theta(version)
    const save = async () => {
      // The final result must be the exact parameters, not the approximation of a broadcast.
      if (donors !== null && !(await this.#isExact(best, own))) return false
      return store.keepBest(effect, async () => own)
    }
    if (await (own === undefined ? save() : whileKept(own, save))) this.#saved = version
    else if (donors !== null) {
      const fetched = await this.#fetch(best, donors)
      await store.keepBest(effect, async () => fetched)
    }
  }

  async #fetch({ version, digest }: Candidate, donors: readonly PeerId[]): Promise<Float32Array> {
    const { mesh, parameters } = this.parts
    const atMost = vectorBytes({ parameters })
    const bytes = await mesh.fetch({ kind: 'theta', version }, donors, digest, { atMost })
    const { buffer, byteOffset } =
      bytes.byteOffset % Float32Array.BYTES_PER_ELEMENT === 0 ? bytes : new Uint8Array(bytes)
    return new Float32Array(buffer, byteOffset, parameters)
  }

  /** Verifies the digest of `own`, or else of the stored checkpoint. Returns true if there is nothing to verify. */
  async #isExact({ version, digest }: Candidate, own: Vector | undefined): Promise<boolean> {
    const { digestOf, parameters } = this.parts
    if (digestOf === undefined) return true
    if (own !== undefined) return (await digestOf(own)) === digest
    const stored = await this.open(version)
    if (stored === null) return true
    return (await digestOf(decodeLazily(stored, parameters)).finally(() => release(stored))) === digest
  }
}
