// The libp2p transports and services for reaching peers on other networks, and being reached from there.
import type { CircuitRelayService } from '@libp2p/circuit-relay-v2'
import type { Connection, Libp2pEvents, TypedEventTarget } from '@libp2p/interface'
import type { AddressManager, NodeAddress, TransportManager } from '@libp2p/interface-internal'
import { type KadDHT, kadDHT, passthroughMapper } from '@libp2p/kad-dht'
import { ping } from '@libp2p/ping'
import type { uPnPNAT } from '@libp2p/upnp-nat'
import { multiaddr } from '@multiformats/multiaddr'
import type { Libp2pOptions } from 'libp2p'
import type { PeerId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { isByWebRtc, isSecure } from '../../protocol/ports/paths.js'
import { innermost } from '../errors.js'
import type { InternetOptions, InternetTransport } from '../internet/transport.js'
import { type Certificate, type CertificateFiles, makeCertificate, readCertificate } from './certificate.js'
import { isLoopback, pathKind } from './paths.js'
import { relayServer, type Throttle } from './relays/relay.js'
import { RelayBudget } from './relays/relay-budget.js'
import { relayTransport } from './relays/relay-transport.js'
import { RECORDS_MS } from './run-discovery.js'
import { loadWebRtc, responderAt } from './webrtc.js'
import { webSocketTransport } from './websocket.js'

const DHT_PROTOCOL = '/skein/kad/1'

export interface ReachOptions {
  /** Set to reach peers by their keys. */
  readonly internet?: InternetOptions
  /** Multiaddrs of relays, to be reached through and to reach others. */
  readonly relays: readonly string[]
  /** Called once for each relay that wants a secret which this peer lacks. */
  readonly warn?: (message: string) => void
  /**
   * Limit on the total traffic that this peer relays for admitted peers. If set, it also uses other members
   * as relays. Null for short-lived peers, which do neither.
   */
  readonly relayBytesPerSecond: number | null
  /** Whether to ask the router to forward ports. */
  readonly upnp: boolean
  /** False for a peer that only asks short questions, which saves the memory of WebRTC's native library. */
  readonly webRtc?: false
  /** For secure WebSockets; self-signed by default. */
  readonly certificate?: CertificateFiles | null
}

/** What the relay of a peer that takes part in a run needs from that peer. */
export interface RelayingMember {
  /** Charges relayed bytes to the peer's traffic caps. */
  readonly spend: Throttle
  isMember(peer: PeerId): boolean
}

type Transports = NonNullable<Libp2pOptions['transports']>
type Services = NonNullable<Libp2pOptions['services']>
/** Components that libp2p passes only to its services. */
export interface Parts {
  readonly transportManager: Pick<TransportManager, 'listen' | 'getListeners'>
  readonly addressManager: Pick<AddressManager, 'getAddressesWithMetadata' | 'confirmObservedAddr'>
  readonly events: TypedEventTarget<Libp2pEvents>
}

export class Reach {
  dht: KadDHT | null = null
  parts: Parts | null = null
  #relay: CircuitRelayService | null = null

  private constructor(
    readonly options: ReachOptions,
    /** The addresses that the node was asked to listen on. */
    readonly listen: readonly string[],
    readonly transports: Transports,
    /** Why WebRTC is not available; null if it is. */
    readonly noWebRtc: string | null,
    readonly internet: InternetTransport | null,
    private readonly member: RelayingMember | null,
    private readonly portForwarding: Services,
  ) {}

  /**
   * @param node the private key and listen addresses of the node that will use this
   * @param known returns the relays known at the moment
   * @param member null for a standalone relay
   * @throws UserError if the given certificate cannot be used
   */
  static async prepare(
    options: ReachOptions,
    { privateKey, listen }: { readonly privateKey: Uint8Array; readonly listen: readonly string[] },
    known: () => readonly string[],
    member: RelayingMember | null = null,
  ): Promise<Reach> {
    const responders = () => [...new Set(known().flatMap((address) => responderAt(multiaddr(address)) ?? []))]
    // More would only delay dialing, as a single answer is enough.
    const webRtc =
      options.webRtc === false
        ? { reason: 'it is not needed' }
        : await loadWebRtc(() => responders().slice(0, 3), privateKey)
    const webSockets = webSocketTransport(await certificateFor(options, listen))
    const internet = options.internet === undefined ? null : await loadInternet(privateKey, options.internet)
    const transports: Transports = [
      webSockets,
      ...(internet === null ? [] : [internet.factory]),
      relayTransport,
      ...('transports' in webRtc ? webRtc.transports : []),
    ]
    const noWebRtc = 'reason' in webRtc ? webRtc.reason : null
    return new Reach(
      options,
      listen,
      transports,
      noWebRtc,
      internet,
      member,
      options.upnp ? await loadUpnp() : {},
    )
  }

  /** Where to listen besides `listen`. Short-lived peers only dial. */
  get addressesByKey(): readonly string[] {
    return this.internet === null || this.options.relayBytesPerSecond === null ? [] : [this.internet.address]
  }

  get services(): Services {
    const { relayBytesPerSecond } = this.options
    return {
      ping: ping(),
      dht: (components: Parameters<ReturnType<typeof kadDHT>>[0]) => {
        this.dht = this.#hashTable(components)
        return this.dht
      },
      libp2p: ({ transportManager, addressManager, events }: Parts) => {
        this.parts = { transportManager, addressManager, events }
        return {}
      },
      ...this.portForwarding,
      ...(relayBytesPerSecond === null ? {} : { relay: this.#relayServer(relayBytesPerSecond) }),
    } as unknown as Services
  }

  /** How many peers have a reservation at this relay. */
  reservationCount(): number {
    return this.#relay?.reservations.size ?? 0
  }

  #hashTable(components: Parameters<ReturnType<typeof kadDHT>>[0]): KadDHT {
    // Private addresses are kept, because peers on the same network find each other by them.
    const dht = kadDHT({ protocol: DHT_PROTOCOL, peerInfoMapper: passthroughMapper, reprovide: RECORDS_MS })(
      components,
    )
    if (this.options.relays.length > 0 && this.member !== null) return dht
    // libp2p enables server mode only for peers with public addresses, which a private network does not have.
    const setMode = dht.setMode.bind(dht)
    dht.setMode = (_, options) => setMode('server', options)
    return dht
  }

  #relayServer(bytesPerSecond: number) {
    const budget = new RelayBudget(bytesPerSecond, () => performance.now())
    const { member } = this
    const limited: Throttle = (bytes, from, to) =>
      Math.max(budget.take(bytes), member?.spend(bytes, from, to) ?? 0)
    const isOnSameSite = ({ remoteAddr }: Connection) =>
      pathKind(remoteAddr) === 'lan' && !isLoopback(remoteAddr)
    const service = relayServer(
      // The limit protects a member's link from other sites. It must not slow down the nodes behind a login node.
      (ends) => (member !== null && ends.some(isOnSameSite) ? member.spend : limited),
      (peer) => member?.isMember(peer) ?? false,
    )
    return (components: Parameters<typeof service>[0]) => {
      this.#relay = service(components)
      return this.#relay
    }
  }
}

/** @throws UserError if its native code does not run here */
async function loadInternet(privateKey: Uint8Array, options: InternetOptions): Promise<InternetTransport> {
  const { InternetTransport } = await import('../internet/transport.js').catch((cause) => {
    throw new UserError(
      'network',
      `HyperDHT, which --internet and its tickets need, does not load on ${process.platform}-${process.arch}: ${innermost(cause).split('\n')[0]}`,
      'use a relay or a forwarded port instead, and a ticket that was made without --internet',
      { cause },
    )
  })
  return new InternetTransport(privateKey, options)
}

/** Undefined if no certificate is needed. */
async function certificateFor(
  { certificate = null }: ReachOptions,
  listen: readonly string[],
): Promise<Certificate | undefined> {
  if (certificate !== null) return readCertificate(certificate, Date.now())
  return listen.some(isSecure) ? makeCertificate(Date.now()) : undefined
}

type Service = ReturnType<typeof uPnPNAT>
type Components = Parameters<Service>[0]

/** libp2p's port forwarding is loaded on demand: few peers need it, and it consists of a hundred modules. */
async function loadUpnp(): Promise<NonNullable<Libp2pOptions['services']>> {
  const { uPnPNAT } = await import('@libp2p/upnp-nat')
  const upnp = uPnPNAT({
    portMappingDescription: 'skein',
    // Otherwise libp2p advertises the address only after four peers have confirmed it, and small swarms do
    // not have that many.
    autoConfirmAddress: true,
  })
  return {
    upnp: (components: Components) =>
      upnp(Object.create(components, { addressManager: { value: withUdpPorts(components.addressManager) } })),
  }
}

/**
 * The service forwards UDP ports for QUIC but not for WebRTC, so WebRTC addresses are presented to it as
 * QUIC.
 */
function withUdpPorts(addresses: AddressManager): Partial<AddressManager> {
  const asQuic = (address: NodeAddress): NodeAddress => {
    const text = String(address.multiaddr)
    if (!isByWebRtc(text)) return address
    return { ...address, multiaddr: multiaddr(text.replace(/\/webrtc-direct.*$/, '/quic-v1')) }
  }
  return {
    getAddressesWithMetadata: () => addresses.getAddressesWithMetadata().map(asQuic),
    addPublicAddressMapping: (...mapping) => addresses.addPublicAddressMapping(...mapping),
    removePublicAddressMapping: (...mapping) => addresses.removePublicAddressMapping(...mapping),
    confirmObservedAddr: (...confirmed) => addresses.confirmObservedAddr(...confirmed),
  }
}
