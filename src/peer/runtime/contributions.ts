// Payloads of contributions: received, checked, stored if the outer state depends on them, and served.

import type { Hash, PeerId } from '../../base/ids.js'
import type { NewEvent } from '../../protocol/core/events.js'
import type { Manifest } from '../../protocol/core/messages.js'
import { Sketcher } from '../../protocol/vectors/sketch.js'
import type { Dispatch } from './driver.js'
import { formatProblem, maxPayloadBytes, type PayloadFormat, payloadProblem } from './payload-check.js'
import { reasonOf } from './reason.js'
import type { SwarmMesh } from './swarm-mesh.js'
import type { World } from './world.js'

/** Limits on payloads in memory. The newest always stays, and replicas have older ones on disk. */
const memoryLimits = { payloads: 32, bytes: 256 * 2 ** 20 } as const

/** Where a replica stores payloads until a snapshot covers them. */
export interface DurablePayloads {
  put(hash: Hash, bytes: Uint8Array): Promise<void>
  get(hash: Hash): Promise<Uint8Array | null>
  delete(hash: Hash): Promise<void>
}

export class Contributions {
  readonly #payloads = new Map<Hash, Uint8Array>()
  /** Payloads being written to disk, each once for every pending write. In a burst they are nowhere else. */
  readonly #writing = new Map<Hash, readonly Uint8Array[]>()
  /** Payloads that have arrived and are being checked. On a slow link, the entry that names one comes right behind it. */
  readonly #checking = new Set<Hash>()
  /** Callbacks waiting for payloads that are arriving by gossip, called when one is complete or given up. */
  readonly #waiters = new Map<Hash, (() => void)[]>()

  constructor(
    private readonly mesh: Pick<SwarmMesh, 'arriving' | 'fetch'>,
    private readonly format: PayloadFormat,
    private readonly disk: DurablePayloads,
    private readonly dispatch: Dispatch,
    private readonly fail: (error: unknown) => void,
    private readonly world: Pick<World, 'yieldToEventLoop'>,
  ) {}

  /** Whether a contribution to this run may have this format and size. */
  fits(manifest: Manifest): boolean {
    return formatProblem(manifest, this.format) === null
  }

  /** All chunks have arrived. The payload is checked, then stored, and only then reported to the core. */
  async arrived(from: PeerId, manifest: Manifest, payload: Uint8Array): Promise<void> {
    const sketcher = this.format.isWatched ? new Sketcher(this.format.parameters) : undefined
    this.#checking.add(manifest.payload)
    const problem = await payloadProblem(manifest, payload, this.format, this.world, sketcher)
    this.#checking.delete(manifest.payload)
    if (problem === null) {
      this.#keep(manifest.payload, payload)
      const sketch = sketcher?.sketch()
      const event = { type: 'contribution', from, manifest, problem, ...(sketch && { sketch }) } as const
      return this.#tellDurable(manifest.payload, payload, event)
    }
    this.#wake(manifest.payload)
    this.dispatch({ type: 'contribution', from, manifest, problem })
  }

  /** Offers this peer's own contribution, which others may pull until its verdict is known. */
  offer(manifest: Manifest, payload: Uint8Array): void {
    this.#keep(manifest.payload, payload)
  }

  pull(from: PeerId, manifest: Manifest): void {
    const problem = formatProblem(manifest, this.format)
    if (problem !== null) return this.dispatch({ type: 'contribution', from, manifest, problem })
    this.payload(manifest.payload, [from])
      .then((payload) => this.arrived(from, manifest, payload))
      .catch((error: Error) => this.dispatch({ type: 'pull-failed', manifest, reason: reasonOf(error) }))
  }

  /** The bytes of a committed contribution, from memory, from disk or from one of the donors. */
  async payload(hash: Hash, donors: readonly PeerId[], atOnce = false): Promise<Uint8Array> {
    const here = await this.held(hash)
    if (here !== null) return here
    const isComing = this.#checking.has(hash) || (!atOnce && this.mesh.arriving(hash))
    if (isComing && !this.#payloads.has(hash)) await this.#gossip(hash)
    const arrived = this.#payloads.get(hash)
    if (arrived !== undefined) return arrived
    const fetched = await this.mesh.fetch({ kind: 'payload', hash }, donors, hash, {
      atMost: maxPayloadBytes(this.format),
    })
    this.#keep(hash, fetched)
    return fetched
  }

  /** A payload will not arrive by gossip, so those waiting for it fetch it instead. */
  missed(hash: Hash): void {
    this.#wake(hash)
  }

  /** A payload from this peer's own memory or disk; null if it has none. */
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
    return this.#tellDurable(payload, bytes, { type: 'payload-held', payload })
  }

  /** Stores a payload that this peer itself made from the outer state. It is durable once this resolves. */
  own(payload: Hash, bytes: Uint8Array): Promise<void> {
    this.#keep(payload, bytes)
    return this.#tellDurable(payload, bytes, { type: 'payload-held', payload })
  }

  /**
   * Writes a payload, then reports it. Calls to `drop` during the write are ignored: the core only now learns
   * that the payload is here, and will drop it again.
   */
  async #tellDurable(hash: Hash, bytes: Uint8Array, event: NewEvent): Promise<void> {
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
  #gossip(hash: Hash): Promise<void> {
    return new Promise((resolve) => this.#waiters.set(hash, [...(this.#waiters.get(hash) ?? []), resolve]))
  }

  #wake(hash: Hash): void {
    for (const wake of this.#waiters.get(hash) ?? []) wake()
    this.#waiters.delete(hash)
  }

  #keep(hash: Hash, payload: Uint8Array): void {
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
    this.#wake(hash)
  }
}
