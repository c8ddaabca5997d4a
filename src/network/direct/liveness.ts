// Heartbeats of our own: libp2p's monitor would kill connections that are merely busy, and TCP takes a
// quarter of an hour to notice an unplugged cable.
import type { PeerId } from '../../base/ids.js'

/** Interval of heartbeats, and of checks that gossip still reaches each peer. */
const TICK_MS = 5_000
/**
 * How long a peer may be silent before it is dropped: four heartbeats, so that losing one in a burst does no
 * harm.
 */
const SILENCE_MS = 20_000

export interface LivenessOptions {
  peers(): readonly PeerId[]
  sendHeartbeat(peer: PeerId): void
  /** Whether there is a gossip stream to the peer, or it is too early for one because identify has not finished. */
  gossips(peer: PeerId): boolean
  drop(peer: PeerId, reason: string): void
}

export class Liveness {
  readonly #lastHeardMs = new Map<PeerId, number>()
  readonly #withoutGossip = new Set<PeerId>()
  #timer: NodeJS.Timeout | undefined

  constructor(
    private readonly options: LivenessOptions,
    private readonly nowMs: () => number,
  ) {}

  start(): void {
    this.#timer = setInterval(() => this.tick(), TICK_MS)
  }

  heardFrom(peer: PeerId): void {
    this.#lastHeardMs.set(peer, this.nowMs())
  }

  forget(peer: PeerId): void {
    this.#lastHeardMs.delete(peer)
    this.#withoutGossip.delete(peer)
  }

  close(): void {
    clearInterval(this.#timer)
  }

  /** Sends a heartbeat to every peer, and drops those that have fallen silent. */
  tick(): void {
    const nowMs = this.nowMs()
    for (const peer of this.options.peers()) {
      const heardMs = this.#lastHeardMs.get(peer) ?? nowMs
      this.#lastHeardMs.set(peer, heardMs)
      if (nowMs - heardMs > SILENCE_MS) {
        this.options.drop(peer, `nothing received for ${SILENCE_MS / 1000} s`)
      } else if (!this.#gossips(peer)) {
        this.options.drop(peer, 'its gossip stream is gone, and gossipsub will not open another')
      } else {
        this.options.sendHeartbeat(peer)
      }
    }
  }

  /**
   * False if the gossip stream is missing for the second time in a row. A new connection may not have one
   * yet.
   */
  #gossips(peer: PeerId): boolean {
    if (this.options.gossips(peer)) {
      this.#withoutGossip.delete(peer)
      return true
    }
    if (this.#withoutGossip.has(peer)) return false
    this.#withoutGossip.add(peer)
    return true
  }
}
