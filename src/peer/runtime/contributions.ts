// Receives, checks, stores and serves the payloads of contributions.
//
// The core never sees a payload's bytes. It is told that a valid payload is here only once the payload is durable, so
// a replica never acknowledges an entry whose payload a crash could lose. An invalid payload is reported with its
// problem and is not written to disk. A failed write stops the peer.

import type { Hash, PeerId } from '../../base/ids.js'
import type { NewEvent } from '../../protocol/core/events.js'
import type { Manifest } from '../../protocol/core/messages.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import type { Dispatch } from './driver.js'
import type { JobWorld } from './jobs.js'
import { checkPayload, formatProblem, maxPayloadBytes, type PayloadFormat } from './payload-check.js'
import { reasonOf } from './reason.js'

/** The limits of the in-memory cache. The newest payload is never evicted, and replicas have older ones on disk. */
const memoryLimits = { payloads: 32, bytes: 256 * 2 ** 20 } as const

/** Where a replica stores payloads until a snapshot covers them. */
export interface DurablePayloads {
  put(hash: Hash, bytes: Uint8Array): Promise<void>
  get(hash: Hash): Promise<Uint8Array | null>
  delete(hash: Hash): Promise<void>
}

export class Contributions {
  /** The cache of recent payloads, oldest first. */
  readonly #payloads = new Map<Hash, Uint8Array>()
  /** The payloads being written to disk, with one element per pending write. A burst may evict them from the cache. */
  readonly #writing = new Map<Hash, readonly Uint8Array[]>()
  /**
   * The payloads that have arrived and are being checked. On a slow link, the ledger entry arrives right after its
   * payload, and must not trigger a second download.
   */
  readonly #checking = new Set<Hash>()
  /** The callbacks that wait for each incoming payload. They are called once it has arrived or been given up. */
  readonly #waiters = new Map<Hash, (() => void)[]>()

  constructor(
    private readonly mesh: Pick<Mesh, 'arriving' | 'fetch'>,
    private readonly format: PayloadFormat,
    private readonly disk: DurablePayloads,
    private readonly dispatch: Dispatch,
    private readonly fail: (error: unknown) => void,
    private readonly world: JobWorld,
  ) {}

  /** Whether a contribution to this run may have this format and size. */
  hasValidFormat(manifest: Manifest): boolean {
    return formatProblem(manifest, this.format) === null
  }

  /**
   * Handles a payload whose chunks have all arrived. It is checked, then stored, and only then reported to the core.
   */
  async arrived(from: PeerId, manifest: Manifest, payload: Uint8Array): Promise<void> {
    this.#checking.add(manifest.payload)
    const checked = await checkPayload(manifest, payload, this.format, this.world).catch(this.fail)
    this.#checking.delete(manifest.payload)
    if (checked === undefined) return
    const { problem, sketch } = checked
    if (problem === null) {
      this.#cache(manifest.payload, payload)
      const event = { type: 'contribution', from, manifest, problem, ...(sketch && { sketch }) } as const
      return this.#storeAndReport(manifest.payload, payload, event)
    }
    this.#wakeWaiters(manifest.payload)
    this.dispatch({ type: 'contribution', from, manifest, problem })
  }

  /** Offers this peer's own contribution, which others may pull until its verdict is known. */
  offer(manifest: Manifest, payload: Uint8Array): void {
    this.#cache(manifest.payload, payload)
  }

  /** Downloads a contribution from its worker, and then treats it as if it had arrived by gossip. */
  pull(from: PeerId, manifest: Manifest): void {
    const problem = formatProblem(manifest, this.format)
    if (problem !== null) return this.dispatch({ type: 'contribution', from, manifest, problem })
    this.payload(manifest.payload, [from])
      .then((payload) => this.arrived(from, manifest, payload))
      .catch((error: Error) => this.dispatch({ type: 'pull-failed', manifest, reason: reasonOf(error) }))
  }

  /**
   * Returns a payload from memory, from disk or from one of the `donors`, which are peers that may have it. If the
   * payload is already arriving by gossip, this waits for it first, unless `atOnce` is set.
   */
  async payload(hash: Hash, donors: readonly PeerId[], atOnce = false): Promise<Uint8Array> {
    const local = await this.held(hash)
    if (local !== null) return local
    const isComing = this.#checking.has(hash) || (!atOnce && this.mesh.arriving(hash))
    if (isComing && !this.#payloads.has(hash)) await this.#waitForArrival(hash)
    const arrived = this.#payloads.get(hash)
    if (arrived !== undefined) return arrived
    const fetched = await this.mesh.fetch({ kind: 'payload', hash }, donors, hash, {
      atMost: maxPayloadBytes(this.format),
    })
    this.#cache(hash, fetched)
    return fetched
  }

  /** Notes that a payload will not arrive by gossip, so that callers who wait for it download it instead. */
  missed(hash: Hash): void {
    this.#wakeWaiters(hash)
  }

  /** Returns a payload from this peer's memory or disk, or null if this peer does not have it. */
  async held(hash: Hash): Promise<Uint8Array | null> {
    return this.#payloads.get(hash) ?? this.#writing.get(hash)?.[0] ?? (await this.disk.get(hash))
  }

  /** Stores a payload that the ledger refers to, then reports that it is durable. */
  async hold(payload: Hash, donors: readonly PeerId[], atOnce = false): Promise<void> {
    let bytes: Uint8Array
    try {
      bytes = await this.payload(payload, donors, atOnce)
    } catch (error) {
      return this.dispatch({ type: 'payload-failed', payload, reason: reasonOf(error) })
    }
    return this.#storeAndReport(payload, bytes, { type: 'payload-held', payload })
  }

  /**
   * Writes a payload, then reports it. Calls to `drop` during the write are ignored: the core only now learns
   * that the payload is here, and will drop it again.
   */
  async #storeAndReport(hash: Hash, bytes: Uint8Array, event: NewEvent): Promise<void> {
    this.#writing.set(hash, [...(this.#writing.get(hash) ?? []), bytes])
    try {
      await this.disk.put(hash, bytes)
    } catch (error) {
      return this.fail(error)
    } finally {
      const others = this.#writing.get(hash)?.slice(1) ?? []
      if (others.length > 0) this.#writing.set(hash, others)
      else this.#writing.delete(hash)
    }
    this.dispatch(event)
  }

  /** Discards payloads that no peer needs any more. */
  drop(payloads: readonly Hash[]): void {
    for (const payload of payloads) {
      if (this.#writing.has(payload)) continue
      this.#payloads.delete(payload)
      this.disk.delete(payload).catch(this.fail)
    }
  }

  /** Resolves once a payload that is arriving by gossip is complete or given up. */
  #waitForArrival(hash: Hash): Promise<void> {
    return new Promise((resolve) => this.#waiters.set(hash, [...(this.#waiters.get(hash) ?? []), resolve]))
  }

  #wakeWaiters(hash: Hash): void {
    for (const wake of this.#waiters.get(hash) ?? []) wake()
    this.#waiters.delete(hash)
  }

  #cache(hash: Hash, payload: Uint8Array): void {
    this.#payloads.delete(hash)
    this.#payloads.set(hash, payload)
    let bytes = 0
    for (const { length } of this.#payloads.values()) bytes += length
    for (const [old, { length }] of this.#payloads) {
      if (this.#payloads.size <= memoryLimits.payloads && bytes <= memoryLimits.bytes) break
      if (old === hash) break
      this.#payloads.delete(old)
      bytes -= length
    }
    this.#wakeWaiters(hash)
  }
}
