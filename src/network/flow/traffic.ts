// Counts application bytes by purpose, and how many of them crossed between clusters.
import type { PeerId } from '../../base/ids.js'
import type { Purpose, Traffic } from '../../protocol/ports/mesh.js'

interface Passed {
  sent: number
  received: number
}

const nothingPassed = (): Passed => ({ sent: 0, received: 0 })

export class TrafficCounter {
  readonly #sent: Record<Purpose, number> = { control: 0, gossip: 0, bulk: 0 }
  readonly #received: Record<Purpose, number> = { control: 0, gossip: 0, bulk: 0 }
  /** Traffic per connected peer, because a peer's cluster may become known only after its first messages. */
  readonly #with = new Map<PeerId, Passed>()
  /** Inter-cluster traffic of peers that have disconnected, and that of relays. */
  readonly #crossed = nothingPassed()

  constructor(
    private readonly crosses: (peer: PeerId) => boolean,
    /** Called for all data, sent or received. */
    private readonly passed: (peer: PeerId, bytes: number) => void,
  ) {}

  /** @param isRelayedOutside whether the bytes pass a relay outside the cluster, and so cross wherever the peer is */
  sent(peer: PeerId, purpose: Purpose, bytes: number, isRelayedOutside: boolean): void {
    this.#sent[purpose] += bytes
    const passed = isRelayedOutside ? this.#crossed : this.#between(peer)
    passed.sent += bytes
    this.passed(peer, bytes)
  }

  received(peer: PeerId, purpose: Purpose, bytes: number, isRelayedOutside: boolean): void {
    this.#received[purpose] += bytes
    const passed = isRelayedOutside ? this.#crossed : this.#between(peer)
    passed.received += bytes
    this.passed(peer, bytes)
  }

  /** Counts what this peer relays. If one end is in its own cluster, that peer has counted the bytes. */
  relayed(from: PeerId, to: PeerId, bytes: number): void {
    if (!this.crosses(from) || !this.crosses(to)) return
    this.#crossed.sent += bytes
    this.#crossed.received += bytes
  }

  /** Called when a peer disconnects. */
  forget(peer: PeerId): void {
    const { sent, received } = this.#between(peer)
    this.#with.delete(peer)
    if (!this.crosses(peer)) return
    this.#crossed.sent += sent
    this.#crossed.received += received
  }

  snapshot(): Traffic {
    const across = [...this.#with].flatMap(([peer, passed]) => (this.crosses(peer) ? [passed] : []))
    const all = [this.#crossed, ...across]
    return {
      sent: { ...this.#sent },
      received: { ...this.#received },
      interClusterSent: all.reduce((sum, { sent }) => sum + sent, 0),
      interClusterReceived: all.reduce((sum, { received }) => sum + received, 0),
    }
  }

  #between(peer: PeerId): Passed {
    return this.#with.getOrInsertComputed(peer, nothingPassed)
  }
}
