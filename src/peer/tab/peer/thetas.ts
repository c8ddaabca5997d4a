// The versions that a tab has. It downloads them to train from, and never makes one itself.

import type { Version } from '../../../base/ids.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import type { SwarmPeerParts } from '../../runtime/swarm-peer.js'
import type { StorableSnapshot } from '../../store/snapshot.js'

type States = SwarmPeerParts<StorableSnapshot>['states']

/** The version it trains from, and the newest. */
const kept = 2

function holdsNoState(): never {
  throw new Error('A tab holds no state of the run.')
}
const notHere = async (): Promise<never> => holdsNoState()

export interface HeldTheta {
  readonly version: Version
  readonly theta: Float32Array
}

export class Thetas implements States {
  readonly isOnDisk = false
  readonly #all = new Map<Version, Float32Array>()
  readonly apply = notHere
  readonly ledgerIn = holdsNoState
  readonly receive = notHere

  holdsTheta(version: Version): boolean {
    return this.#all.has(version)
  }

  async takeTheta(version: Version, bytes: Uint8Array): Promise<void> {
    this.#all.set(version, new Float32Array(bytes.slice().buffer))
    for (const old of [...this.#all.keys()].sort((a, b) => b - a).slice(kept)) this.#all.delete(old)
  }

  /**
   * The parameters of the latest version; null until the first version arrives. Version 0 has only the initial
   * parameters, so it does not count.
   */
  get newest(): HeldTheta | null {
    const version = Math.max(0, ...this.#all.keys())
    const theta = this.#all.get(version)
    return theta === undefined || version === 0 ? null : { version, theta }
  }

  async newestTheta(): Promise<Uint8Array | undefined> {
    return this.thetaBytes(Math.max(...this.#all.keys()))
  }

  async theta(version: Version): Promise<Float32Array | undefined> {
    return this.#all.get(version)
  }

  async thetaBytes(version: Version): Promise<Uint8Array | undefined> {
    const theta = this.#all.get(version)
    return theta === undefined ? undefined : bytesUnder(theta)
  }

  snapshot = async (): Promise<undefined> => undefined
  encoded = async (): Promise<undefined> => undefined
}
