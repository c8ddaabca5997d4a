// The virtual network as seen by one simulated process, with the interface that the runtime uses.

import type { Hash, PeerId } from '../../base/ids.js'
import { minPredictedParameters } from '../../peer/checkpoints/initial-version.js'
import type { PeerMesh } from '../../peer/runtime/executor.js'
import type { Manifest, Message, Topic } from '../../protocol/core/messages.js'
import { type BulkName, hedgeMs, type StepChannel } from '../../protocol/ports/mesh.js'
import type { Invariants } from './invariants/invariants.js'
import type { VirtualNetwork } from './network.js'
import { isTheta } from './outer-states.js'
import type { NetworkEnd, SimulatedPeer } from './peer.js'
import { failureMs, type Processes } from './processes.js'

/** The usual size of a snapshot's header, which holds the ledger. */
const headerBytes = 4_000

export interface MeshParts {
  readonly network: VirtualNetwork
  readonly processes: Processes
  readonly invariants: Invariants
  readonly peers: ReadonlyMap<PeerId, SimulatedPeer>
  /** Size of a message on the wire, in bytes. */
  readonly sizeOf: (message: Message) => number
}

export class VirtualMesh implements PeerMesh, NetworkEnd {
  readonly self: PeerId
  readonly #topics = new Set<string>()
  /** Payloads that are arriving by gossip. */
  readonly #arriving = new Set<Hash>()

  constructor(
    private readonly peer: SimulatedPeer,
    private readonly parts: MeshParts,
  ) {
    this.self = peer.id
  }

  hearStep: NetworkEnd['hearStep'] = () => {}

  readonly steps: StepChannel = {
    listen: (hear) => {
      this.hearStep = hear
    },
    send: (to, message) => {
      const { network, peers, processes } = this.parts
      const receiver = peers.get(to)
      if (receiver === undefined || !network.isConnected(this.peer, receiver)) return false
      const deliver = processes.ifAwake(receiver, () => receiver.memory?.mesh.hearStep(this.self, message))
      network.push(this.peer, receiver, 'values' in message ? message.values.length : 0, deliver)
      return true
    },
  }

  /** Does nothing, as simulated peers know each other's addresses. */
  call(): void {}

  send(to: PeerId, message: Message): boolean {
    const { peer } = this
    const { network, peers, invariants, processes, sizeOf } = this.parts
    invariants.sent(peer, message)
    const receiver = peers.get(to)
    if (receiver === undefined) return false
    const deliver = () => receiver.memory?.hear(this.self, message)
    network.stream(peer, receiver, sizeOf(message), processes.ifAlive(receiver, deliver))
    return true
  }

  subscribe(topic: Topic): void {
    this.#topics.add(topicName(topic))
  }

  unsubscribe(topic: Topic): void {
    this.#topics.delete(topicName(topic))
  }

  subscribes(topic: Topic): boolean {
    return this.#topics.has(topicName(topic))
  }

  publish(topic: Topic, message: Message): void {
    const { peer } = this
    const { network, processes, sizeOf } = this.parts
    const bytes = sizeOf(message)
    for (const to of network.subscribers(peer, topic))
      for (const delayMs of network.gossipDelaysMs(peer, to, bytes))
        processes.after(to, delayMs, () => to.memory?.hear(this.self, message))
  }

  async publishContribution(topic: Topic, manifest: Manifest, payload: Uint8Array): Promise<void> {
    const { peer } = this
    const { network } = this.parts
    for (const to of network.subscribers(peer, topic))
      for (const delayMs of network.gossipDelaysMs(peer, to, 0, manifest.bytes))
        void to.memory?.mesh.receive(delayMs, this.self, manifest, payload)
  }

  async receive(delayMs: number, from: PeerId, manifest: Manifest, payload: Uint8Array): Promise<void> {
    this.#arriving.add(manifest.payload)
    await this.parts.processes.passed(this.peer, delayMs)
    this.#arriving.delete(manifest.payload)
    await this.peer.memory?.contributions.arrived(from, manifest, payload)
  }

  arriving(payload: Hash): boolean {
    return this.#arriving.has(payload)
  }

  /** Fetches from the nearest donor that has the content. */
  async fetch(name: BulkName, donors: readonly PeerId[], expected: Hash | null): Promise<Uint8Array> {
    const { peer } = this
    const { network, processes } = this.parts
    for (const donor of network.nearest(peer, donors)) {
      const answer = donor.memory?.serve(name)
      // A neighbour answers once it has the content itself, and may die before that.
      const held = await (donor.memory?.driver.state.replica === null
        ? Promise.race([answer, processes.passed(peer, hedgeMs)])
        : answer)
      if (!(held instanceof Uint8Array)) continue
      if (name.kind === 'theta' && expected !== null && !isTheta(held, expected)) continue
      const model = name.kind === 'theta' ? expected : null
      await processes.passed(
        peer,
        network.fetchMs(donor, peer, this.#bytesToFetch(name, held.byteLength), model),
      )
      return held
    }
    await processes.passed(peer, failureMs)
    throw new Error('no reachable peer has it')
  }

  /** A real peer computes version 0 from the run's seed, and downloads only the header of its snapshot. */
  #bytesToFetch(name: BulkName, bytes: number): number {
    const { run, parameters = 0, realParameters = parameters } = this.peer.memory?.driver.state.setup ?? {}
    const isSeeded = run?.warmStart === undefined && realParameters >= minPredictedParameters
    if (!isSeeded || !('version' in name) || name.version > 0) return bytes
    return name.kind === 'theta' ? 0 : Math.min(bytes, headerBytes / this.parts.network.scale)
  }

  readonly fetchLarge = this.fetch.bind(this)
}

const topicName = (topic: Topic): string =>
  'cluster' in topic ? `${topic.kind}/${topic.cluster}` : topic.kind
