import { circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import { identify } from '@libp2p/identify'
import type { TransportManager } from '@libp2p/interface-internal'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { createLibp2p, type Libp2p } from 'libp2p'
import { addressFrom } from '../../../src/network/address.js'
import { muxer } from '../../../src/network/flow/muxer.js'
import { generateIdentity } from '../../../src/network/identity.js'
import { connectionSettings } from '../../../src/network/node.js'
import {
  createRelayNode,
  type RelayNode,
  type RelayNodeOptions,
} from '../../../src/network/reach/relays/relay-node.js'
import { showSecret } from '../../../src/network/reach/relays/relay-secret.js'
import { closePeers } from '../peers.js'

const relays: RelayNode[] = []
const bare: Libp2p[] = []

/** A node that uses relays but has none of our code that would slow down a sender. */
export async function startBare(listen: readonly string[], services = {}): Promise<Libp2p> {
  const node = await createLibp2p({
    addresses: { listen: [...listen] },
    transports: [tcp(), circuitRelayTransport()],
    connectionEncrypters: [noise()],
    streamMuxers: [muxer()],
    ...connectionSettings,
    services: { identify: identify(), ...services },
  })
  bare.push(node)
  return node
}

/** A bare node with a slot at a relay. */
export async function startBareAt(relay: string): Promise<Libp2p> {
  const parts = ({ transportManager }: { transportManager: TransportManager }) => ({ transportManager })
  const node = await startBare([], { parts })
  await showSecret(node, relay)
  const { transportManager } = node.services.parts as ReturnType<typeof parts>
  await transportManager.listen([addressFrom(`${relay}/p2p-circuit`)])
  return node
}

export async function startRelay(options: Partial<RelayNodeOptions> = {}): Promise<RelayNode> {
  const relay = await createRelayNode({
    privateKey: await generateIdentity(),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    announce: null,
    relays: [],
    bytesPerSecond: 4e6,
    upnp: false,
    log: () => {},
    ...options,
  })
  relays.push(relay)
  return relay
}

export async function stopAll(): Promise<void> {
  await closePeers()
  for (const node of bare.splice(0)) await node.stop()
  for (const relay of relays.splice(0)) await relay.close()
}
