// Dials on request: an address that the user entered, or a peer that something is needed from.
import type { Connection } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { type PeerId, peerId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { withoutSecret } from '../../protocol/ports/paths.js'
import { addressFrom, incomplete } from '../address.js'
import type { AdmissionControl } from '../admission/admission-control.js'
import type { ConnectedPeers } from '../admission/connected-peers.js'
import type { Gater } from '../admission/connection-gater.js'
import type { Connections } from '../connections.js'
import { dialFailure } from '../errors.js'
import { isWorthDialing } from '../transports.js'
import { type Attempts, beginAttempt } from './attempts.js'
import type { ReconnectQueue } from './reconnect-queue.js'

export interface DialerOptions {
  readonly connections: Connections
  readonly connectedPeers: ConnectedPeers
  readonly gater: Gater
  /** Null if any peer that connects is admitted. */
  readonly admissionControl: AdmissionControl | null
  readonly reconnectQueue: ReconnectQueue
  readonly attempts: Attempts
}

export class Dialer {
  constructor(private readonly parts: DialerOptions) {}

  /** @throws UserError with the reason and the address */
  async dialAddress(given: string, isExact = false): Promise<PeerId> {
    const address = withoutSecret(given)
    const { connections, reconnectQueue, attempts } = this.parts
    const target = addressFrom(address)
    const ended = beginAttempt({ peer: null, address, by: 'ticket' })
    try {
      const { remotePeer } = await (isExact ? connections.dialExactly(target) : connections.dial(target))
      const peer = peerId(remotePeer.toString())
      reconnectQueue.markReached(peer, address)
      attempts.note({ ...ended('connected'), peer })
      return peer
    } catch (error) {
      attempts.note(ended('failed', dialFailure(error)))
      if (error instanceof Error && error.name === 'NoValidAddressesError') throw incomplete(address)
      throw new UserError(
        'network',
        `cannot reach ${address}: ${dialFailure(error)}`,
        'check that the peer is running, that the address is current, and that no firewall is in between',
        { cause: error },
      )
    }
  }

  /**
   * Returns a connection to a peer that admits this one. If there is none, dials these addresses as well as
   * the known ones.
   */
  async connectTo(peer: PeerId, addresses: readonly string[]): Promise<Connection> {
    const { connections, connectedPeers, gater, admissionControl, reconnectQueue } = this.parts
    const connection = connectedPeers.connectionTo(peer)
    if (connection !== undefined) return connection
    if (gater.isBanned(peer)) throw new Error('it is banned')
    const known = reconnectQueue
      .dialAddresses(peer, addresses)
      .filter((address) => isWorthDialing(String(address)))
    const dialed = await connections.dial(known.length > 0 ? known : peerIdFromString(peer))
    if (admissionControl !== null && !(await admissionControl.waitForAdmission(peer)))
      throw new Error('it does not admit this peer')
    return dialed
  }
}
