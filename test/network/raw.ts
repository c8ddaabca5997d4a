// A bare libp2p node, for sending data that no mesh would send.

import { type GossipSub, gossipsub } from '@chainsafe/libp2p-gossipsub'
import { identify } from '@libp2p/identify'
import type { Connection, Stream } from '@libp2p/interface'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import * as lengthPrefixed from 'it-length-prefixed'
import { createLibp2p, type Libp2p } from 'libp2p'
import { type PeerId, peerId } from '../../src/base/ids.js'
import { muxer } from '../../src/network/flow/muxer.js'
import { connectionSettings } from '../../src/network/node.js'
import { closePeers, type Peer } from './peers.js'
import { closePorts } from './ports.js'

export interface Raw {
  readonly id: PeerId
  readonly gossip: GossipSub
  dial(peer: Peer): Promise<Connection>
  dialRaw(other: Raw): Promise<Connection>
  /** Resets the gossip stream that a peer has opened to this node. The peer will not open another. */
  deafenTo(peer: Peer): Promise<void>
  /** Opens a stream to a peer. */
  open(peer: Peer, protocol: string): Promise<Stream>
  handle(protocol: string, handler: (stream: Stream) => Promise<void>): Promise<void>
  /** Opens a stream to another raw node. */
  openRaw(other: Raw, protocol: string): Promise<Stream>
  /** How many peers have told this node who they are. */
  identifiedPeers(): number
  readonly address: Multiaddr
}

const nodes = new Set<Libp2p>()

/** @param userAgent the user agent to announce; libp2p's own by default */
export async function startRaw(userAgent?: string): Promise<Raw> {
  const node = await createLibp2p({
    ...(userAgent !== undefined && { nodeInfo: { userAgent } }),
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [muxer()],
    ...connectionSettings,
    services: { identify: identify(), gossip: gossipsub({ allowPublishToZeroTopicPeers: true }) },
  })
  nodes.add(node)
  const identified = new Set<string>()
  node.addEventListener('peer:identify', ({ detail }) => identified.add(detail.peerId.toString()))
  const dial = (peer: Peer) => node.dial(multiaddr(peer.mesh.addresses()[0]))
  return {
    id: peerId(node.peerId.toString()),
    gossip: node.services.gossip,
    dial,
    dialRaw: (other) => node.dial(other.address),
    deafenTo: async (peer) => {
      const { streams } = await dial(peer)
      const isGossip = ({ protocol, direction }: Stream) =>
        direction === 'inbound' && node.services.gossip.protocols.includes(protocol)
      for (const stream of streams.filter(isGossip)) stream.abort(new Error('not listening'))
    },
    open: async (peer, protocol) => (await dial(peer)).newStream(protocol),
    openRaw: async (other, protocol) => (await node.dial(other.address)).newStream(protocol),
    handle: async (protocol, handler) => {
      await node.handle(protocol, handler)
    },
    identifiedPeers: () => identified.size,
    address: node.getMultiaddrs()[0],
  }
}

/** An `afterEach` hook that closes all peers, raw nodes and ports that a test left open. */
export async function closeAll(): Promise<void> {
  closePorts()
  await closePeers()
  for (const node of nodes) await node.stop()
  nodes.clear()
}

export const framed = (bytes: Uint8Array): Uint8Array => lengthPrefixed.encode.single(bytes).subarray()
