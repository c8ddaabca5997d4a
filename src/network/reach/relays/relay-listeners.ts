// Keeps a single listener per relay. libp2p would create and keep a new one for every attempt, even if it
// fails.
import type { Listener } from '@libp2p/interface'
import type { TransportManager } from '@libp2p/interface-internal'
import type { Multiaddr } from '@multiformats/multiaddr'
import { peerOf } from '../reconnect-queue.js'

export class RelayListeners {
  /** By the relay's peer id. */
  readonly #listeners = new Map<string, Listener>()

  constructor(private readonly transports: Pick<TransportManager, 'listen' | 'getListeners'>) {}

  /**
   * Reserves a slot at a relay.
   *
   * @param address the relay's address, ending in `/p2p-circuit`
   */
  async listen(address: Multiaddr): Promise<void> {
    const relay = peerOf(address.decapsulate('/p2p-circuit').toString()) ?? address.toString()
    const known = this.#listeners.get(relay)
    if (known !== undefined) return known.listen(address)
    const before = new Set(this.transports.getListeners())
    const listening = this.transports.listen([address])
    const made = this.transports.getListeners().find((listener) => !before.has(listener))
    if (made !== undefined) this.#listeners.set(relay, made)
    await listening
  }
}
