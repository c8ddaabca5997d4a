// Implements the mesh port by delegating to the parts of the network.

import type { Connection } from '@libp2p/interface'
import type { Hash, PeerId, RunId } from '../base/ids.js'
import type { Address, Manifest, Message, Topic } from '../protocol/core/messages.js'
import type { HistoryAnswer, HistoryRequest, HistorySource } from '../protocol/ports/history.js'
import type {
  BulkName,
  BulkSource,
  Fetched,
  FetchOptions,
  Hello,
  JoinAnswer,
  Mesh,
  StepChannel,
  Traffic,
} from '../protocol/ports/mesh.js'
import type { AddressSource, Attempt, PeerPath } from '../protocol/ports/paths.js'
import type { Newcomer, Placement, PlacementSource, Referral } from '../protocol/ports/placement.js'
import type { Probe } from '../protocol/ports/probe.js'
import type { BriefRequest, PeerStatus, StatusSource } from '../protocol/ports/status.js'
import { sealedFrames } from '../protocol/wire/splitting.js'
import type { MeshOptions } from './mesh-options.js'
import { Network } from './network.js'
import { pathsOf } from './reach/reachability.js'

/**
 * Starts the network of one peer.
 * @throws UserError if an address cannot be listened on
 */
export async function createMesh(options: MeshOptions): Promise<Mesh> {
  return new Libp2pMesh(await startNetwork(options))
}

/**
 * Starts a network that can also probe the paths to other peers.
 * @throws UserError if an address cannot be listened on
 */
export async function createProbingMesh(
  options: MeshOptions,
): Promise<{ readonly mesh: Mesh; readonly probe: Probe }> {
  const network = await startNetwork(options)
  return { mesh: new Libp2pMesh(network), probe: network.probe() }
}

async function startNetwork(options: MeshOptions): Promise<Network> {
  const network = new Network(options)
  await network.start()
  return network
}

class Libp2pMesh implements Mesh {
  constructor(private readonly network: Network) {}

  get self(): PeerId {
    return this.network.self
  }

  get steps(): StepChannel {
    return this.network.steps
  }

  addresses(): readonly string[] {
    return this.network.addresses()
  }

  peers(): readonly PeerId[] {
    return this.network.peerManager.connectedPeers.peers()
  }

  enter(run: RunId, cluster: string, origin = run): void {
    this.network.enter(run, cluster, origin)
  }

  dial(address: string): Promise<PeerId> {
    return this.network.peerManager.dialer.dialAddress(address)
  }

  dialExactly(address: string): Promise<PeerId> {
    return this.network.peerManager.dialer.dialAddress(address, true)
  }

  call(peer: PeerId, addresses: readonly string[], by: AddressSource = 'exchange'): void {
    this.network.peerManager.reconnectQueue.connectTo(peer, addresses, by)
  }

  reconsider(): void {
    this.network.peerManager.admissionControl?.reconsider()
  }

  hello(peer: PeerId, hello: Hello): Promise<JoinAnswer> {
    return this.network.peerManager.joinProtocol.request(peer, hello)
  }

  async status(peer: PeerId, brief?: BriefRequest): Promise<PeerStatus> {
    return this.network.statusProtocol.request(this.#connectionTo(peer), brief)
  }

  tellStatus(source: StatusSource): void {
    this.network.statusProtocol.tell(source)
  }

  async askHistory(peer: PeerId, request: HistoryRequest): Promise<HistoryAnswer> {
    return this.network.history.request(this.#connectionTo(peer), request)
  }

  tellHistory(source: HistorySource): void {
    this.network.history.source = source
  }

  send(peer: PeerId, message: Message): boolean {
    const { run, control } = this.network
    return sealedFrames(run.entered(), message).every((frame) => control.send(peer, frame))
  }

  subscribe(topic: Topic): void {
    this.network.topics.subscribe(topic)
  }

  unsubscribe(topic: Topic): void {
    this.network.topics.unsubscribe(topic)
  }

  publish(topic: Topic, message: Message): void {
    this.network.topics.publish(topic, message)
  }

  publishContribution(topic: Topic, manifest: Manifest, payload: Uint8Array): Promise<void> {
    return this.network.topics.publishContribution(topic, manifest, payload)
  }

  arriving(payload: Hash): boolean {
    return this.network.inbound.arriving(payload)
  }

  fetch(
    name: BulkName,
    donors: readonly PeerId[],
    expected: Hash | null,
    options?: FetchOptions,
  ): Promise<Uint8Array> {
    const { run, bulk } = this.network
    return bulk.fetcher.fetch(run.entered(), name, donors, expected, options)
  }

  fetchLarge(...request: Parameters<Mesh['fetchLarge']>): Promise<Fetched> {
    const { bulk, run } = this.network
    return bulk.fetcher.fetchLarge(run.entered(), ...request)
  }

  fetchFile(
    name: BulkName,
    donors: readonly PeerId[],
    expected: Hash | null,
    path: string,
    options?: FetchOptions,
  ): Promise<void> {
    const { run, bulk } = this.network
    return bulk.fetcher.fetchFile(run.entered(), name, donors, expected, path, options)
  }

  serve(source: BulkSource): void {
    this.network.bulk.offers.serve(source)
  }

  traffic(): Traffic {
    return this.network.flow.traffic()
  }

  paths(): readonly PeerPath[] {
    const { peerManager, flow, throughput } = this.network
    return pathsOf(peerManager.connectedPeers, flow.links, throughput)
  }

  relays(): readonly string[] {
    return this.network.reachability?.relays() ?? []
  }

  attempts(): readonly Attempt[] {
    return this.network.peerManager.attempts.list()
  }

  seek(run: RunId): void {
    this.network.reachability?.seek(run)
  }

  isPunching(): boolean {
    return this.network.reachability?.isPunching() ?? false
  }

  async askForPeers(peer: PeerId): Promise<readonly PeerId[]> {
    const introduced = await this.network.peerExchange.request(this.#connectionTo(peer))
    this.network.peerManager.reconnectQueue.introduced(introduced)
    return introduced.map(({ peer: other }) => other)
  }

  async askPlacement(peer: PeerId, request: Newcomer): Promise<Placement | Referral> {
    return this.network.placement.request(this.#connectionTo(peer), request)
  }

  tellPlacement(source: PlacementSource): void {
    this.network.placement.source = source
  }

  answersAt(peer: PeerId, addresses: readonly string[], stop: AbortSignal): Promise<boolean> {
    return this.network.answersAt(peer, addresses, stop)
  }

  tellPeers(source: () => readonly Address[]): void {
    this.network.peerExchange.tell(source)
  }

  async askForRelayCandidates(peer: PeerId): Promise<readonly Address[]> {
    return this.network.relayCandidates.request(this.#connectionTo(peer))
  }

  tellRelayCandidates(source: () => readonly Address[]): void {
    this.network.relayCandidates.tell(source)
  }

  close(): Promise<void> {
    return this.network.close()
  }

  #connectionTo(peer: PeerId): Connection {
    const connection = this.network.peerManager.connectedPeers.connectionTo(peer)
    if (connection === undefined) throw new Error(`Cannot ask ${peer}: it is not connected.`)
    return connection
  }
}
