// Keeps in touch with other peers: dials and redials them, decides whom to admit, and drops those that fall
// silent.
import type { Connection } from '@libp2p/interface'
import type { PeerId } from '../base/ids.js'
import type { AdmissionPolicy } from '../protocol/ports/admission.js'
import type { MeshHandlers } from '../protocol/ports/mesh.js'
import type { Attempt } from '../protocol/ports/paths.js'
import { leadsToSelf } from './address.js'
import { AdmissionControl } from './admission/admission-control.js'
import { ConnectedPeers } from './admission/connected-peers.js'
import type { Gater } from './admission/connection-gater.js'
import { JoinProtocol } from './admission/join-protocol.js'
import type { Connections } from './connections.js'
import { Liveness, type LivenessOptions } from './direct/liveness.js'
import type { Meter } from './flow/meter.js'
import { Attempts } from './reach/attempts.js'
import { Dialer } from './reach/dialer.js'
import { peerOf, ReconnectQueue } from './reach/reconnect-queue.js'

export interface PeerManagerOptions {
  readonly self: PeerId
  readonly connections: Connections
  readonly gater: Gater
  readonly meter: Meter
  /** Decides who may join; null if any peer that connects may. */
  readonly admissionPolicy: AdmissionPolicy | null
  /** Addresses of the relays through which this peer is reached. */
  readonly relays: readonly string[]
  /** This peer's own addresses. */
  readonly addresses: () => readonly string[]
  readonly handlers: Pick<MeshHandlers, 'hello' | 'connected' | 'disconnected' | 'revoked' | 'refused'>
  readonly heartbeats: Pick<LivenessOptions, 'sendHeartbeat' | 'gossips'>
  /** Connects to a peer through another member. Resolves with whether that worked. */
  readonly detour: (peer: PeerId) => Promise<boolean>
  /** Called after every attempt to dial an address. */
  readonly attempted: (attempt: Attempt) => void
  /** Called when a peer sends data that cannot be parsed. */
  readonly malformed: (from: PeerId, what: string, error: unknown) => void
}

export class PeerManager {
  readonly attempts: Attempts
  readonly reconnectQueue: ReconnectQueue
  /** Null if any peer that connects is admitted. */
  readonly admissionControl: AdmissionControl | null
  readonly connectedPeers: ConnectedPeers
  readonly joinProtocol: JoinProtocol
  readonly dialer: Dialer
  readonly #liveness: Liveness

  constructor(parts: PeerManagerOptions) {
    const { self, connections, gater, meter, admissionPolicy, relays, handlers, heartbeats, malformed } =
      parts
    const isRelay = (peer: PeerId) => relays.some((relay) => peerOf(relay) === peer)
    const drop = (peer: PeerId, reason: string) => connections.drop(peer, reason)
    this.attempts = new Attempts(parts.attempted)
    this.reconnectQueue = new ReconnectQueue({
      self,
      isConnected: (peer) => connections.has(peer),
      connected: () => connections.peers(),
      mayDial: (peer) => gater.mayDial(peer),
      isOwn: (address) => leadsToSelf(address, parts.addresses()),
      dial: (address, signal, onAnswer) =>
        connections.dial(address, {
          signal,
          onProgress: ({ type }) => type.startsWith('upgrader:') && onAnswer(),
        }),
      detour: parts.detour,
      attempted: (attempt) => this.attempts.note(attempt),
    })
    this.admissionControl =
      admissionPolicy === null
        ? null
        : new AdmissionControl({
            policy: admissionPolicy,
            gater,
            meter,
            self,
            isRelay,
            connectionTo: (peer) => this.connectedPeers.connectionTo(peer),
            hangUp: drop,
            admitted: (peer) => this.connectedPeers.admitted(peer),
            revoked: (by, reason) => handlers.revoked(by, reason),
            refused: (from, reason) => handlers.refused(from, 'peer', reason),
            malformed: (from, error) => malformed(from, 'admission request', error),
          })
    this.connectedPeers = new ConnectedPeers({
      admissionControl: this.admissionControl,
      isRelay,
      connections,
      admitted: (peer, open) => this.#admitted(peer, open),
      peerConnected: (peer) => {
        this.heardFrom(peer)
        handlers.connected(peer)
      },
      peerDisconnected: (peer) => handlers.disconnected(peer),
    })
    const { attempts, reconnectQueue, admissionControl, connectedPeers } = this
    // Members send a visitor neither heartbeats nor gossip.
    const options = {
      ...heartbeats,
      peers: () => (admissionPolicy?.isVisitor ? [] : connectedPeers.peers()),
      drop,
    }
    this.#liveness = new Liveness(options, () => performance.now())
    this.joinProtocol = new JoinProtocol({
      admissionControl,
      gater,
      meter,
      connections,
      connectedPeers,
      isRelay,
      handlers,
      malformed: (from, error) => malformed(from, 'hello', error),
    })
    this.dialer = new Dialer({
      connections,
      connectedPeers,
      gater,
      admissionControl,
      reconnectQueue,
      attempts,
    })
  }

  /** @param bootstrap addresses to dial until a peer answers */
  start(bootstrap: readonly string[]): void {
    this.#liveness.start()
    for (const address of bootstrap) this.reconnectQueue.addBootstrap(address)
  }

  /** Called whenever data arrives from a peer: it is alive. */
  heardFrom(peer: PeerId): void {
    this.#liveness.heardFrom(peer)
  }

  disconnected(peer: PeerId): void {
    this.#liveness.forget(peer)
    this.reconnectQueue.disconnected(peer)
    this.connectedPeers.disconnected(peer)
  }

  /** Stops dialing, and stops reporting peers that connect or disconnect. */
  close(): void {
    this.connectedPeers.close()
    this.reconnectQueue.close()
    this.admissionControl?.close()
    this.#liveness.close()
  }

  #admitted(peer: PeerId, connections: readonly Connection[]): void {
    this.heardFrom(peer)
    for (const { direction, remoteAddr } of connections) {
      if (direction === 'outbound') this.reconnectQueue.markReached(peer, remoteAddr.toString())
    }
    this.reconnectQueue.connected(peer)
  }
}
