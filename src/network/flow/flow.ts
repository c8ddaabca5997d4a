// All traffic between this peer and others. Every stream is metered, kept within the budget, and sent over
// the emulated links.
import type { Connection } from '@libp2p/interface'
import type { PeerId } from '../../base/ids.js'
import type { SharedLink, Traffic } from '../../protocol/ports/mesh.js'
import type { LinkConfig } from '../../protocol/swarmfile/schema.js'
import { Budget, type Caps } from './budget.js'
import { Links } from './links.js'
import { Meter } from './meter.js'
import { TrafficCounter } from './traffic.js'

export interface FlowOptions {
  /** Links to emulate between clusters. */
  readonly links: readonly LinkConfig[]
  readonly sharedLine?: SharedLink | null
  /** This peer's own cluster, until it enters a run. */
  readonly cluster: string
  readonly caps: Caps
  readonly connectionTo: (peer: PeerId) => Connection | undefined
  /** Called whenever data arrives from a peer: it is alive. */
  readonly heardFrom: (peer: PeerId) => void
  /** Called for all data, sent or received. */
  readonly passed: (peer: PeerId, bytes: number) => void
}

export class Flow {
  readonly links: Links
  readonly budget: Budget
  readonly meter: Meter
  readonly #traffic: TrafficCounter

  constructor({ links, sharedLine, cluster, caps, connectionTo, heardFrom, passed }: FlowOptions) {
    this.links = new Links(links, cluster, sharedLine)
    this.budget = new Budget(caps, connectionTo, (stream, peer, purpose) =>
      this.meter.attach(stream, peer, purpose),
    )
    this.#traffic = new TrafficCounter((peer) => this.links.crosses(peer), passed)
    const addressOf = (peer: PeerId) => connectionTo(peer)?.remoteAddr.toString() ?? ''
    this.meter = new Meter(this.#traffic, this.links, this.budget, heardFrom, addressOf)
  }

  /** Accounts for bytes that this peer relays. Returns how long to wait before relaying more, in ms. */
  relayed(bytes: number, from: PeerId, to: PeerId): number {
    this.#traffic.relayed(from, to, bytes)
    return this.budget.relayed(bytes)
  }

  traffic(): Traffic {
    return this.#traffic.snapshot()
  }

  /** Drops the state and the queues of a disconnected peer. */
  forget(peer: PeerId): void {
    this.#traffic.forget(peer)
    this.links.forget(peer)
    this.budget.forget(peer)
  }
}
