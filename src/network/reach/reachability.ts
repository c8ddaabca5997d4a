// Keeps this peer reachable from other networks: holds relay reservations, finds members through the DHT, and
// replaces relayed connections with direct ones.

import { setTimeout as pause } from 'node:timers/promises'
import type { Connection, PeerInfo } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Libp2p } from 'libp2p'
import { type PeerId, peerId, type RunId } from '../../base/ids.js'
import { type AddressSource, type PeerPath, withoutSecret, withSecret } from '../../protocol/ports/paths.js'
import type { ConnectedPeers } from '../admission/connected-peers.js'
import { messageOf } from '../errors.js'
import type { Links } from '../flow/links.js'
import type { Attempts } from './attempts.js'
import { type Certificate, CertificateWatch } from './certificate.js'
import { dialExactly } from './exact-dialer.js'
import { listenOnIpv6 } from './ipv6-listeners.js'
import type { PathThroughput } from './path-throughput.js'
import { ownIps, pathKind, portOf } from './paths.js'
import type { Reach } from './reach.js'
import { type MemberConnections, MemberRelays } from './relays/member-relays.js'
import { RelayListeners } from './relays/relay-listeners.js'
import { showSecret } from './relays/relay-secret.js'
import { Reservations } from './relays/reservations.js'
import { RunDiscovery } from './run-discovery.js'
import { StaleConnections } from './stale-connections.js'
import { type StunResponder, startStun } from './stun.js'
import { Upgrades } from './upgrades.js'

/** How long an unresponsive relay may delay the start of a peer. */
const RELAY_TIMEOUT_MS = 4_000

export interface ReachabilityOptions {
  readonly node: Libp2p
  readonly reach: Reach
  /** Null if dial attempts are not recorded. */
  readonly attempts: Attempts | null
  readonly found: (peer: PeerInfo, by: AddressSource) => void
  /** Members of the same run; null if this node is in no run. */
  readonly members: MemberConnections | null
  /** Moves long-lived streams to this connection. */
  readonly moved: (connection: Connection) => void
  /** Called when peers that were lost may be reachable again. */
  readonly retryPeers: () => void
  readonly log: (message: string) => void
}

export class Reachability {
  readonly #reservations: Reservations
  readonly #upgrades: Upgrades
  readonly #staleConnections: StaleConnections
  readonly #networkChanges: NetworkChanges
  #listeners: RelayListeners | null = null
  #runDiscovery: RunDiscovery | null = null
  #hasIpv6 = false
  #stun: StunResponder | null = null
  #certificate: CertificateWatch | null = null

  constructor(private readonly options: ReachabilityOptions) {
    const { node, reach, members, attempts, moved, log } = options
    const relays =
      members === null || reach.options.relayBytesPerSecond === null
        ? null
        : new MemberRelays(
            members,
            (address) => this.#confirmAddress(address),
            () => void this.#reservations.check(),
            () => performance.now(),
          )
    this.#reservations = new Reservations(
      reach.options.relays.map(withoutSecret),
      {
        listen: async (address) => {
          if (reach.parts === null) return
          this.#listeners ??= new RelayListeners(reach.parts.transportManager)
          await showSecret(
            node,
            withSecret(String(address.decapsulate('/p2p-circuit')), reach.options.relays),
          )
          await this.#listeners.listen(address)
        },
        addresses: () => node.getMultiaddrs().map(String),
        members: () => relays?.candidates() ?? [],
        log,
        warn: reach.options.warn,
      },
      () => performance.now(),
    )
    this.#upgrades = new Upgrades(
      {
        connections: (peer) =>
          node.getConnections().filter(({ remotePeer }) => peerId(remotePeer.toString()) === peer),
        dial: (...call) => dialExactly(node, ...call),
        moved,
        attempted: (attempt) => attempts?.note(attempt),
      },
      reach.noWebRtc === null,
    )
    this.#staleConnections = new StaleConnections({ connections: () => node.getConnections(), moved, log })
    this.#networkChanges = new NetworkChanges(
      () => void this.#staleConnections.checkAll(),
      () => void this.#networkJoined(),
    )
  }

  /** Called once the node listens. Resolves after the relays have had time to answer. */
  async start(): Promise<void> {
    const { reach, node, found, members, log } = this.options
    if (reach.noWebRtc !== null) log(reach.noWebRtc)
    await this.#listenOnIpv6()
    this.#trustOwnAddresses()
    this.#runDiscovery = new RunDiscovery(
      node.contentRouting,
      (peer) => found(peer, 'dht'),
      () => (members?.connections().length ?? 0) > 0,
      log,
    )
    if (reach.options.relayBytesPerSecond !== null) await this.#startStunServer()
    this.#watchCertificate()
    this.#networkChanges.start()
    const reserved = this.#reservations.start()
    if (reach.options.relays.length > 0)
      await Promise.race([reserved, pause(RELAY_TIMEOUT_MS, undefined, { ref: false })])
  }

  /** Called for every new connection. */
  opened(connection: Connection): void {
    this.#upgrades.opened(connection)
    void this.#staleConnections.opened(connection)
  }

  /** Called when a peer has announced its addresses. */
  learned(peer: PeerId, addresses: readonly Multiaddr[]): void {
    void this.#upgrades.learned(peer, addresses)
  }

  forget(peer: PeerId): void {
    this.#upgrades.forget(peer)
  }

  seek(run: RunId): void {
    const { reach, members } = this.options
    this.#runDiscovery?.seek(run)
    reach.internet?.seek(run, () => (members?.connections().length ?? 0) > 0)
  }

  isPunching(): boolean {
    return this.options.reach.internet?.isPunching() ?? false
  }

  enter(run: RunId): void {
    this.#runDiscovery?.enter(run)
    this.options.reach.internet?.enter(run)
  }

  /** The relays through which this peer is reached. */
  relays(): readonly string[] {
    return this.#reservations.held()
  }

  close(): void {
    this.#networkChanges.close()
    this.#reservations.close()
    this.#upgrades.close()
    this.#runDiscovery?.close()
    this.#stun?.close()
    this.#certificate?.close()
  }

  async #listenOnIpv6(): Promise<void> {
    const { reach, log } = this.options
    if (this.#hasIpv6 || reach.parts === null || !ownIps().some((ip) => ip.includes(':'))) return
    this.#hasIpv6 = true
    await listenOnIpv6(reach.parts.transportManager, reach.listen, log)
  }

  async #networkJoined(): Promise<void> {
    await this.#listenOnIpv6()
    this.#trustOwnAddresses()
    this.#reservations.retryAll()
    this.options.retryPeers()
  }

  /**
   * Advertises this machine's public addresses at once. libp2p would wait until four other peers have
   * confirmed them.
   */
  #trustOwnAddresses(): void {
    const addresses = this.options.reach.parts?.addressManager
    for (const { multiaddr, type, verified } of addresses?.getAddressesWithMetadata() ?? []) {
      if (type === 'transport' && !verified) addresses?.confirmObservedAddr(multiaddr, { type: 'transport' })
    }
  }

  /**
   * Called when another peer could dial this address, through a forwarded port for example. It is advertised
   * from now on.
   */
  #confirmAddress(address: string): void {
    const { node, reach } = this.options
    if (node.getMultiaddrs().some((own) => own.toString().startsWith(`${address}/p2p/`))) return
    reach.parts?.addressManager.confirmObservedAddr(multiaddr(address), { type: 'observed' })
  }

  #watchCertificate(): void {
    const { reach, log } = this.options
    const { certificate = null } = reach.options
    if (certificate === null) return
    const renewed = (detail: Certificate) =>
      void reach.parts?.events.dispatchEvent(new CustomEvent('certificate:renew', { detail }))
    this.#certificate = new CertificateWatch(certificate, renewed, log)
    this.#certificate.start()
  }

  /**
   * Answers STUN requests on the UDP port with the same number as the TCP port, to tell peers how they are
   * seen from here.
   */
  async #startStunServer(): Promise<void> {
    const { node, log } = this.options
    const port = node.getMultiaddrs().flatMap((address) => portOf(address) ?? [])[0]
    if (port === undefined) return
    try {
      this.#stun = await startStun(port)
    } catch (error) {
      log(`cannot answer STUN requests: ${messageOf(error)}`)
    }
  }
}

/** The path to each connected peer. */
export function pathsOf(
  connectedPeers: ConnectedPeers,
  links: Links,
  throughput: PathThroughput,
): readonly PeerPath[] {
  return connectedPeers.peers().flatMap((peer) => {
    const connection = connectedPeers.connectionTo(peer)
    if (connection === undefined) return []
    const { remoteAddr, rtt } = connection
    return {
      peer,
      cluster: links.clusterOf(peer),
      kind: pathKind(remoteAddr),
      address: remoteAddr.toString(),
      roundTripMs: rtt === undefined ? null : Math.round(rtt),
      bytesPerSecond: throughput.bytesPerSecond(peer),
    }
  })
}

const CHECK_MS = 1_000

/** Detects that this machine has moved to another network, such as a different Wi-Fi, or has a new address. */
class NetworkChanges {
  #addresses = ownIps()
  #timer: NodeJS.Timeout | undefined

  constructor(
    /** Called when an address is gone. */
    private readonly addressRemoved: () => void,
    /** Called when there is a new address. */
    private readonly addressAdded: () => void,
  ) {}

  start(): void {
    this.#timer = setInterval(() => this.#check(), CHECK_MS)
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #check(): void {
    const before = this.#addresses
    const now = ownIps()
    // Ignore an unplugged cable: if it is plugged in again soon, TCP connections survive.
    if (now.length === 0) return
    this.#addresses = now
    if (before.some((ip) => !now.includes(ip))) this.addressRemoved()
    if (now.some((ip) => !before.includes(ip))) this.addressAdded()
  }
}
