// Why a peer cannot be reached by its key, and what its user can do about it.

import { isByKey, MIN_PACKET_BYTES } from '../../protocol/ports/paths.js'
import type { Cause, DialFailure } from '../../protocol/ports/probe.js'
import { DialError } from '../errors.js'

const withRelay =
  'ask for a ticket from a peer started with --relay ADDRESS; `skein relay` runs one on any server with a public address'

const withThird = `let a third machine on another network join the run, which then carries the traffic; otherwise ${withRelay}`
const withoutUdp = `${withRelay}. If only web traffic passes, a member with a public address has to add --listen /ip4/0.0.0.0/tcp/443/tls/ws`

/** A router's behaviour shows in how this many nodes see it. */
export const MIN_NODES = 3

export const causes = {
  blockedUdp: {
    what: "this network seems to block UDP: the DHT's bootstrap nodes are up, but no datagram comes back",
    remedy: `allow outgoing UDP in the firewall, or use another network; otherwise ${withoutUdp}`,
    isHere: true,
  },
  noDht: {
    what: 'the DHT cannot be reached: none of its bootstrap nodes answers, which most often means that this machine is offline or that its network blocks UDP',
    remedy: `check the internet connection, and that any nodes named with --internet-bootstrap are running; if the network blocks UDP, ${withoutUdp}`,
    isHere: true,
  },
  noIpv4: {
    what: 'this machine has only IPv6, and the DHT needs IPv4',
    remedy: `use a network with IPv4; otherwise ${withRelay} in IPv6`,
    isHere: true,
  },
  unknownName: {
    what: "the name of the DHT's bootstrap node was not found",
    remedy:
      "check this machine's DNS and the name given to --internet-bootstrap, or start a run that names the node's IP address",
    isHere: true,
  },
  smallDht: {
    what: `fewer than ${MIN_NODES} nodes of the DHT answer, which is too few to punch holes`,
    remedy: `run at least ${MIN_NODES} nodes with public addresses in the DHT named with --internet-bootstrap`,
    isHere: true,
  },
  largePackets: {
    what: `this machine's connection loses large packets: small ones reach the DHT, but those of ${MIN_PACKET_BYTES} bytes do not`,
    remedy: `raise the MTU of its router, tunnel or VPN to at least ${MIN_PACKET_BYTES}, or use another network`,
    isHere: true,
  },
  unannounced: {
    what: 'the DHT answers, but does not pass calls on to this machine',
    remedy: 'check that no firewall drops the UDP packets that come back to it, or use another network',
  },
  offline: {
    what: 'the DHT answers, but the machine of this ticket is offline',
    remedy: 'ask whoever gave you the ticket to resume the run, or ask a member that is online for a ticket',
  },
  twoRandomizing: {
    what: 'both routers randomize their ports, so no hole can be punched',
    remedy: withThird,
  },
  sharedAddress: {
    what: 'both machines have the same public address, and its router does not loop their traffic back',
    remedy: `if they are on one network, allow incoming connections in the firewall of either, and run a container with --network host; if they are not, ${withThird}`,
  },
  noHole: {
    what: 'the machine of this ticket is up, but no hole could be punched through the routers',
    remedy: `try again; if it keeps failing, ${withThird}`,
  },
} as const

/** The error of a dial that has failed for this cause. */
export const failedFor = (cause: Cause, detail?: string): DialError =>
  new DialError(detail === undefined ? cause.what : `${cause.what} (${detail})`, { byKey: cause })

/**
 * Returns why the addresses by key have failed, or null while any of them has not failed for a known cause.
 *
 * @param failures why each address could not be reached
 */
export function causeOfFailures(
  addresses: readonly string[],
  failures: ReadonlyMap<string, DialFailure>,
): Cause | null {
  const found = addresses.filter(isByKey).map((address) => failures.get(address)?.byKey)
  return found.includes(undefined)
    ? null
    : (found.find((cause) => cause !== causes.offline) ?? found[0] ?? null)
}
