// Decides the cluster of a peer that names none: that of a peer on its local network, or else a new one.

import { BlockList, isIP } from 'node:net'
import type { NetworkInterfaceInfo } from 'node:os'
import { maxClusters, ungrouped } from '../../protocol/core/ledger/crowd.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import {
  maxCandidates,
  maxSubnets,
  maxTried,
  type Newcomer,
  type PlacedPeer,
  type Placement,
} from '../../protocol/ports/placement.js'

/** The rest is left for clusters that users name. */
export const maxAutomaticClusters = maxClusters - 8

/** Most tunnels have no hardware address. These emulate Ethernet, so only their names give them away. */
const tunnelName = /^(tap|zt|feth|ham|vxlan|flannel|weave)|vpn|zerotier/i

/** The networks that a machine is attached to. A VPN looks like one too, but may span continents. */
export const localSubnets = (
  interfaces: NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, 'cidr' | 'mac' | 'internal'>[]>,
): readonly string[] =>
  Object.entries(interfaces)
    .flatMap(([name, all = []]) => (tunnelName.test(name) ? [] : all))
    .filter(({ internal, mac }) => internal || /[^0:]/.test(mac))
    .flatMap(({ cidr }) => (cidr === null || cidr.startsWith('fe80:') ? [] : [cidr]))
    .slice(0, maxSubnets)

/** A member, or a newcomer that has its cluster. The ledger does not know the machines of members. */
export type Resident = PlacedPeer & { readonly machine?: string }

/**
 * @param residents oldest first
 * @param clusters those that count towards the limit
 * @param usedNames those that a new cluster avoids as well, because absent members may return to them
 */
export function placeNewcomer(
  newcomer: Newcomer,
  residents: readonly Resident[],
  clusters: readonly string[],
  usedNames: readonly string[] = [],
): Placement {
  const peers = candidatesFor(newcomer, residents)
  if (peers.length > 0) return { kind: 'candidates', peers }
  const taken = new Set([...clusters, ...residents.map(({ cluster }) => cluster)])
  if (taken.size >= maxAutomaticClusters) return { kind: 'granted', cluster: ungrouped }
  const stem = `${newcomer.name.match(/[a-z0-9][a-z0-9-]{0,24}/i)?.[0] ?? 'peer'}-lan`
  let cluster = stem
  for (let number = 2; taken.has(cluster) || usedNames.includes(cluster); number++)
    cluster = `${stem}-${number}`
  return { kind: 'granted', cluster }
}

/** One of each cluster at a time, and two in all: a large cluster elsewhere may use the same addresses. */
function candidatesFor(
  { subnets, machine, tried }: Newcomer,
  residents: readonly Resident[],
): readonly PlacedPeer[] {
  const isOnLink = matcherOf(subnets)
  const failed = residents.filter(({ id }) => tried.includes(id))
  const found = new Map<string, PlacedPeer>()
  for (const { id, name, cluster, addresses: all, machine: its = machine } of residents) {
    if (cluster === ungrouped || found.has(cluster) || tried.includes(id)) continue
    if (failed.filter((one) => one.cluster === cluster).length >= 2) continue
    // Through an SSH tunnel, another machine answers at its loopback address.
    const addresses = all.filter((one) => isOnLink(one) && (its === machine || !isLoopbackOnly(one)))
    if (addresses.length > 0) found.set(cluster, { id, name, cluster, addresses })
  }
  return [...found.values()].slice(0, Math.min(maxCandidates, maxTried - tried.length))
}

/** Tells whether an address is on one of these subnets, and not that of a relay there. */
function matcherOf(subnets: readonly string[]): (address: string) => boolean {
  const familyOf = (ip: string) => (isIP(ip) === 6 ? 'ipv6' : 'ipv4')
  const list = new BlockList()
  for (const [ip, bits] of subnets.map((one) => one.split('/')))
    list.addSubnet(ip, Number(bits), familyOf(ip))
  return (address) => {
    const ip = /^\/ip[46]\/([^/]+)\/tcp\/\d+(\/ws)?(\/p2p\/\w+)?$/.exec(address)?.[1]
    return ip !== undefined && list.check(ip, familyOf(ip))
  }
}
