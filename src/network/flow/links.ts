// Emulates links between clusters: limits the rate and delays everything sent to a peer of another cluster.
import type { Stream } from '@libp2p/interface'
import type { PeerId } from '../../base/ids.js'
import type { SharedLink } from '../../protocol/ports/mesh.js'
import { isRelayedOutside } from '../../protocol/ports/paths.js'
import { linkBetween } from '../../protocol/swarmfile/links.js'
import type { LinkConfig } from '../../protocol/swarmfile/schema.js'

type Bytes = Parameters<Stream['send']>[0]
type Rate = Pick<LinkConfig, 'bytesPerSecond' | 'latencyMs'>
interface Packet {
  readonly stream: Stream
  readonly data: Bytes
  readonly send: Stream['send']
}

/** Bytes per stream that are waiting for its emulated link. */
const waiting = new WeakMap<Stream, number>()
export const emulatedBacklog = (stream: Stream): number => waiting.get(stream) ?? 0

/**
 * The emulated links of one peer: the cluster of every peer, and a queue for each peer in another cluster.
 */
export class Links {
  readonly #clusters = new Map<PeerId, string>()
  readonly #queues = new Map<PeerId, LinkQueue>()

  constructor(
    private readonly configs: readonly LinkConfig[],
    private cluster: string,
    private readonly sharedLine: SharedLink | null = null,
  ) {}

  /** Changes this peer's own cluster. */
  setOwnCluster(cluster: string): void {
    this.cluster = cluster
  }

  setClusterOf(peer: PeerId, cluster: string): void {
    this.#clusters.set(peer, cluster)
  }

  /** Null if the peer's cluster is unknown. */
  clusterOf(peer: PeerId): string | null {
    return this.#clusters.get(peer) ?? null
  }

  /** Whether data for this peer leaves the cluster. */
  crosses(peer: PeerId): boolean {
    return (this.clusterOf(peer) ?? this.cluster) !== this.cluster
  }

  /** Whether a connection with this remote address is relayed outside the cluster, in a run that has several. */
  isRelayedOutside(address: string): boolean {
    if (!isRelayedOutside(address, this.cluster, (peer) => this.clusterOf(peer))) return false
    for (const cluster of this.#clusters.values()) if (cluster !== this.cluster) return true
    return false
  }

  /** Sends over the emulated link, if there is one. False if the sender should wait for `drain`. */
  carry(peer: PeerId, urgent: boolean, stream: Stream, data: Bytes, send: Stream['send']): boolean {
    const link = this.#linkTo(peer)
    const queue = this.#queues.get(peer)
    if (link === null && (queue === undefined || queue.empty)) return send(data)
    return this.#queueTo(peer, link).push(urgent, stream, data, send)
  }

  /** Resolves once no data of this stream is waiting for its link. */
  async flushed(stream: Stream): Promise<void> {
    while (emulatedBacklog(stream) > 0 && stream.status === 'open') await nextEvent(stream)
  }

  forget(peer: PeerId): void {
    // Packets are lost here. A stream that lived on over another connection would deliver corrupt data.
    for (const stream of this.#queues.get(peer)?.drop() ?? [])
      stream.abort(new Error('the peer disconnected'))
    this.#queues.delete(peer)
  }

  close(): void {
    for (const queue of this.#queues.values()) queue.drop()
    this.#queues.clear()
  }

  #linkTo(peer: PeerId): Rate | null {
    const there = this.clusterOf(peer)
    return there === null ? null : linkBetween(this.configs, this.cluster, there)
  }

  /** Null if no other peer shares this peer's links. */
  #sharedLineTo(peer: PeerId): SendOnSharedLine | null {
    const { sharedLine } = this
    if (sharedLine === null) return null
    return (bytes) =>
      sharedLine(this.cluster, { name: peer, cluster: this.clusterOf(peer) ?? this.cluster }, bytes)
  }

  #queueTo(peer: PeerId, link: Rate | null): LinkQueue {
    const queue = this.#queues.getOrInsertComputed(peer, () => new LinkQueue(this.#sharedLineTo(peer)))
    if (link !== null) queue.rate = link
    return queue
  }
}

/** Resolves with the time until this many bytes have left the shared line, in ms. */
type SendOnSharedLine = (bytes: number) => Promise<number>

/** Backlog above which a stream must wait: 200 ms of a 10 Mbit/s line. */
const HIGH_WATER_BYTES = 256 * 1024

/**
 * One direction of one link. Packets are sent one after another at the link's rate, urgent ones first. On a
 * shared line, urgent packets neither wait for other peers nor take up time: real lines interleave traffic
 * packet by packet.
 */
class LinkQueue {
  rate: Rate = { bytesPerSecond: Number.POSITIVE_INFINITY, latencyMs: 0 }
  readonly #urgent: Packet[] = []
  readonly #rest: Packet[] = []
  /**
   * Packets sent but not delivered yet, ordered by arrival. They share one timer, because separate timers
   * could fire out of order.
   */
  #inTransit: { readonly packet: Packet; readonly arrivesMs: number }[] = []
  /** When the last packet has been sent completely, in ms of the monotonic clock. */
  #freeAtMs = 0
  #timer: NodeJS.Timeout | undefined
  /** Whether a packet is waiting for its turn on the shared line. */
  #isWaitingForLine = false

  constructor(private readonly sendOnSharedLine: SendOnSharedLine | null) {}

  get empty(): boolean {
    return !this.#isWaitingForLine && this.#urgent.length + this.#rest.length + this.#inTransit.length === 0
  }

  push(urgent: boolean, stream: Stream, data: Bytes, send: Stream['send']): boolean {
    waiting.set(stream, emulatedBacklog(stream) + data.byteLength)
    const packet = { stream, data, send }
    if (urgent && this.sendOnSharedLine !== null) this.#transmit(packet, performance.now())
    else (urgent ? this.#urgent : this.#rest).push(packet)
    this.#pump()
    return emulatedBacklog(stream) <= HIGH_WATER_BYTES
  }

  /** @returns the streams that lost data */
  drop(): Set<Stream> {
    clearTimeout(this.#timer)
    const inTransit = this.#inTransit.splice(0).map(({ packet }) => packet)
    const dropped = [...inTransit, ...this.#urgent.splice(0), ...this.#rest.splice(0)]
    for (const { stream, data } of dropped) waiting.set(stream, emulatedBacklog(stream) - data.byteLength)
    return new Set(dropped.map(({ stream }) => stream))
  }

  #pump(): void {
    const nowMs = performance.now()
    this.#sendReady(nowMs)
    while (this.#inTransit.length > 0 && this.#inTransit[0].arrivesMs <= nowMs) {
      deliver(this.#inTransit.shift()!.packet)
    }
    clearTimeout(this.#timer)
    const waits = !this.#isWaitingForLine && this.#urgent.length + this.#rest.length > 0
    const nextMs = Math.min(this.#inTransit[0]?.arrivesMs ?? Infinity, waits ? this.#freeAtMs : Infinity)
    if (nextMs < Infinity) this.#timer = setTimeout(() => this.#pump(), Math.ceil(nextMs - nowMs))
  }

  /** Timers have a resolution of a millisecond, so send everything that is due within the next one. */
  #sendReady(nowMs: number): void {
    while (!this.#isWaitingForLine && this.#freeAtMs < nowMs + 1) {
      const packet = this.#urgent.shift() ?? this.#rest.shift()
      if (packet === undefined) return
      if (this.sendOnSharedLine !== null) return void this.#sendWhenLineIsFree(packet, this.sendOnSharedLine)
      this.#freeAtMs =
        Math.max(this.#freeAtMs, nowMs) + (packet.data.byteLength / this.rate.bytesPerSecond) * 1000
      this.#transmit(packet, this.#freeAtMs)
    }
  }

  async #sendWhenLineIsFree(packet: Packet, sendOnSharedLine: SendOnSharedLine): Promise<void> {
    this.#isWaitingForLine = true
    const leftMs = await sendOnSharedLine(packet.data.byteLength)
    this.#isWaitingForLine = false
    this.#freeAtMs = performance.now() + leftMs
    this.#transmit(packet, this.#freeAtMs)
    this.#pump()
  }

  /**
   * Inserts a packet in order of arrival. It must not overtake its own stream, even if the link has become
   * faster since.
   */
  #transmit(packet: Packet, leftMs: number): void {
    const ahead = this.#inTransit.findLast((other) => other.packet.stream === packet.stream)
    const arrivesMs = Math.max(leftMs + this.rate.latencyMs, ahead?.arrivesMs ?? 0)
    const before = this.#inTransit.findLastIndex((other) => other.arrivesMs <= arrivesMs)
    this.#inTransit.splice(before + 1, 0, { packet, arrivesMs })
  }
}

function deliver({ stream, data, send }: Packet): void {
  waiting.set(stream, emulatedBacklog(stream) - data.byteLength)
  if (stream.writeStatus !== 'writable') return
  try {
    send(data)
  } catch {
    return // The stream closed between the check and the write. Its 'close' event handles the rest.
  }
  if (emulatedBacklog(stream) <= HIGH_WATER_BYTES) stream.dispatchEvent(new Event('drain'))
}

/** Resolves when a stream's backlog may have shrunk. */
export function nextEvent(stream: Stream): Promise<void> {
  const events = ['drain', 'idle', 'close'] as const
  return new Promise((resolve) => {
    const done = () => {
      for (const event of events) stream.removeEventListener(event, done)
      resolve()
    }
    for (const event of events) stream.addEventListener(event, done)
  })
}
