// A simulated process as a member of the upper swarm. Runs the same code as a real process.

import { Driver } from '../../peer/runtime/driver.js'
import { clusterAddresses, clusterPeer } from '../../peer/runtime/upper/speakers.js'
import { UpperPeer } from '../../peer/runtime/upper/upper-peer.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { Snapshot } from '../../protocol/outer/snapshot.js'
import { VirtualMesh } from './mesh.js'
import type { Memory, SimulatedPeer } from './peer.js'
import { commonParts, type OpenPeer, storeOf } from './process.js'
import { failureMs } from './processes.js'

/** Connects this side of the process with its side in the cluster's own swarm. */
export interface ClusterSide {
  /** Returns the same process as a peer of its cluster. */
  readonly own: (peer: SimulatedPeer) => SimulatedPeer
  /** Called before the first event of the process. */
  readonly opened: (peer: SimulatedPeer, upper: UpperPeer<Snapshot>) => void
  readonly warn: (peer: SimulatedPeer, message: string) => void
}

export const openUpper =
  ({ own, opened, warn }: ClusterSide): OpenPeer =>
  (parts, peer, setup, snapshots) => {
    const { network, processes } = parts
    const { self, held, founder } = setup
    const mesh = new VirtualMesh(peer, parts)
    const common = commonParts(parts, peer)
    const memoryOf = (other: SimulatedPeer): Memory =>
      own(other).memory ?? fail(`${other.name} is not running in its cluster`)
    const stateOf = (other: SimulatedPeer): PeerState => memoryOf(other).driver.state
    const upper: UpperPeer<Snapshot> = new UpperPeer<Snapshot>({
      mesh: { ...methodsOf(mesh), traffic: () => fail('traffic is counted per process') },
      holderSetup: (kept) => ({ ...setup, held: kept }),
      speakerSetup: (replicas) => ({
        ...setup,
        self: {
          id: clusterPeer(self.cluster),
          name: self.cluster,
          cluster: self.cluster,
          role: 'worker',
          addresses: clusterAddresses(replicas),
        },
        held: null,
      }),
      open: async () => {
        queueMicrotask(() => void upper.startReplica().then(watch))
        return { ...storeOf(parts, peer, snapshots), held, close: async () => {} }
      },
      holder: common,
      cluster: {
        dispatch: (event) => own(peer).whenAwake(() => own(peer).memory?.driver.dispatch(event)),
        state: () => stateOf(peer),
        contributions: () => memoryOf(peer).contributions,
        keepModel: async () => {},
      },
      ask: async (replica) => {
        const other = network.reachable(peer, replica)
        await processes.passed(peer, other === undefined ? failureMs : network.fetchMs(other, peer, 0))
        if (other === undefined) throw new Error('the peer does not answer')
        return stateOf(other)
      },
      warn: (message) => warn(peer, message),
    })
    opened(peer, upper)
    /** Used until the process holds state of the upper swarm. */
    const idle = new Driver(setup, () => {}, common.world)
    return {
      get driver() {
        return upper.holder?.driver ?? idle
      },
      get contributions() {
        return upper.holder?.contributions ?? fail(`${peer.name} holds no state of the upper swarm`)
      },
      mesh,
      serve: async (name) =>
        (name.kind === 'payload' ? await memoryOf(peer).serve(name) : null) ?? upper.serve(name),
      begin: () => {
        if (held !== null || self.id === founder) void upper.startReplica()
      },
      hear: (from, message, channel) => peer.whenAwake(() => upper.message(from, message, channel)),
      connected: (other) => peer.whenAwake(() => upper.connected(other)),
      disconnected: (other) => peer.whenAwake(() => upper.disconnected(other)),
      close: () => void upper.close(),
    }

    function watch(): void {
      upper.holder?.driver.ended.then(({ outcome }) => {
        peer.outcome = outcome
      }, common.fail)
    }
  }

const fail = (message: string): never => {
  throw new Error(message)
}

/** Binds the methods, so that they can be passed on individually. */
const methodsOf = (mesh: VirtualMesh) => ({
  self: mesh.self,
  call: () => mesh.call(),
  send: mesh.send.bind(mesh),
  subscribe: mesh.subscribe.bind(mesh),
  unsubscribe: mesh.unsubscribe.bind(mesh),
  publish: mesh.publish.bind(mesh),
  publishContribution: mesh.publishContribution.bind(mesh),
  arriving: mesh.arriving.bind(mesh),
  fetch: mesh.fetch.bind(mesh),
  fetchLarge: mesh.fetchLarge,
})
