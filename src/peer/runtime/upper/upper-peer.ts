// A peer's roles in the upper swarm of a hierarchical run.
//
// A voter of a cluster is also a holder in the upper swarm, which is a replica that does not train. The leader of a
// cluster is also its speaker. One peer may have both roles, each with its own core. This file starts and stops them,
// routes messages to them, and translates between the ids of clusters and the ids of their speakers.

import type { PeerId, Version } from '../../../base/ids.js'
import type { Vector } from '../../../base/vectors.js'
import { replicasOf } from '../../../protocol/core/leading/membership/admission.js'
import { isVoter } from '../../../protocol/core/ledger/configuration.js'
import type { LedgerState } from '../../../protocol/core/ledger/ledger.js'
import {
  type Channel,
  type Manifest,
  type Message,
  mainChannel,
  type SpeakerClaim,
} from '../../../protocol/core/messages.js'
import type { DurableState, PeerSetup, PeerState } from '../../../protocol/core/state.js'
import { speakerActions } from '../../../protocol/core/upper/speaking.js'
import type { MeshHandlers } from '../../../protocol/ports/mesh.js'
import { type SwarmMesh, upperMesh } from '../swarm-mesh.js'
import { type ReplicaStore, SwarmPeer, type SwarmPeerParts } from '../swarm-peer.js'
import type { Work } from '../work.js'
import { Speaker, type SpeakerParts } from './speaker.js'
import { clusterOfPeer, clusterPeer, type LeaderView, Speakers } from './speakers.js'

/** The dependencies that the upper swarm's roles get from their peer. */
export interface UpperPeerParts<Whole> {
  readonly mesh: SwarmMesh
  /** Returns the core's setup for this peer as a holder in the upper swarm. */
  readonly holderSetup: (held: DurableState | null) => PeerSetup
  /** Returns the core's setup for the cluster as a worker in the upper swarm. */
  readonly speakerSetup: (replicas: readonly PeerId[]) => PeerSetup
  /**
   * Opens the holder's storage, or returns null if this run folder must not vote again. `UpperPeer` never closes it.
   */
  readonly open: () => Promise<OpenedStore<Whole> | null>
  /** The remaining dependencies of the holder. */
  readonly holder: Omit<
    SwarmPeerParts<Whole>,
    keyof ReplicaStore<Whole> | 'setup' | 'mesh' | 'work' | 'upperModel'
  >
  /** The cluster's own swarm. */
  readonly cluster: SpeakerParts['cluster']
  /** Asks a replica of any cluster who leads that cluster. Rejects if the replica does not answer. */
  readonly ask: (replica: PeerId) => Promise<LeaderView>
  readonly warn: (message: string) => void
}

export interface OpenedStore<Whole> extends ReplicaStore<Whole> {
  readonly held: DurableState | null
  readonly close: () => Promise<void>
}

export class UpperPeer<Whole extends { readonly ledger: LedgerState }>
  implements
    Pick<MeshHandlers, 'message' | 'fits' | 'contribution' | 'incomplete' | 'connected' | 'disconnected'>
{
  readonly #speakers: Speakers
  readonly #connected = new Set<PeerId>()
  readonly #self: PeerId
  readonly #cluster: string
  #holder: SwarmPeer<Whole> | null = null
  #opened: OpenedStore<Whole> | null = null
  #replicaStarted: Promise<void> | null = null
  #speaker: Speaker | null = null
  #claim: SpeakerClaim | null = null
  /** The upper leader at the time when this cluster finished. It is still known after the speaker has closed. */
  #lastLeader: PeerId | null = null
  #closed = false

  constructor(private readonly parts: UpperPeerParts<Whole>) {
    this.#self = parts.mesh.self
    const { self, clusters } = parts.speakerSetup([])
    this.#cluster = self.cluster
    this.#speakers = new Speakers({
      clusters,
      ledger: () => this.state?.replica?.ledger ?? null,
      ask: async (replica) => (replica === parts.mesh.self ? parts.cluster.state() : parts.ask(replica)),
      now: parts.holder.world.now,
    })
  }

  /** This peer as a holder in the upper swarm, or null if it does not have that role. */
  get holder(): SwarmPeer<Whole> | null {
    return this.#holder
  }

  get state(): PeerState | null {
    return this.#holder?.driver.state ?? null
  }

  /** The claim with which this peer speaks for its cluster, or null if it is not the speaker. */
  get claim(): SpeakerClaim | null {
    return this.#speaker === null ? null : this.#claim
  }

  /** The peer known to speak for a cluster, if any. */
  speakerOf(cluster: string): PeerId | null {
    return this.#speakers.speakerOf(cluster)
  }

  /**
   * Returns the upper leader and, if this peer is that leader, the clusters' speakers. Returns null if this peer is not
   * a holder and knows no upper leader.
   */
  peers(): { readonly leader: PeerId | null; readonly replicas: readonly PeerId[] } | null {
    const { state } = this
    const speakersLeader = this.#speaker?.leader ?? this.#lastLeader
    if (state === null && speakersLeader === null) return null
    const speakers =
      state?.lead == null ? [] : state.setup.clusters.flatMap((one) => this.speakerOf(one) ?? [])
    return { leader: state?.leader ?? speakersLeader, replicas: speakers }
  }

  async theta(version: Version): Promise<Vector | undefined> {
    return this.#opened?.states.theta(version)
  }

  /** Starts, informs or stops the two roles as the cluster's state changes. This is called after each of its events. */
  follow(before: PeerState, after: PeerState): void {
    const { replica } = after
    if (replica !== null && isVoter(replica.configuration, this.#self)) void this.startReplica()
    if (replica !== null && replica.ledger !== before.replica?.ledger)
      this.#speaker?.updateReplicas(idsOfReplicas(replica.ledger))
    for (const action of speakerActions(before, after)) {
      switch (action.type) {
        case 'begin':
          this.#startSpeaking(after, action.holding)
          break
        case 'contribute':
          this.#speaker?.contribute(action.manifest)
          break
        case 'conclude':
          this.#lastLeader = this.#speaker?.leader ?? null
          this.#speaker?.conclude(action.account)
          break
        case 'end':
          this.#stopSpeaking()
          break
        default:
          action satisfies never
      }
    }
  }

  /** Starts holding the outer state. Further calls have no effect. */
  startReplica(): Promise<void> {
    this.#replicaStarted ??= this.#startReplica().catch(this.parts.holder.fail)
    return this.#replicaStarted
  }

  /** Stops both roles at the user's request. @param together whether the whole run stops */
  requestStop(together: boolean): void {
    this.#stopSpeaking()
    this.#holder?.driver.dispatch({ type: 'stop-requested', together })
  }

  /** Revokes a peer in all clusters at the user's request. Returns false if this peer is not an upper voter. */
  requestRevocation(who: PeerId, reason: string): boolean {
    const driver = this.#holder?.driver
    const configuration = driver?.state.replica?.configuration
    if (driver === undefined || configuration === undefined || !isVoter(configuration, this.#self))
      return false
    driver.dispatch({ type: 'shut-out-requested', who, reason })
    return true
  }

  /**
   * Returns the holder's state, or null if there is no holder. If it is finishing or leaving, this waits for its end.
   */
  async ended(): Promise<PeerState | null> {
    await this.#replicaStarted
    const driver = this.#holder?.driver
    if (driver === undefined) return null
    if (driver.state.finishing !== null || driver.state.leaving) await driver.ended
    return driver.state
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#stopSpeaking()
    await this.#replicaStarted
    this.#holder?.driver.close()
  }

  /** Announces that this peer's listen addresses have changed. */
  moved(addresses: readonly string[]): void {
    this.#holder?.driver.dispatch({ type: 'moved', addresses })
  }

  connected(peer: PeerId): void {
    this.#connected.add(peer)
    this.#holder?.driver.dispatch({ type: 'connected', peer })
    this.#speaker?.dispatch({ type: 'connected', peer })
  }

  disconnected(peer: PeerId): void {
    this.#connected.delete(peer)
    this.#holder?.driver.dispatch({ type: 'disconnected', peer })
    for (const cluster of this.#speakers.clustersOf(peer))
      this.#holder?.driver.dispatch({ type: 'disconnected', peer: clusterPeer(cluster) })
    this.#speaker?.dispatch({ type: 'disconnected', peer })
  }

  message(from: PeerId, message: Message, { voice: claim, hearer }: Channel): void {
    if (hearer !== null) {
      if (hearer === this.#cluster) this.#speaker?.dispatch({ type: 'message', from, message })
      return
    }
    if (claim !== null) return this.#receiveFromSpeaker(claim, from, message)
    this.#holder?.driver.dispatch({ type: 'message', from, message })
    // Entries arrive by gossip without an addressee, so the speaker gets them too.
    if (message.type === 'entries') this.#speaker?.dispatch({ type: 'message', from, message })
  }

  fits(manifest: Manifest): boolean {
    return this.#holder?.contributions.hasValidFormat(manifest) === true
  }

  contribution(from: PeerId, manifest: Manifest, payload: Uint8Array): void {
    void this.#holder?.contributions.arrived(this.#senderId(from), manifest, payload)
  }

  incomplete(from: PeerId, manifest: Manifest): void {
    this.#holder?.contributions.missed(manifest.payload)
    this.#holder?.driver.dispatch({ type: 'contribution-incomplete', from: this.#senderId(from), manifest })
  }

  readonly serve: SwarmPeer<Whole>['serve'] = (name) => this.#holder?.serve(name) ?? Promise.resolve(null)

  async #startReplica(): Promise<void> {
    const opened = await this.parts.open()
    if (opened === null || this.#closed) return
    this.#opened = opened
    const mesh = upperMesh(this.parts.mesh, {
      send: (to, message) => this.#send(to, message),
      published: (message) => {
        if (message.type === 'entries') this.#tellOwnSpeaker(message)
      },
      peers: (donors) => this.#peersOf(donors),
      here: async (name) =>
        name.kind === 'payload' ? this.parts.cluster.contributions().held(name.hash) : null,
    })
    const holder = new SwarmPeer({
      ...this.parts.holder,
      setup: this.parts.holderSetup(opened.held),
      mesh,
      log: opened.log,
      payloads: opened.payloads,
      snapshots: opened.snapshots,
      states: opened.states,
      work: () => ({ rounds: noWork }),
      upperModel: null,
      // A leader does not receive what it publishes itself, so its own cluster's speaker is told here.
      shutOut: (revocation) => {
        this.parts.holder.shutOut(revocation)
        this.#speaker?.shutOut(revocation.who)
      },
    })
    this.#holder = holder
    holder.driver.dispatch({ type: 'started', speed: null, holding: [] })
    for (const peer of this.#connected) holder.driver.dispatch({ type: 'connected', peer })
  }

  #startSpeaking({ generation, term, replica }: PeerState, holding: readonly Manifest[]): void {
    this.#stopSpeaking()
    const claim: SpeakerClaim = { cluster: this.#cluster, epoch: generation, term }
    this.#claim = claim
    const { mesh, cluster, warn, speakerSetup, holder } = this.parts
    this.#speaker = new Speaker({
      setup: speakerSetup(replica === null ? [] : idsOfReplicas(replica.ledger)),
      mesh,
      cluster,
      world: holder.world,
      theta: (version) => this.theta(version),
      send: (to, message) => this.#sendAsSpeaker(claim, to, message),
      warn,
    })
    // The speaker reaches the holder in this same process without a connection.
    this.#speaker.begin(holding, [this.#self, ...this.#connected])
  }

  #stopSpeaking(): void {
    this.#speaker?.close()
    this.#speaker = null
  }

  /** Sends a message on behalf of the cluster. A message to this peer's own holder bypasses the network. */
  #sendAsSpeaker(claim: SpeakerClaim, to: PeerId, message: Message): void {
    if (to === this.#self) queueMicrotask(() => this.#receiveFromSpeaker(claim, to, message))
    else this.parts.mesh.send(to, message, { ...mainChannel, voice: claim })
  }

  #receiveFromSpeaker(claim: SpeakerClaim, from: PeerId, message: Message): void {
    const holder = this.#holder
    if (holder === null || !this.#speakers.acceptClaim(claim, from)) return
    const peer = clusterPeer(claim.cluster)
    if (!holder.driver.state.connected.includes(peer)) holder.driver.dispatch({ type: 'connected', peer })
    holder.driver.dispatch({ type: 'message', from: peer, message })
  }

  #send(to: PeerId, message: Message): boolean {
    const cluster = clusterOfPeer(to)
    if (cluster === null) return this.parts.mesh.send(to, message)
    const channel = { ...mainChannel, hearer: cluster }
    const sent = this.#speakers.recipientsFor(cluster).map((speaker) => {
      if (speaker !== this.#self) return this.parts.mesh.send(speaker, message, channel)
      this.#tellOwnSpeaker(message)
      return true
    })
    return sent.includes(true)
  }

  /** Passes what this peer sends in the upper swarm to its own cluster's speaker, without a connection. */
  #tellOwnSpeaker(message: Message): void {
    queueMicrotask(() => this.#speaker?.dispatch({ type: 'message', from: this.#self, message }))
  }

  #peersOf(donors: readonly PeerId[]): readonly PeerId[] {
    const peers = donors.flatMap((donor) => {
      const cluster = clusterOfPeer(donor)
      return cluster === null ? [donor] : this.#speakers.recipientsFor(cluster)
    })
    return [...new Set(peers)].filter((peer) => peer !== this.#self)
  }

  /** Attributes a contribution to the cluster for which its sender speaks. */
  #senderId(peer: PeerId): PeerId {
    const [cluster] = this.#speakers.clustersOf(peer)
    return cluster === undefined ? peer : clusterPeer(cluster)
  }
}

const idsOfReplicas = (ledger: LedgerState): readonly PeerId[] => replicasOf(ledger).map(({ peer }) => peer)

/** The work of a peer that only holds the outer state: it never gets any rounds. */
const noWork: Work = {
  train: ({ id }) => {
    throw new Error(`A peer that only holds the outer state was assigned round ${id}.`)
  },
  abort: () => {},
  payload: () => null,
  held: () => null,
  forget: () => {},
}
