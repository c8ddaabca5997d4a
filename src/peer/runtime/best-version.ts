// Gets the best version of a run onto the disk, and from there to peers that lack it.

import type { Hash, Version } from '../../base/ids.js'
import { keep, type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { Candidate } from '../../protocol/core/ledger/best.js'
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

  constructor(private readonly parts: BestParts) {}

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
      if (this.#validated?.version === version) this.#forget()
      if (effect.donors !== null) dispatch({ type: 'best-kept', version, problem })
      else if (problem !== null) warn(`Could not save version ${version}, the best so far: ${problem}`)
    }
    this.#keep(effect).then(
      () => done(null),
      (error) => done(reasonOf(error)),
    )
  }

  async #keep(effect: EffectOf<'keep-best'>): Promise<void> {
    const { store, mesh, parameters } = this.parts
    if (store === undefined) return
    const { best, donors } = effect
    const { version, digest } = best
    // Kept at once, as the outer state drops a version whose loss is in the ledger.
    const own = await this.theta(version)
    const save = async () => {
      // At the end of the run, it has to be the version itself.
      if (donors !== null && !(await this.#isExact(best, own))) return false
      return store.keepBest(effect, async () => own)
    }
    if ((await (own === undefined ? save() : whileKept(own, save))) || donors === null) return
    const atMost = vectorBytes({ parameters })
    const bytes = await mesh.fetch({ kind: 'theta', version }, donors, digest, { atMost })
    const { buffer, byteOffset } =
      bytes.byteOffset % Float32Array.BYTES_PER_ELEMENT === 0 ? bytes : new Uint8Array(bytes)
    await store.keepBest(effect, async () => new Float32Array(buffer, byteOffset, parameters))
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
