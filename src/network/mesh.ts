// Implements the mesh port by delegating to the parts of the network.

import type { Connection } from '@libp2p/interface'
import type { PeerId } from '../base/ids.js'
import type { Mesh } from '../protocol/ports/mesh.js'
import type { Probe } from '../protocol/ports/probe.js'
import { sealedFrames } from '../protocol/wire/splitting.js'
import type { MeshOptions } from './mesh-options.js'
import { Network } from './network.js'
import { pathsOf } from './reach/reachability.js'

/**
 * Starts the network of one peer.
 * @throws UserError if an address cannot be listened on
 */
export async function createMesh(options: MeshOptions): Promise<Mesh> {
  return meshOf(await startNetwork(options))
}

/**
 * Starts a network that can also probe the paths to other peers.
 * @throws UserError if an address cannot be listened on
 */
export async function createProbingMesh(
  options: MeshOptions,
): Promise<{ readonly mesh: Mesh; readonly probe: Probe }> {
  const network = await startNetwork(options)
  return { mesh: meshOf(network), probe: network.probe() }
}

async function startNetwork(options: MeshOptions): Promise<Network> {
  const network = new Network(options)
  await network.start()
  return network
}

function meshOf(network: Network): Mesh {
  const { run, flow, topics, peerManager, fetcher, reachability } = network
  const { statusProtocol, history, placement, peerExchange, relayCandidates } = network
  const { connectedPeers, dialer, reconnectQueue } = peerManager
  const connectionTo = (peer: PeerId): Connection => {
    const connection = connectedPeers.connectionTo(peer)
    if (connection === undefined) throw new Error(`Cannot ask ${peer}: it is not connected.`)
    return connection
  }
  return {
    self: network.self,
    steps: network.steps,
    addresses: () => network.addresses(),
    peers: () => connectedPeers.peers(),
    enter: (id, cluster, origin = id) => network.enter(id, cluster, origin),
    dial: (address) => dialer.dialAddress(address),
    dialExactly: (address) => dialer.dialAddress(address, true),
    call: (peer, addresses, by = 'exchange') => reconnectQueue.connectTo(peer, addresses, by),
    reconsider: () => peerManager.admissionControl?.reconsider(),
    hello: (peer, hello) => peerManager.joinProtocol.request(peer, hello),

    send: (peer, message) =>
      sealedFrames(run.entered(), message).every((frame) => network.control.send(peer, frame)),
    subscribe: (topic) => topics.subscribe(topic),
    unsubscribe: (topic) => topics.unsubscribe(topic),
    publish: (topic, message) => topics.publish(topic, message),
    publishContribution: (topic, manifest, payload) => topics.publishContribution(topic, manifest, payload),
    arriving: (payload) => network.inbound.arriving(payload),

    fetch: (...request) => fetcher.fetch(run.entered(), ...request),
    fetchLarge: (...request) => fetcher.fetchLarge(run.entered(), ...request),
    fetchFile: (...request) => fetcher.fetchFile(run.entered(), ...request),
    serve: (source) => network.offers.serve(source),

    status: async (peer, brief) => statusProtocol.request(connectionTo(peer), brief),
    tellStatus(source) {
      statusProtocol.source = source
    },
    askHistory: async (peer, request) => history.request(connectionTo(peer), request),
    tellHistory(source) {
      history.source = source
    },
    askPlacement: async (peer, request) => placement.request(connectionTo(peer), request),
    tellPlacement(source) {
      placement.source = source
    },
    async askForPeers(peer) {
      const introduced = await peerExchange.request(connectionTo(peer))
      reconnectQueue.introduced(introduced)
      return introduced.map(({ peer: other }) => other)
    },
    tellPeers(source) {
      peerExchange.source = source
    },
    askForRelayCandidates: async (peer) => relayCandidates.request(connectionTo(peer)),
    tellRelayCandidates(source) {
      relayCandidates.source = source
    },

    traffic: () => flow.traffic(),
    paths: () => pathsOf(connectedPeers, flow.links, network.throughput),
    relays: () => reachability?.relays() ?? [],
    attempts: () => peerManager.attempts.list(),
    seek: (id) => reachability?.seek(id),
    isPunching: () => reachability?.isPunching() ?? false,
    answersAt: (peer, addresses, stop) => network.answersAt(peer, addresses, stop),
    close: () => network.close(),
  }
}
