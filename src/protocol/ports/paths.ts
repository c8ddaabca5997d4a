// How peers are reached: the current path to each peer, and every connection attempt.
import { type PeerId, peerId } from '../../base/ids.js'

/** On the same network, at a public address, by hole punching through two routers, or through a relay. */
export type PathKind = 'lan' | 'direct' | 'punched' | 'relayed'

export interface PeerPath {
  readonly peer: PeerId
  /** Null until the peer has announced it. */
  readonly cluster: string | null
  readonly kind: PathKind
  /** Multiaddr of the remote end. */
  readonly address: string
  /** Measured every few seconds; null before the first measurement. */
  readonly roundTripMs: number | null
  /**
   * Peak throughput of the last minute, in both directions together; null if nothing has been transferred.
   */
  readonly bytesPerSecond: number | null
}

/**
 * Where an address came from: given by the user or a ticket, the local network, the distributed hash table, an earlier
 * run, another peer, or the peer itself.
 */
export type AddressSource = 'ticket' | 'mdns' | 'dht' | 'memory' | 'exchange' | 'itself'

/** One connection attempt. */
export interface Attempt {
  /** Null if the address does not include a peer id. */
  readonly peer: PeerId | null
  readonly address: string
  readonly by: AddressSource
  readonly outcome: 'connected' | 'failed'
  /** Why it failed; empty if it succeeded. */
  readonly reason: string
  readonly ms: number
}

/** Whether an address works only from this machine. */
export const isLoopbackOnly = (address: string): boolean =>
  /^\/(ip4\/127\.|ip6\/::1\/|dns[46]?\/localhost\/)/.test(address)

/**
 * Whether an address works only from this machine or its local network, because it is
 * not routed on the internet.
 */
export const isLanOnly = (address: string): boolean =>
  isLoopbackOnly(address) ||
  /^\/(ip4\/(10|192\.168|169\.254|172\.(1[6-9]|2\d|3[01]))\.|ip6\/f([cd]|e[89ab]))/.test(address)

/** Most home routers block incoming connections to such an address, although it is routed on the internet. */
export const isPublicIpv6 = (address: string): boolean =>
  address.startsWith('/ip6/') && !isLanOnly(address) && !address.includes('/p2p-circuit')

/** Whether a home router keeps other networks from an address, unless it is set up not to. */
export const mayBeBlocked = (address: string): boolean => isLanOnly(address) || isPublicIpv6(address)

/** Whether an address uses secure WebSockets. */
export const isSecure = (address: string): boolean => /\/(tls(\/sni\/[^/]+)?\/ws|wss)(\/|$)/.test(address)

/** Whether a browser can dial the address, or the relay in it: over WebSockets or WebRTC. */
export const isForBrowsers = (address: string): boolean =>
  /\/(wss?|webrtc-direct)(\/|$)/.test(address.split('/p2p-circuit')[0])

/** Whether the address is dialled over WebRTC on a UDP port, as browsers do. */
export const isByWebRtc = (address: string): boolean => address.includes('/webrtc-direct')

/** Whether the address names a machine by its key in HyperDHT, wherever that machine is. */
export const isByKey = (address: string): boolean =>
  address.startsWith('/hyperdht/') && !address.includes('/p2p-circuit')

/** The bootstrap nodes of the first address by key, as HOST:PORT; empty for the public DHT, and null if there is none. */
export function dhtIn(addresses: readonly string[]): readonly string[] | null {
  const value = addresses.find(isByKey)?.split('/')[2]
  return value === undefined ? null : (value.split('@')[1]?.split(',') ?? [])
}

/** The address of the relay in a relayed address; empty if there is none. */
export function relayOn(address: string): string[] {
  const at = address.indexOf('/p2p-circuit')
  return at < 0 ? [] : [address.slice(0, at)]
}

/** The secret of a relay stands before its peer id. Users and tickets pass it on, but it is not dialed or advertised. */
export const withoutSecret = (address: string): string => address.replace(/\/secret\/\w+/, '')

/** Puts the secret into an address of a relay or through one, if one of the `known` addresses has it. */
export function withSecret(address: string, known: readonly string[]): string {
  const secrets = known.flatMap((one) => /\/secret\/\w+\/p2p\/\w+/.exec(one) ?? [])
  const secret = secrets.findLast((one) => address.includes(withoutSecret(one)))
  return secret === undefined ? address : withoutSecret(address).replace(withoutSecret(secret), secret)
}

/**
 * Whether a connection with this remote address runs through a relay outside the cluster. A relay that is in no
 * cluster counts as outside if its address is public.
 */
export function isRelayedOutside(
  address: string,
  cluster: string,
  clusterOf: (peer: PeerId) => string | null,
): boolean {
  const relay = /\/p2p\/([^/]+)\/p2p-circuit(?!\/webrtc)/.exec(address)?.[1]
  if (relay === undefined) return false
  const there = clusterOf(peerId(relay))
  return there === null ? !isLanOnly(address) : there !== cluster
}

/** HyperDHT's streams never use smaller IP packets. */
export const MIN_PACKET_BYTES = 1_200

/** For a peer that has accepted a connection, but no request. Only the small packets of the handshake may have passed. */
export const unansweredRemedy = `wait until that peer has entered its run, and read the warnings on its machine; if it has, the path may lose large packets, and its MTU has to be at least ${MIN_PACKET_BYTES}`
