// Checks on a peer once a second: carries out its user's requests, publishes its status, and issues warnings.

import { PeerWarnings, type WarningParts } from './peer-warnings.js'
import { StatusPublisher } from './status-publisher.js'
import { carryOutRequests, type RequestParts } from './user-requests.js'

const everyMs = 1_000

export class Monitor {
  readonly status: StatusPublisher
  readonly warnings: PeerWarnings
  readonly #timer: NodeJS.Timeout

  constructor(peer: RequestParts & WarningParts & { readonly checkAddresses: () => void }) {
    this.status = new StatusPublisher(peer)
    this.warnings = new PeerWarnings(peer, this.status)
    this.#timer = setInterval(() => {
      carryOutRequests(peer)
      peer.checkAddresses()
      this.warnings.look(this.status.publish())
    }, everyMs)
  }

  /** Resolves once the status file is up to date. */
  close(): Promise<void> {
    clearInterval(this.#timer)
    return this.status.close()
  }
}
