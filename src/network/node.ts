// The libp2p node: transports, encryption, discovery, and settings that avoid libp2p's pitfalls.

import { privateKeyFromProtobuf } from '@libp2p/crypto/keys'
import { identify, identifyPush } from '@libp2p/identify'
import type { PeerInfo } from '@libp2p/interface'
import type { mdns } from '@libp2p/mdns'
import { preSharedKey } from '@libp2p/pnet'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { createLibp2p, type Libp2p, type Libp2pOptions } from 'libp2p'
import { UserError } from '../base/user-error.js'
import { maxMembers } from '../protocol/core/ledger/crowd.js'
import { isByKey, isLoopbackOnly } from '../protocol/ports/paths.js'
import type { AdmissionControl } from './admission/admission-control.js'
import type { Gater } from './admission/connection-gater.js'
import { messageOf } from './errors.js'
import { muxer } from './flow/muxer.js'
import { corkedNoise } from './flow/packets.js'
import type { Gossip } from './gossip/gossip.js'
import type { MeshOptions } from './mesh-options.js'
import { exactDialer } from './reach/exact-dialer.js'
import { localDiscovery } from './reach/local-discovery.js'
import { isLoopback, isRelayed } from './reach/paths.js'
import type { Reach } from './reach/reach.js'
import { MAX_RESERVATIONS } from './reach/relays/relay-budget.js'
import { roundTrips } from './reach/round-trips.js'
import { dialTimeoutMs, transports } from './transports.js'
import { userAgent } from './user-agent.js'

/** One tag for all of skein; peers find out through hello whether they are in the same run. */
const MDNS_TAG = '_skein._udp.local'

export interface NodeOptions
  extends Pick<MeshOptions, 'privateKey' | 'listen' | 'announce' | 'mdns' | 'psk'> {
  readonly gater: Gater
  readonly gossip: Gossip
  /** Null if any peer that connects may talk to this one. */
  readonly admissionControl: AdmissionControl | null
  /** How to reach peers on other networks, and be reached; null to stay on the local network. */
  readonly reach: Reach | null
  /** Called for every mDNS response, including repeats. */
  readonly found: (peer: PeerInfo) => void
}

/**
 * Creates a node that does not listen yet, so that its protocols are registered before the first peer
 * connects.
 */
export async function createNode(options: NodeOptions): Promise<Libp2p> {
  for (const address of options.listen) checkAddress(address)
  for (const address of options.announce ?? []) checkAddress(address)
  return createLibp2p(libp2pOptions(options))
}

/** Connection settings that avoid the pitfalls of libp2p's defaults. */
export const connectionSettings = {
  // The monitor would kill connections that are healthy but busy: 67 % of a mesh was lost. We check liveness
  // and measure round trips ourselves, and yamux keeps idle connections open.
  connectionMonitor: { enabled: false },
  connectionManager: {
    // A leader has a connection to each member, a relay to each peer with a reservation or that dials through it.
    // libp2p's default limit is 300.
    maxConnections: maxMembers + 4 * MAX_RESERVATIONS,
    // With the default of 5 per second and host, 26 of 31 local dials failed.
    inboundConnectionThreshold: 1000,
    maxIncomingPendingConnections: 1000,
    // The dialer sets its own timeout.
    addressDialTimeout: dialTimeoutMs,
    dialTimeout: 15_000,
    // We reconnect ourselves: libp2p gives up after 31 s.
    reconnectRetries: 0,
  },
} satisfies Libp2pOptions

/** A peer with several relays, each at several addresses, sends more than libp2p's limit of 8 KiB. */
export const identifySettings = { maxMessageSize: 64 * 1024 }

/** The libp2p configuration, which avoids the pitfalls of the defaults. */
export function libp2pOptions(options: NodeOptions): Libp2pOptions {
  const finder = localDiscovery(options.listen.every(isLoopbackOnly))
  const discovery: typeof mdns = (init) => (components) => {
    const service = finder(init)(components)
    // libp2p reports a peer only once, but a restarted peer has new addresses.
    service.addEventListener('peer', ({ detail }) => options.found(detail))
    return service
  }
  return {
    privateKey: privateKeyFromProtobuf(options.privateKey),
    nodeInfo: { userAgent },
    addresses: {
      listen: [...options.listen, ...(options.reach?.addressesByKey ?? [])],
      ...announcedAddresses(options.announce ?? null),
    },
    transports: [...transports, ...(options.reach?.transports ?? [])],
    connectionEncrypters: [corkedNoise()],
    streamMuxers: [muxer()],
    ...(options.psk && { connectionProtector: preSharedKey({ psk: options.psk }) }),
    connectionGater: options.gater.connectionGater,
    ...connectionSettings,
    peerDiscovery: options.mdns ? [discovery({ serviceTag: MDNS_TAG })] : [],
    services: {
      // Must come before any service that accepts streams.
      ...(options.admissionControl !== null && { admissionPolicy: options.admissionControl.service }),
      // Identify reveals addresses, protocols and the version, so ConnectedPeers runs it only for admitted peers.
      identify: identify({ ...identifySettings, runOnConnectionOpen: false }),
      // Relay reservations come and go. This tells the connected peers, even while there is no leader.
      push: pushToAdmitted(options.admissionControl),
      gossip: options.gossip.service,
      ...exactDialer,
      ...roundTrips,
      ...options.reach?.services,
    },
    start: false,
  }
}

/** libp2p would also push to any stranger that has once tried to open this protocol. */
function pushToAdmitted(admissionControl: AdmissionControl | null): ReturnType<typeof identifyPush> {
  const push = identifyPush(identifySettings)
  if (admissionControl === null) return push
  return (components) => {
    const getConnections = () =>
      components.connectionManager.getConnections().filter(admissionControl.isMemberOrRelay)
    return push(Object.create(components, { connectionManager: { value: { getConnections } } }))
  }
}

/** Advertises these addresses instead of those listened on. Relay addresses and keys are always advertised. */
export function announcedAddresses(announce: readonly string[] | null): Libp2pOptions['addresses'] {
  if (announce === null) return { announceFilter: (addresses) => addresses.filter(isUseful) }
  const given = new Set(announce)
  // libp2p appends the peer id and, for WebRTC, the certificate hash.
  const isAnnounced = (address: Multiaddr) =>
    given.has(address.toString().replace(/(\/certhash\/[^/]+)?\/p2p\/[^/]+$/, ''))
  return {
    appendAnnounce: [...announce],
    announceFilter: (addresses) =>
      addresses.filter(
        (address) =>
          isAnnounced(address) || isByKey(String(address)) || (isRelayed(address) && isUseful(address)),
      ),
  }
}

/** A relay's loopback address is useless to other machines. */
const isUseful = (address: Multiaddr): boolean => !isRelayed(address) || !isLoopback(address)

/**
 * Starts listening and looking for peers.
 * @throws UserError if an address cannot be listened on
 */
export async function startNode(node: Libp2p, listen: readonly string[]): Promise<void> {
  try {
    await node.start()
  } catch (error) {
    await Promise.resolve(node.stop()).catch(() => {})
    throw listenError(error, listen)
  }
}

function checkAddress(address: string): void {
  try {
    multiaddr(address)
  } catch (error) {
    throw new UserError(
      'config',
      `Cannot use "${address}": it is not a valid address (${(error as Error).message}).`,
      'Use a multiaddr of this machine, such as /ip4/127.0.0.1/tcp/0 or /ip4/0.0.0.0/tcp/4001.',
      { cause: error },
    )
  }
}

/** Why this machine cannot listen on an address and what to do about it, by system error code. */
const listenErrors: Readonly<Record<string, readonly [why: string, remedy: string]>> = {
  EADDRINUSE: [
    'the port is in use',
    'stop the program that uses it, or choose another port (0 takes any free one)',
  ],
  EADDRNOTAVAIL: [
    'this machine does not have that address',
    'use one of its own, or 0.0.0.0 for all; if a router forwards a port, advertise it with --announce',
  ],
  EACCES: [
    'this user has no permission to listen there',
    'choose a port above 1023, or allow Node to use lower ones (on Linux: sudo setcap cap_net_bind_service=+ep "$(which node)")',
  ],
}

function listenError(error: unknown, listen: readonly string[]): unknown {
  const message = messageOf(error)
  const known = listenErrors[/EADDRINUSE|EADDRNOTAVAIL|EACCES/.exec(message)?.[0] ?? '']
  const failed = listen.filter((address) => message.includes(address))
  const addresses = (failed.length > 0 ? failed : listen).join(', ')
  if (known !== undefined) {
    const [why, remedy] = known
    return new UserError('network', `cannot listen on ${addresses}: ${why}`, remedy, { cause: error })
  }
  if (error instanceof Error && error.name === 'UnsupportedListenAddressesError') {
    return new UserError(
      'network',
      `cannot listen on ${addresses}: ${message.replace(/\s+/g, ' ')}`,
      'use addresses of this machine, such as /ip4/127.0.0.1/tcp/0 or /ip4/0.0.0.0/tcp/4001',
      { cause: error },
    )
  }
  return error
}
