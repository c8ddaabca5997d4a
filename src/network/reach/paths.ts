// Classifies addresses by the path to the peer, and decides in which order to dial them.

import '../internet/address.js'
import { BlockList, isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { Connection } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { memoized } from '../../base/memoized.js'
import { isByKey, isForBrowsers, isPublicIpv6, type PathKind } from '../../protocol/ports/paths.js'
import type { MemberReach } from '../../protocol/ports/status.js'
import { isWorthDialing } from '../transports.js'

/** The lowest is best, and used if there are several connections to a peer. */
const preference: Record<PathKind, number> = { lan: 0, direct: 1, punched: 2, relayed: 3 }

/** Addresses that are not routed on the internet. */
const privateNetworks = blockList([
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['169.254.0.0', 16],
  ['127.0.0.0', 8],
  ['fc00::', 7],
  ['fe80::', 10],
  ['::1', 128],
])
const loopback = blockList([
  ['127.0.0.0', 8],
  ['::1', 128],
])

/** The path of a connection with this remote address. */
export const pathKind = memoized((address: Multiaddr): PathKind => {
  const names = address.getComponents().map(({ name }) => name)
  // The last hop counts: a hole is punched through a relay, and a relay may be reached through a hole.
  const hop = names.findLast((name) => ['webrtc', 'hyperdht', 'p2p-circuit'].includes(name))
  if (hop !== undefined) return hop === 'p2p-circuit' ? 'relayed' : 'punched'
  const ip = ipOf(address)
  return ip !== null && isIn(privateNetworks, ip) ? 'lan' : 'direct'
})

/**
 * How a peer with these addresses can be reached. Ignores invalid addresses that a peer may have announced.
 */
export const reachabilityOf = memoized((addresses: readonly string[]): MemberReach => {
  const kinds = addresses
    .filter((address) => !isPublicIpv6(address))
    .flatMap(parsed)
    .map((address) => (isLoopback(address) ? null : pathKind(address)))
  if (kinds.includes('direct') || addresses.some(isByKey)) return 'public'
  if (kinds.includes('relayed')) return 'relayed'
  // A peer whose router blocks its IPv6 address gets itself a relay.
  if (addresses.filter(isPublicIpv6).flatMap(parsed).length > 0) return 'public'
  return kinds.includes('lan') ? 'lan' : 'none'
})

function parsed(address: string): Multiaddr[] {
  try {
    return [multiaddr(address)]
  } catch {
    return []
  }
}

/** Whether one kind of path is better than another. */
export const isBetter = (one: PathKind, other: PathKind): boolean => preference[one] < preference[other]

/** The best of several connections to a peer. */
export function bestOf(connections: readonly Connection[]): Connection | undefined {
  return connections.reduce<Connection | undefined>(
    (best, one) =>
      best === undefined || isBetter(pathKind(one.remoteAddr), pathKind(best.remoteAddr)) ? one : best,
    undefined,
  )
}

export const isRelayed = (address: Multiaddr): boolean => pathKind(address) === 'relayed'

/** Whether an address leads through whatever connection this peer has to a member. It is of no use to other peers. */
export const isDetour = (address: string): boolean => /^\/p2p\/[^/]+\/p2p-circuit/.test(address)

/** Neither relayed nor hole-punched. */
export const isDirect = (address: Multiaddr): boolean => ['lan', 'direct'].includes(pathKind(address))

/** Reachable only from this machine. */
export function isLoopback(address: Multiaddr): boolean {
  const ip = ipOf(address)
  return ip !== null && isIn(loopback, ip)
}

/** The IP address of the machine that is dialed, which may be a relay; null for a host name. */
export function ipOf(address: Multiaddr): string | null {
  const first = address.getComponents()[0]
  return (first?.name === 'ip4' || first?.name === 'ip6') && first.value !== undefined ? first.value : null
}

/** The TCP port of an address; null if it has none. */
export function portOf(address: Multiaddr): number | null {
  const port = address.getComponents().find(({ name }) => name === 'tcp')?.value
  return port === undefined ? null : Number(port)
}

/** An address and how long to try it. */
export interface DialCandidate {
  readonly address: string
  readonly timeoutMs: number
}

/**
 * An address that is sure to respond may take as long as a handshake between busy machines. Others often do
 * not respond at all.
 */
const timeoutMs = { sure: 10_000, likely: 5_000, unlikely: 3_000 } as const

/**
 * Sorts a peer's addresses in the order in which to dial them: where it was reached last, then this machine's
 * networks, public addresses, keys and relays. IPv6, which routers often block, and private networks that this machine is
 * not on come next, and loopback addresses last: usually nobody answers there, or a different peer does.
 *
 * @param worked where the peer was reached last
 */
export function dialOrder(addresses: readonly string[], worked: string | null): readonly DialCandidate[] {
  const near = ownNetworks()
  const ranked = addresses.filter(isWorthDialing).map((text) => {
    const address = multiaddr(text)
    const ip = ipOf(address)
    if (text === worked) return { text, rank: 0, timeout: timeoutMs.sure }
    if (isByKey(text)) return { text, rank: 2.5, timeout: timeoutMs.sure }
    if (isRelayed(address)) return { text, rank: 3, timeout: timeoutMs.sure }
    if (ip !== null && isIn(loopback, ip)) return { text, rank: 5, timeout: timeoutMs.sure }
    if (ip !== null && isIn(near, ip)) return { text, rank: 1, timeout: timeoutMs.sure }
    if (isPublicIpv6(text)) return { text, rank: 4, timeout: timeoutMs.likely }
    return pathKind(address) === 'lan'
      ? { text, rank: 4, timeout: timeoutMs.unlikely }
      : { text, rank: 2, timeout: timeoutMs.likely }
  })
  return ranked
    .sort((a, b) => a.rank - b.rank)
    .map(({ text, timeout }) => ({ address: text, timeoutMs: timeout }))
}

/**
 * Sorts a peer's addresses for others, who are told only the first few: one for each way to reach it comes before
 * a second for any. libp2p lists every relay at each of its addresses, with and without hole punching.
 */
export function sharingOrder(addresses: readonly string[]): readonly string[] {
  const counts = new Map<string, number>()
  const ranked = addresses
    .toSorted((a, b) => Number(isIpv6(a)) - Number(isIpv6(b)))
    .map((text) => {
      const address = multiaddr(text)
      const relay = /\/p2p\/([^/]+)\/p2p-circuit/.exec(text)?.[1]
      const ip = ipOf(address)
      const isPrivate = ip !== null && isPrivateIp(ip)
      // A hole is punched anyway once a relay has connected two peers, and no relay can be dialed through one.
      const isSpare = isLoopback(address) || address.getComponents().some(({ name }) => name === 'webrtc')
      const isForFew = isForBrowsers(text) || (relay !== undefined && isPrivate)
      const way = [relay, isPrivate, isSpare, isForBrowsers(text), isByKey(text)].join()
      const turn = counts.get(way) ?? 0
      counts.set(way, turn + 1)
      return { text, spare: Number(isSpare), turn, few: Number(isForFew) }
    })
  return ranked.sort((a, b) => a.spare - b.spare || a.turn - b.turn || a.few - b.few).map(({ text }) => text)
}

/** Alternates between IPv4 and IPv6, so that neither crowds the other out of a short list. IPv4 reaches more peers. */
export function alternatingFamilies(addresses: readonly string[]): readonly string[] {
  const six = addresses.filter(isIpv6)
  const four = addresses.filter((address) => !isIpv6(address))
  return addresses.flatMap((_, turn) => [four[turn] ?? [], six[turn] ?? []].flat())
}

const isIpv6 = (address: string): boolean => address.startsWith('/ip6/')

/** On one of this machine's networks, without a router in between. */
export function isOnLocalNetwork(address: Multiaddr): boolean {
  const ip = ipOf(address)
  return ip !== null && isIn(ownNetworks(), ip)
}

/** On a private network that this machine is not part of. */
export function isOnOtherPrivateNetwork(address: string): boolean {
  const ip = /^\/ip[46]\/([^/]+)/.exec(address)?.[1] ?? ''
  return isIP(ip) !== 0 && isPrivateIp(ip) && !isIn(loopback, ip) && !isIn(ownNetworks(), ip)
}

export const ownInterfaces = () => Object.values(networkInterfaces()).flatMap((all) => all ?? [])

/**
 * The machine's addresses on its networks. Leaves out link-local ones, which interfaces assign to themselves
 * before they are connected.
 */
export const ownIps = (): readonly string[] =>
  ownInterfaces()
    .filter(({ address, internal }) => !internal && !/^(fe80:|169\.254\.)/.test(address))
    .map(({ address }) => address)

function ownNetworks(): BlockList {
  const list = new BlockList()
  for (const { address, cidr, family } of ownInterfaces()) {
    const bits = Number(cidr?.split('/')[1])
    if (Number.isInteger(bits)) list.addSubnet(address, bits, family === 'IPv6' ? 'ipv6' : 'ipv4')
  }
  return list
}

function blockList(subnets: readonly (readonly [string, number])[]): BlockList {
  const list = new BlockList()
  for (const [address, bits] of subnets)
    list.addSubnet(address, bits, address.includes(':') ? 'ipv6' : 'ipv4')
  return list
}

/** Whether the address is not routed on the internet. */
export const isPrivateIp = (ip: string): boolean => isIn(privateNetworks, ip)

const isIn = (list: BlockList, ip: string): boolean => list.check(ip, isIP(ip) === 6 ? 'ipv6' : 'ipv4')
