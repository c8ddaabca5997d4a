// Keeps track of the peers of this run that are connected and admitted, and reports when they come and go.
// Relays that do nothing else do not count.
import type { Connection } from '@libp2p/interface'
import { type PeerId, peerId } from '../../base/ids.js'
import type { Connections } from '../connections.js'
import { HELLO_PROTOCOL } from '../direct/hello.js'
import { bestOf } from '../reach/paths.js'
import type { AdmissionControl } from './admission-control.js'

export interface ConnectedPeersOptions {
  /** Null if any peer that connects is admitted. */
  readonly admissionControl: AdmissionControl | null
  /** Whether a peer was configured as a relay. */
  readonly isRelay: (peer: PeerId) => boolean
  readonly connections: Connections
  /** Called when any peer is admitted, including relays. */
  readonly admitted: (peer: PeerId, connections: readonly Connection[]) => void
  readonly peerConnected: (peer: PeerId) => void
  readonly peerDisconnected: (peer: PeerId) => void
}

export class ConnectedPeers {
  /**
   * Connected relays that take no part in a run. A configured relay counts as one until it turns out to be a
   * member.
   */
  readonly #relaysOnly = new Set<PeerId>()
  #isClosed = false

  constructor(private readonly options: ConnectedPeersOptions) {}

  /** All admitted peers, without those that only relay. */
  peers(): readonly PeerId[] {
    const connected = this.options.connections.peers()
    return connected.filter((peer) => this.#isAdmitted(peer) && !this.#relaysOnly.has(peer))
  }

  /** The best connection to an admitted peer. */
  connectionTo(peer: PeerId): Connection | undefined {
    return this.#isAdmitted(peer) ? bestOf(this.options.connections.to(peer)) : undefined
  }

  /** Called for every new connection. */
  opened(connection: Connection): void {
    const { admissionControl, isRelay, connections } = this.options
    const peer = peerId(connection.remotePeer.toString())
    admissionControl?.opened(connection)
    if (isRelay(peer) || this.#isAdmitted(peer)) void connections.identify(connection)
  }

  connected(peer: PeerId): void {
    const { admissionControl } = this.options
    if (admissionControl === null) this.admitted(peer)
    else admissionControl.connected(peer)
  }

  /** Called once a peer is both connected and admitted. */
  admitted(peer: PeerId): void {
    const { admissionControl, connections, admitted, isRelay, peerConnected } = this.options
    const open = connections.to(peer)
    // Without admission control, every connection is identified as it opens.
    if (admissionControl !== null) for (const connection of open) void connections.identify(connection)
    admitted(peer, open)
    if (isRelay(peer)) this.#relaysOnly.add(peer)
    else peerConnected(peer)
  }

  /** A peer that does not support hello takes no part in any run. */
  identified(peer: PeerId, protocols: readonly string[]): void {
    const wasRelayOnly = this.#relaysOnly.has(peer)
    const isRelayOnly = !protocols.includes(HELLO_PROTOCOL)
    if (isRelayOnly === wasRelayOnly || this.#isClosed) return
    if (isRelayOnly) {
      this.#relaysOnly.add(peer)
      this.options.peerDisconnected(peer)
    } else {
      this.#relaysOnly.delete(peer)
      this.options.peerConnected(peer)
    }
  }

  disconnected(peer: PeerId): void {
    const wasAdmitted = this.#isAdmitted(peer)
    this.options.admissionControl?.disconnected(peer)
    if (!this.#relaysOnly.delete(peer) && wasAdmitted && !this.#isClosed) this.options.peerDisconnected(peer)
  }

  /** Stops reporting peers that connect or disconnect. */
  close(): void {
    this.#isClosed = true
  }

  #isAdmitted(peer: PeerId): boolean {
    return this.options.admissionControl?.isAdmitted(peer) ?? true
  }
}
