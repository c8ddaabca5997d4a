// Keeps a single listener per relay. libp2p would create one for every attempt, and its reservation store would
// keep them all.
import type { Listener } from '@libp2p/interface'
import type { TransportManager } from '@libp2p/interface-internal'
import type { Multiaddr } from '@multiformats/multiaddr'
import { peerOf } from '../reconnect-queue.js'

/** The private field in which libp2p's transport manager has its listeners, by transport. */
interface Internals {
  readonly listeners: ReadonlyMap<string, Listener[]>
}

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
    if (made === undefined) return listening
    this.#listeners.set(relay, made)
    // libp2p drops a listener whose first attempt fails, and would not advertise the addresses that it gets later.
    const { listeners } = this.transports as unknown as Internals
    const tracked = [...listeners.values()].find((list) => list.includes(made))!
    try {
      await listening
    } catch (error) {
      if (!tracked.includes(made)) tracked.push(made)
      throw error
    }
  }
}
