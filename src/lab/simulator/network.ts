// The virtual network: which peers are connected, how long messages take, and which
// are lost, duplicated or delayed.

import type { Hash, PeerId } from '../../base/ids.js'
import { uniform } from '../../base/random.js'
import { maxFullMesh } from '../../protocol/core/ledger/crowd.js'
import type { Topic } from '../../protocol/core/messages.js'
import type { Purpose } from '../../protocol/ports/mesh.js'
import type { LinkQueues } from '../../protocol/swarmfile/link-queues.js'
import type { VirtualClock } from './clock.js'
import type { SimulatedPeer } from './peer.js'

export interface NetworkModel {
  /** One-way latency within a cluster and between clusters, in ms. */
  readonly latencyMs: number
  readonly betweenMs: number
  /** Maximum additional latency, uniformly distributed, which lets messages overtake each other. */
  readonly jitterMs: number
  /** Probability of losing or duplicating a gossip message. Messages on direct streams are never lost. */
  readonly loss: number
  readonly duplication: number
  /** Bandwidth for bulk data between two peers; control messages are not affected. */
  readonly bytesPerSecond: number
}

export const quietNetwork: NetworkModel = {
  latencyMs: 1,
  betweenMs: 20,
  jitterMs: 0,
  loss: 0,
  duplication: 0,
  bytesPerSecond: Number.POSITIVE_INFINITY,
}

/** Time until peers notice that a process started or died. */
const detectionMs = 1
/** Time until a blocked connection is given up, and until a lost one is retried. */
const giveUpMs = 2_200
const retryMs = 500

/** A real worker dials three, and is dialed by as many. */
const neighbours = 6

export class VirtualNetwork {
  /** Pairs of sender and receiver between which no messages get through. */
  readonly #blocked = new Set<string>()
  /** The connected peers of each peer. */
  readonly #connections = new Map<SimulatedPeer, Set<SimulatedPeer>>()
  /** Messages waiting on blocked streams. */
  readonly #held = new Map<string, (() => void)[]>()
  /** Arrival time of the latest message on each direct stream, so that later ones do not overtake it. */
  readonly #arrivals = new Map<SimulatedPeer, Map<SimulatedPeer, number>>()
  /** Each donor's latest upload of a model within its cluster. */
  readonly #uploads = new Map<SimulatedPeer, { model: Hash; to: SimulatedPeer; endsAt: number }>()

  constructor(
    /** May change while messages are in transit. */
    public model: NetworkModel,
    private readonly clock: VirtualClock,
    /** Returns a new random number in [0, 1) with every call. */
    private readonly roll: () => number,
    private readonly peers: ReadonlyMap<PeerId, SimulatedPeer>,
    /** Links from a swarm file, which take precedence over the model. */
    private readonly lines: LinkQueues,
  ) {}

  /** The number of real bytes that a simulated byte of bulk data stands for. */
  get scale(): number {
    return this.lines.scale
  }

  alive(): SimulatedPeer[] {
    return [...this.peers.values()].filter((peer) => peer.memory !== null)
  }

  /** Connects a new process to all reachable peers. */
  join(peer: SimulatedPeer): void {
    for (const other of this.alive())
      if (other !== peer && this.#mayConnect(peer, other)) this.#connectLater(peer, other, detectionMs)
  }

  /** Closes the connections of a process that died. */
  leave(peer: SimulatedPeer): void {
    for (const other of this.peers.values()) if (other !== peer) this.#disconnect(peer, other, detectionMs)
  }

  /** Blocks messages in one direction. Those already in transit still arrive. */
  block(from: SimulatedPeer, to: SimulatedPeer): void {
    this.#blocked.add(key(from, to))
    this.clock.after(giveUpMs, () => {
      if (!this.#isOpen(from, to)) this.#disconnect(from, to, 0)
    })
  }

  unblock(from: SimulatedPeer, to: SimulatedPeer): void {
    if (!this.#blocked.delete(key(from, to))) return
    const held = this.#held.get(key(from, to)) ?? []
    this.#held.delete(key(from, to))
    for (const deliver of held) deliver()
    this.#connectLater(from, to, retryMs)
  }

  isConnected(a: SimulatedPeer, b: SimulatedPeer): boolean {
    return this.#connections.get(a)?.has(b) === true
  }

  /** The peer with this id, if its process is alive and messages get through in both directions. */
  reachable(from: SimulatedPeer, id: PeerId): SimulatedPeer | undefined {
    const peer = this.peers.get(id)
    if (peer === undefined || peer.memory === null || peer.isPaused) return undefined
    return this.isConnected(from, peer) && this.#isOpen(from, peer) ? peer : undefined
  }

  /**
   * Reachable donors in the order in which a real peer asks them: those in the same process, then those in
   * the same cluster, then the rest.
   */
  nearest(peer: SimulatedPeer, donors: readonly PeerId[]): SimulatedPeer[] {
    const distance = (other: SimulatedPeer): number =>
      peer === other ? 0 : peer.device.cluster === other.device.cluster ? 1 : 2
    const inReach = donors.flatMap((id) => this.reachable(peer, id) ?? [])
    return inReach.sort((a, b) => distance(a) - distance(b))
  }

  /** Subscribers of a topic that receive messages from `from`. */
  subscribers(from: SimulatedPeer, topic: Topic): SimulatedPeer[] {
    return this.alive().filter(
      (peer) =>
        peer !== from &&
        peer.subscribes(topic) &&
        this.isConnected(from, peer) &&
        !this.#isBlocked(from, peer),
    )
  }

  /** Sends a message on a direct stream, which keeps the order and loses nothing while connected. */
  stream(from: SimulatedPeer, to: SimulatedPeer, bytes: number, deliver: () => void): void {
    if (!this.isConnected(from, to)) return
    this.#count(from, to, 'control', bytes)
    const arrive = () => {
      const { now } = this.clock
      const latest = this.#arrivals.getOrInsertComputed(from, () => new Map())
      const arrivesMs = Math.max(now + this.#delayMs(from, to), latest.get(to) ?? 0)
      latest.set(to, arrivesMs)
      this.clock.after(arrivesMs - now, deliver)
    }
    if (this.#isBlocked(from, to)) this.#held.getOrInsert(key(from, to), []).push(arrive)
    else arrive()
  }

  /** Sends bulk data that nobody has requested. It is lost if the way is blocked. */
  push(from: SimulatedPeer, to: SimulatedPeer, sent: number, deliver: () => void): void {
    const bytes = sent * this.lines.scale
    this.#count(from, to, 'bulk', bytes)
    if (!this.#isBlocked(from, to))
      this.clock.after(this.#delayMs(from, to) + this.#bulkMs(from, to, bytes), deliver)
  }

  /**
   * The delays after which copies of a gossip message arrive: none if it is lost, two if it is duplicated.
   *
   * @param bulk additional bytes that have to queue for the link
   */
  gossipDelaysMs(from: SimulatedPeer, to: SimulatedPeer, bytes: number, bulk = 0): number[] {
    const payload = bulk * this.lines.scale
    this.#count(from, to, 'gossip', bytes + payload)
    if (this.model.loss > 0 && this.roll() < this.model.loss) return []
    const isDuplicated = this.model.duplication > 0 && this.roll() < this.model.duplication
    const delayMs = () => this.#delayMs(from, to) + this.#bulkMs(from, to, payload)
    return isDuplicated ? [delayMs(), delayMs()] : [delayMs()]
  }

  /**
   * Time to fetch data. Real peers that download the same model at once pass its chunks to each other, so here each
   * uses the uplink of the one that asked before it.
   *
   * @param model the digest of the data, if it is a model
   */
  fetchMs(from: SimulatedPeer, to: SimulatedPeer, bytes: number, model: Hash | null = null): number {
    if (model === null || this.lines.between(from.device, to.device)?.within === undefined)
      return this.#transferMs(from, to, bytes)
    const { now } = this.clock
    const earlier = this.#uploads.get(from)
    const ms =
      earlier?.model === model && earlier.endsAt > now && this.reachable(to, earlier.to.id)
        ? Math.max(earlier.endsAt - now, this.#transferMs(earlier.to, to, bytes))
        : this.#transferMs(from, to, bytes)
    this.#uploads.set(from, { model, to, endsAt: now + ms })
    return ms
  }

  /** A round trip plus the time on the line. */
  #transferMs(from: SimulatedPeer, to: SimulatedPeer, sent: number): number {
    const bytes = sent * this.lines.scale
    this.#count(from, to, 'bulk', bytes)
    return this.#delayMs(from, to) + this.#delayMs(to, from) + this.#bulkMs(from, to, bytes)
  }

  #bulkMs(from: SimulatedPeer, to: SimulatedPeer, bytes: number): number {
    if (from === to) return 0
    return this.lines.carryMs(from.device, to.device, bytes, this.clock.now, this.model.bytesPerSecond)
  }

  /** Counts bytes at the time when they pass the link, which may be long after they were sent. */
  #count(from: SimulatedPeer, to: SimulatedPeer, purpose: Purpose, bytes: number): void {
    if (from === to) return
    const [sender, receiver] = [from.device, to.device]
    const { now } = this.clock
    const passage = this.lines.counted(sender, receiver, bytes, now, this.model.bytesPerSecond)
    const isCrossing = sender.cluster !== receiver.cluster
    const transfer = { purpose, bytes, isCrossing, passage, sentAtMs: now }
    from.meter.sent(transfer)
    to.meter.received(transfer)
  }

  /** In a crowd, a plain worker has only a few others as neighbours. */
  #mayConnect({ device: a }: SimulatedPeer, { device: b }: SimulatedPeer): boolean {
    if (this.peers.size <= maxFullMesh || a.role !== 'worker' || b.role !== 'worker') return true
    const words = [a.name, b.name].sort().join(' ')
    return uniform(0, ...Array.from(words, (letter) => letter.charCodeAt(0))) < neighbours / this.peers.size
  }

  #connectLater(a: SimulatedPeer, b: SimulatedPeer, inMs: number): void {
    const [memoryA, memoryB] = [a.memory, b.memory]
    this.clock.after(inMs, () => {
      if (memoryA === null || memoryB === null || a.memory !== memoryA || b.memory !== memoryB) return
      if (this.isConnected(a, b) || !this.#isOpen(a, b) || !this.#mayConnect(a, b)) return
      // A peer that was turned away has exited. Its state is only kept to be inspected.
      if (a.outcome === 'turned-away' || b.outcome === 'turned-away') return
      this.#connections.getOrInsert(a, new Set()).add(b)
      this.#connections.getOrInsert(b, new Set()).add(a)
      a.memory?.connected(b.id)
      b.memory?.connected(a.id)
    })
  }

  #disconnect(a: SimulatedPeer, b: SimulatedPeer, inMs: number): void {
    if (!this.isConnected(a, b)) return
    this.#connections.get(a)?.delete(b)
    this.#connections.get(b)?.delete(a)
    for (const direction of [key(a, b), key(b, a)]) this.#held.delete(direction)
    for (const [peer, other] of [
      [a, b],
      [b, a],
    ]) {
      const { memory } = peer
      const { id } = other
      if (memory === null) continue
      this.clock.after(inMs, () => {
        if (peer.memory === memory && !this.isConnected(peer, other)) memory.disconnected(id)
      })
    }
  }

  #isBlocked(from: SimulatedPeer, to: SimulatedPeer): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(key(from, to))
  }

  #isOpen(a: SimulatedPeer, b: SimulatedPeer): boolean {
    return !this.#isBlocked(a, b) && !this.#isBlocked(b, a)
  }

  #delayMs(from: SimulatedPeer, to: SimulatedPeer): number {
    const { latencyMs, betweenMs, jitterMs } = this.model
    const usual = from.device.cluster === to.device.cluster ? latencyMs : betweenMs
    const least = this.lines.between(from.device, to.device)?.latencyMs ?? usual
    return jitterMs === 0 ? least : least + jitterMs * this.roll()
  }
}

const key = (from: SimulatedPeer, to: SimulatedPeer): string => `${from.name} ${to.name}`
