// The network as one swarm of a hierarchical run sees it: shared connections, separate messages and topics.
import type { PeerId } from '../../base/ids.js'
import { type Channel, type Message, mainChannel } from '../../protocol/core/messages.js'
import type { BulkName, Mesh } from '../../protocol/ports/mesh.js'

/** The parts of the network that a swarm uses. */
export type SwarmMesh = Pick<
  Mesh,
  | 'self'
  | 'call'
  | 'send'
  | 'subscribe'
  | 'unsubscribe'
  | 'publish'
  | 'publishContribution'
  | 'arriving'
  | 'fetch'
  | 'fetchLarge'
  | 'traffic'
>

/** The network for a cluster's own swarm. */
export function clusterMesh(mesh: Mesh, swarm: string): SwarmMesh {
  const channel: Channel = { ...mainChannel, swarm }
  const named = (name: BulkName): BulkName =>
    name.kind === 'theta' || name.kind === 'snapshot' ? { ...name, swarm } : name
  return {
    self: mesh.self,
    call: (peer, addresses) => mesh.call(peer, addresses),
    send: (peer, message) => mesh.send(peer, message, channel),
    subscribe: (topic) => mesh.subscribe(topic, swarm),
    unsubscribe: (topic) => mesh.unsubscribe(topic, swarm),
    publish: (topic, message) => mesh.publish(topic, message, swarm),
    publishContribution: (topic, manifest, payload) =>
      mesh.publishContribution(topic, manifest, payload, swarm),
    arriving: (payload) => mesh.arriving(payload),
    fetch: (name, donors, expected, options) => mesh.fetch(named(name), donors, expected, options),
    fetchLarge: (name, ...rest) => mesh.fetchLarge(named(name), ...rest),
    traffic: () => mesh.traffic(),
  }
}

/** Returns the network of the upper swarm, in which clusters count as peers. `reach` maps them to real connections. */
export function upperMesh(
  mesh: SwarmMesh,
  reach: {
    readonly send: (to: PeerId, message: Message) => boolean
    /**
     * Called with every published message, because a publisher does not receive its own and its cluster may
     * need it.
     */
    readonly published: (message: Message) => void
    /** Replaces the ids of clusters with the ids of their speakers. */
    readonly peers: (donors: readonly PeerId[]) => readonly PeerId[]
    /** Returns content that this peer already holds for its own cluster, or null if it has to be downloaded. */
    readonly here: (name: BulkName) => Promise<Uint8Array | null>
  },
): SwarmMesh {
  return {
    self: mesh.self,
    call: (peer, addresses) => mesh.call(peer, addresses),
    send: (peer, message) => reach.send(peer, message),
    subscribe: (topic) => mesh.subscribe(topic),
    unsubscribe: (topic) => mesh.unsubscribe(topic),
    publish: (topic, message) => {
      mesh.publish(topic, message)
      reach.published(message)
    },
    publishContribution: (topic, manifest, payload) => mesh.publishContribution(topic, manifest, payload),
    arriving: (payload) => mesh.arriving(payload),
    fetch: async (name, donors, expected, options) =>
      (await reach.here(name)) ?? mesh.fetch(name, reach.peers(donors), expected, options),
    fetchLarge: async (name, donors, ...rest) =>
      (await reach.here(name)) ?? mesh.fetchLarge(name, reach.peers(donors), ...rest),
    traffic: () => mesh.traffic(),
  }
}
