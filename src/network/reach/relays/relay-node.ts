// A standalone relay, which belongs to no run. It connects peers with each other, answers STUN requests, and
// takes part in the DHT.
import { privateKeyFromProtobuf } from '@libp2p/crypto/keys'
import { identify, identifyPush } from '@libp2p/identify'
import { noise } from '@libp2p/noise'
import { preSharedKey } from '@libp2p/pnet'
import { tcp } from '@libp2p/tcp'
import { createLibp2p } from 'libp2p'
import { type PeerId, peerId } from '../../../base/ids.js'
import { responder } from '../../direct/request-response.js'
import { muxer } from '../../flow/muxer.js'
import { announcedAddresses, connectionSettings, identifySettings, startNode } from '../../node.js'
import type { CertificateFiles } from '../certificate.js'
import { DIAL_BACK_PROTOCOL, dialingBack } from '../dial-back.js'
import { dialExactly, exactDialer } from '../exact-dialer.js'
import { isRelayed } from '../paths.js'
import { Reach } from '../reach.js'
import { Reachability } from '../reachability.js'
import { listenForSecret, secretOfKey } from './relay-secret.js'

export interface RelayNodeOptions {
  readonly privateKey: Uint8Array
  readonly listen: readonly string[]
  readonly announce: readonly string[] | null
  /** Other relays, whose DHT this one joins. */
  readonly relays: readonly string[]
  readonly bytesPerSecond: number
  readonly upnp: boolean
  /** Key of a private network, to serve only its peers; none by default. */
  readonly psk?: Uint8Array | null
  /** For secure WebSockets; self-signed by default. */
  readonly certificate?: CertificateFiles | null
  readonly log: (message: string) => void
  readonly warn?: (message: string) => void
}

export interface RelayCount {
  readonly peers: number
  /** Peers that can be reached through this relay. */
  readonly places: number
}

export interface RelayNode {
  readonly self: PeerId
  /** With the secret. */
  addresses(): readonly string[]
  count(): RelayCount
  close(): Promise<void>
}

/**
 * Starts a relay.
 * @throws UserError if an address cannot be listened on
 */
export async function createRelayNode(options: RelayNodeOptions): Promise<RelayNode> {
  const { privateKey, listen, announce, relays, bytesPerSecond, upnp, psk, certificate, log, warn } = options
  const reach = await Reach.prepare(
    { relays, relayBytesPerSecond: bytesPerSecond, upnp, certificate, warn },
    options,
    () => relays,
  )
  const [secret, known] = [secretOfKey(privateKey), new Set<string>()]
  const node = await createLibp2p({
    privateKey: privateKeyFromProtobuf(privateKey),
    addresses: { listen: [...listen], ...announcedAddresses(announce) },
    transports: [tcp(), ...reach.transports],
    connectionEncrypters: [noise()],
    streamMuxers: [muxer()],
    ...(psk && { connectionProtector: preSharedKey({ psk }) }),
    ...connectionSettings,
    connectionGater: {
      denyDialMultiaddr: () => false,
      denyInboundRelayReservation: (peer) => !known.has(String(peer)),
    },
    services: {
      identify: identify(identifySettings),
      push: identifyPush(identifySettings),
      ...exactDialer,
      ...reach.services,
    },
    start: false,
  })
  const dialBack = dialingBack((...call) => dialExactly(node, ...call))
  // Dialing takes seconds. The limit keeps one peer from occupying the relay with repeated requests.
  await node.handle(DIAL_BACK_PROTOCOL, responder(dialBack, null), { maxInboundStreams: 2 })
  await listenForSecret(node, secret, known)
  await startNode(node, listen)
  const reachability = new Reachability({
    node,
    reach,
    log,
    attempts: null,
    found: () => {},
    members: null,
    moved: () => {},
    retryPeers: () => {},
  })
  // Finds stale connections. Peers are reached over their oldest connection to this relay, which may be dead.
  node.addEventListener('connection:open', ({ detail }) => reachability.opened(detail))
  await reachability.start()
  return {
    self: peerId(node.peerId.toString()),
    // Leave out relayed addresses: nobody connects to a relay through another one.
    addresses: () =>
      node
        .getMultiaddrs()
        .filter((address) => !isRelayed(address))
        .map((address) => String(address).replace('/p2p/', `/secret/${secret}/p2p/`)),
    count: () => ({ peers: node.getPeers().length, places: reach.reservationCount() }),
    close: async () => {
      reachability.close()
      // Relayed streams would keep their connections, and so the relay, from closing.
      for (const connection of node.getConnections()) connection.abort(new Error('this relay is closing'))
      await node.stop()
    },
  }
}
