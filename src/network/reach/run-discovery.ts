// Finds the members of a run through the DHT: members announce themselves there, and peers that look for the
// run find them.
import type { PeerInfo } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { create } from 'multiformats/hashes/digest'
import type { RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { messageOf } from '../errors.js'

/**
 * Pause between rounds, which grows each time up to the maximum. A run is either found quickly, or starts much
 * later.
 */
export const PAUSE_MS = { first: 2_000, most: 5 * 60_000 } as const
/**
 * Records expire well after the longest pause between two announcements. By default libp2p keeps them for two
 * days but forgets the members' addresses after six hours, which makes a whole lookup fail.
 */
export const RECORDS_MS = { validity: 3 * PAUSE_MS.most, interval: 60_000, threshold: 0 } as const
/** Querying a DHT of a few hundred peers takes a second or two. */
const QUERY_MS = 15_000
/** How many members to use from one answer. They will tell this peer about the others. */
const MAX_PROVIDERS = 16
/** Multihash code of SHA-256. */
const SHA256_CODE = 0x12

export interface Table {
  provide(key: CID, options: { signal: AbortSignal }): Promise<void>
  findProviders(key: CID, options: { signal: AbortSignal }): AsyncIterable<PeerInfo>
}

/** The DHT key of a run. */
export function keyOf(run: RunId): CID {
  const digest = Buffer.from(sha256(new TextEncoder().encode(`skein run ${run}`)), 'hex')
  return CID.createV1(raw.code, create(SHA256_CODE, digest))
}

export class RunDiscovery {
  readonly #stop = new AbortController()
  #timer: NodeJS.Timeout | undefined
  #pauseMs: number = PAUSE_MS.first
  #key: CID | null = null
  #isMember = false

  constructor(
    private readonly table: Table,
    private readonly found: (peer: PeerInfo) => void,
    /** Whether a member of the run is connected, which can tell this peer about the others. */
    private readonly isConnectedToMember: () => boolean,
    private readonly log: (message: string) => void,
  ) {}

  /** Looks for members of a run. */
  seek(run: RunId): void {
    this.#key = keyOf(run)
    this.#restart()
  }

  /** Announces this peer as a member. */
  enter(run: RunId): void {
    this.#key = keyOf(run)
    this.#isMember = true
    this.#restart()
  }

  close(): void {
    this.#stop.abort()
    clearTimeout(this.#timer)
  }

  #restart(): void {
    this.#pauseMs = PAUSE_MS.first
    this.#schedule()
  }

  #schedule(): void {
    clearTimeout(this.#timer)
    if (this.#stop.signal.aborted) return
    this.#timer = setTimeout(() => void this.#round(), this.#pauseMs)
    // An announcement goes to up to 20 peers, and a member that has company needs few.
    const growth = this.#isMember && this.isConnectedToMember() ? 8 : 2
    this.#pauseMs = Math.min(growth * this.#pauseMs, PAUSE_MS.most)
  }

  async #round(): Promise<void> {
    const key = this.#key
    if (key === null) return
    const signal = () => AbortSignal.any([this.#stop.signal, AbortSignal.timeout(QUERY_MS)])
    try {
      if (this.#isMember) await this.table.provide(key, { signal: signal() })
      // Connected members tell about the others. Search only now and then, in case part of the run was cut
      // off.
      if (this.isConnectedToMember() && this.#pauseMs < PAUSE_MS.most) return this.#schedule()
      let count = 0
      for await (const peer of this.table.findProviders(key, { signal: signal() })) {
        this.found(peer)
        if (++count >= MAX_PROVIDERS) break
      }
    } catch (error) {
      if (!this.#stop.signal.aborted) this.log(`DHT query failed: ${messageOf(error)}`)
    }
    this.#schedule()
  }
}
