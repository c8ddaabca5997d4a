// Gets the best version of a run onto the disk of every replica, and from there to peers that lack it.

import type { Hash, PeerId, Version } from '../../base/ids.js'
import { keep, type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import { donorsOf } from '../../protocol/core/following/donors.js'
import type { Candidate } from '../../protocol/core/ledger/best.js'
import { awaitsLoss } from '../../protocol/core/needed-versions.js'
import type { PeerState } from '../../protocol/core/state.js'
import { isValidator } from '../../protocol/core/validation/measuring.js'
import type { BulkContent } from '../../protocol/ports/mesh.js'
import { decoded, release } from './contents.js'
import type { Dispatch } from './driver.js'
import { vectorBytes } from './payload-check.js'
import { reasonOf } from './reason.js'
import type { SwarmMesh } from './swarm-mesh.js'

/** Where a peer keeps the best version. */
export interface BestStore {
  /**
   * @param theta undefined if the version is not in memory
   * @returns whether the store has it now
   */
  keepBest(effect: EffectOf<'keep-best'>, theta: () => Promise<Vector | undefined>): Promise<boolean>
  /** The bytes of a version's theta; null if the store does not have it. */
  open(version: Version): Promise<Uint8Array | BulkContent | null>
}

export interface BestParts {
  /** Absent if this peer keeps no checkpoints. */
  readonly store: BestStore | undefined
  readonly held: (version: Version) => Promise<Vector | undefined>
  /** Set if what is held or stored under a version may be its broadcast. */
  readonly digestOf?: (theta: Vector) => Promise<Hash>
  readonly mesh: Pick<SwarmMesh, 'fetch'>
  readonly parameters: number
  readonly warn: (message: string) => void
  readonly dispatch: Dispatch
}

export class BestVersion {
  /** By the time that its loss is in the ledger, the outer state may have dropped it for newer versions. */
  #validated: { readonly version: Version; readonly theta: Vector; readonly release: () => void } | null =
    null

  #state: PeerState | null = null
  /** The latest best version that is on this peer's disk. */
  #saved: Version | null = null
  /** Saves and downloads that are in progress. */
  #pending = 0
  /** A missing best version is requested once per validation. This is the version validated before the latest request. */
  #requestedAfter: Version | null = null
  #warnedOf: Version | null = null

  constructor(private readonly parts: BestParts) {}

  /** Called after every event, so that the best version does not depend on the validator's disk. */
  stepped(before: PeerState, state: PeerState): void {
    this.#state = state
    const { replica, finishing } = state
    if (this.parts.store === undefined || replica === null || replica.healing !== null || finishing !== null)
      return
    if (replica.applied === before.replica?.applied) return
    const { best, last, initial: firstLoss = null } = replica.ledger.validation
    const isJudged = (this.#validated?.version ?? Infinity) <= (last?.version ?? 0)
    if (isJudged && this.#pending === 0) this.#forget()
    if (last !== null && !isValidator(state) && awaitsLoss(state, replica, replica.applied))
      // If the version is gone already, it is fetched once it turns out to be the best.
      this.#holdUntilJudged(replica.applied).catch(() => {})
    if (best === undefined || last === null || best.version === this.#saved || best.version > replica.applied)
      return
    // A replica that is catching up needs its link for that, and may soon compute a better version.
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

  /** Keeps the version that another replica is validating, which saves a download if it becomes the best. */
  async #holdUntilJudged(version: Version): Promise<void> {
    const theta = this.#validated === null ? await this.parts.held(version) : undefined
    if (theta !== undefined) this.#validated ??= { version, theta, release: keep(theta) }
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

  /** Holds on to a validated version while `tell` makes its loss known, and until it is saved if it may be the best. */
  validated(version: Version, theta: Vector, tell: () => void): void {
    this.#forget()
    this.#validated = { version, theta, release: keep(theta) }
    tell()
    if (version === 0 || this.parts.store === undefined) this.#forget()
  }

  #forget(): void {
    this.#validated?.release()
    this.#validated = null
  }

  /** Undefined if the version is not in memory. */
  async theta(version: Version): Promise<Vector | undefined> {
    return this.#validated?.version === version ? this.#validated.theta : this.parts.held(version)
  }

  async open(version: Version): Promise<Uint8Array | BulkContent | null> {
    return (await this.parts.store?.open(version)) ?? null
  }

  keep(effect: EffectOf<'keep-best'>): void {
    const { dispatch, warn } = this.parts
    const { version } = effect.best
    const done = (problem: string | null) => {
      this.#pending--
      if (this.#validated?.version === version) this.#forget()
      if (effect.donors !== null) dispatch({ type: 'best-kept', version, problem })
      else if (problem !== null) warn(`Could not save version ${version}, the best so far: ${problem}`)
    }
    this.#pending++
    this.#keep(effect).then(
      () => done(null),
      (error) => done(reasonOf(error)),
    )
  }

  async #keep(effect: EffectOf<'keep-best'>): Promise<void> {
    const { store } = this.parts
    if (store === undefined) return
    const { best, donors } = effect
    const { version } = best
    // Kept at once, as the outer state drops a version whose loss is in the ledger.
    const own = await this.theta(version)
    const save = async () => {
      // At the end of the run, it has to be the version itself.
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

  /** Whether the vector or, without one, anything that is stored for the version has the right digest. */
  async #isExact({ version, digest }: Candidate, own: Vector | undefined): Promise<boolean> {
    const { digestOf, parameters } = this.parts
    if (digestOf === undefined) return true
    if (own !== undefined) return (await digestOf(own)) === digest
    const stored = await this.open(version)
    if (stored === null) return true
    return (await digestOf(decoded(stored, parameters)).finally(() => release(stored))) === digest
  }
}
