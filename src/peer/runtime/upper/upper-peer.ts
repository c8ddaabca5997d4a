// A peer's part in the upper swarm. It holds that swarm's outer state if it is a voter in its
// cluster, and speaks for the cluster while it leads it.

import type { PeerId, Version } from '../../../base/ids.js'
import type { Vector } from '../../../base/vectors.js'
import { replicasOf } from '../../../protocol/core/leading/admission.js'
import { isVoter } from '../../../protocol/core/ledger/configuration.js'
import type { LedgerState } from '../../../protocol/core/ledger/ledger.js'
import {
  type Channel,
  type Manifest,
  type Message,
  mainChannel,
  type SpeakerClaim,
} from '../../../protocol/core/messages.js'
import type { HeldState, PeerSetup, PeerState } from '../../../protocol/core/state.js'
import { speakerActions } from '../../../protocol/core/upper/speaking.js'
import type { MeshHandlers } from '../../../protocol/ports/mesh.js'
import { type SwarmMesh, upperMesh } from '../swarm-mesh.js'
import { type ReplicaStore, SwarmPeer, type SwarmPeerParts } from '../swarm-peer.js'
import type { Work } from '../work.js'
import { Speaker, type SpeakerParts } from './speaker.js'
import { clusterOfPeer, clusterPeer, type Followed, Speakers } from './speakers.js'

/** What a peer's part in the upper swarm needs from the peer itself. */
export interface UpperPeerParts<Whole> {
  readonly mesh: SwarmMesh
  /** The setup for holding the outer state there. `speakerSetup` is that of the cluster as a worker there. */
  readonly holderSetup: (held: HeldState | null) => PeerSetup
  readonly speakerSetup: (replicas: readonly PeerId[]) => PeerSetup
  /** Opens what an earlier start stored; null if the folder must not vote again. The caller closes it. */
  readonly open: () => Promise<OpenedStore<Whole> | null>
  /** The rest of what a holder needs. */
  readonly holder: Omit<
    SwarmPeerParts<Whole>,
    keyof ReplicaStore<Whole> | 'setup' | 'mesh' | 'work' | 'upperModel'
  >
  /** The cluster's own swarm. */
  readonly cluster: SpeakerParts['cluster']
  /** Asks a peer of any cluster whom it follows there. Rejects if the peer does not answer. */
  readonly ask: (replica: PeerId) => Promise<Followed>
  readonly warn: (message: string) => void
}

export interface OpenedStore<Whole> extends ReplicaStore<Whole> {
  readonly held: HeldState | null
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
  #speaksAs: SpeakerClaim | null = null
  /** Whom the speaker followed when its cluster finished. */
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

  /** This peer's part as a holder of the outer state; null if it is not one. */
  get holder(): SwarmPeer<Whole> | null {
    return this.#holder
  }

  get state(): PeerState | null {
    return this.#holder?.driver.state ?? null
  }

  /** The term of its cluster in which this peer speaks for it; null if it does not. */
  get claim(): SpeakerClaim | null {
    return this.#speaker === null ? null : this.#speaksAs
  }

  /** The peer known to speak for a cluster, if any. */
  speakerOf(cluster: string): PeerId | null {
    return this.#speakers.of(cluster)
  }

  /** The leader of the upper swarm, and the speakers that it hears; null if this peer has no part there. */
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

  /** Called after every event of the cluster's swarm. */
  follow(before: PeerState, after: PeerState): void {
    const { replica } = after
    if (replica !== null && isVoter(replica.configuration, this.#self)) void this.startReplica()
    if (replica !== null && replica.ledger !== before.replica?.ledger)
      this.#speaker?.updateReplicas(idsOfReplicas(replica.ledger))
    for (const news of speakerActions(before, after)) {
      switch (news.type) {
        case 'begin':
          this.#speak(after, news.holding)
          break
        case 'contribute':
          this.#speaker?.contribute(news.manifest)
          break
        case 'conclude':
          this.#lastLeader = this.#speaker?.leader ?? null
          this.#speaker?.conclude(news.account)
          break
        case 'end':
          this.#stopSpeaking()
          break
        default:
          news satisfies never
      }
    }
  }

  /** Starts holding the outer state. Further calls have no effect. */
  startReplica(): Promise<void> {
    this.#replicaStarted ??= this.#startReplica().catch(this.parts.holder.fail)
    return this.#replicaStarted
  }

  /** This peer's user stops it. @param together whether the whole run stops */
  requestStop(together: boolean): void {
    this.#stopSpeaking()
    this.#holder?.driver.dispatch({ type: 'stop-requested', together })
  }

  /**
   * This peer's user shuts out another peer. False if this peer is no upper voter; otherwise every cluster,
   * including its own, is told.
   */
  requestShutOut(who: PeerId, reason: string): boolean {
    const driver = this.#holder?.driver
    const configuration = driver?.state.replica?.configuration
    if (driver === undefined || configuration === undefined || !isVoter(configuration, this.#self))
      return false
    driver.dispatch({ type: 'shut-out-requested', who, reason })
    return true
  }

  /** Resolves once this peer's part there is over; at once if it has none or no end is in sight. */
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

  /** This peer's listen addresses have changed. */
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
    if (claim !== null) return this.#receiveFor(claim, from, message)
    this.#holder?.driver.dispatch({ type: 'message', from, message })
    // Entries are published on a cluster's topic to everyone subscribed there.
    if (message.type === 'entries') this.#speaker?.dispatch({ type: 'message', from, message })
  }

  fits(manifest: Manifest): boolean {
    return this.#holder?.contributions.fits(manifest) === true
  }

  contribution(from: PeerId, manifest: Manifest, payload: Uint8Array): void {
    void this.#holder?.contributions.arrived(this.#speakerAs(from), manifest, payload)
  }

  incomplete(from: PeerId, manifest: Manifest): void {
    this.#holder?.contributions.missed(manifest.payload)
    this.#holder?.driver.dispatch({ type: 'contribution-incomplete', from: this.#speakerAs(from), manifest })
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
      shutOut: (who) => {
        this.parts.holder.shutOut(who)
        this.#speaker?.shutOut(who)
      },
    })
    this.#holder = holder
    holder.driver.dispatch({ type: 'started', speed: null, holding: [] })
    for (const peer of this.#connected) holder.driver.dispatch({ type: 'connected', peer })
  }

  #speak({ epoch, term, replica }: PeerState, holding: readonly Manifest[]): void {
    this.#stopSpeaking()
    const claim: SpeakerClaim = { cluster: this.#cluster, epoch, term }
    this.#speaksAs = claim
    const { mesh, cluster, warn, speakerSetup, holder } = this.parts
    this.#speaker = new Speaker({
      setup: speakerSetup(replica === null ? [] : idsOfReplicas(replica.ledger)),
      mesh,
      cluster,
      world: holder.world,
      theta: (version) => this.theta(version),
      send: (to, message) => this.#say(claim, to, message),
      warn,
    })
    // The speaker reaches the holder in this same process without a connection.
    this.#speaker.begin(holding, [this.#self, ...this.#connected])
  }

  #stopSpeaking(): void {
    this.#speaker?.close()
    this.#speaker = null
  }

  /** Sends a message for the cluster; one to the holder in this same process needs no network. */
  #say(claim: SpeakerClaim, to: PeerId, message: Message): void {
    if (to === this.#self) queueMicrotask(() => this.#receiveFor(claim, to, message))
    else this.parts.mesh.send(to, message, { ...mainChannel, voice: claim })
  }

  #receiveFor(claim: SpeakerClaim, from: PeerId, message: Message): void {
    const holder = this.#holder
    if (holder === null || !this.#speakers.hear(claim, from)) return
    const peer = clusterPeer(claim.cluster)
    if (!holder.driver.state.connected.includes(peer)) holder.driver.dispatch({ type: 'connected', peer })
    holder.driver.dispatch({ type: 'message', from: peer, message })
  }

  #send(to: PeerId, message: Message): boolean {
    const cluster = clusterOfPeer(to)
    if (cluster === null) return this.parts.mesh.send(to, message)
    const channel = { ...mainChannel, hearer: cluster }
    const told = this.#speakers.reach(cluster).map((speaker) => {
      if (speaker !== this.#self) return this.parts.mesh.send(speaker, message, channel)
      this.#tellOwnSpeaker(message)
      return true
    })
    return told.includes(true)
  }

  /** Passes what this peer sends in the upper swarm to its own cluster's speaker, without a connection. */
  #tellOwnSpeaker(message: Message): void {
    queueMicrotask(() => this.#speaker?.dispatch({ type: 'message', from: this.#self, message }))
  }

  #peersOf(donors: readonly PeerId[]): readonly PeerId[] {
    const peers = donors.flatMap((donor) => {
      const cluster = clusterOfPeer(donor)
      return cluster === null ? [donor] : this.#speakers.reach(cluster)
    })
    return [...new Set(peers)].filter((peer) => peer !== this.#self)
  }

  /** Attributes a contribution to the cluster for which its sender speaks. */
  #speakerAs(peer: PeerId): PeerId {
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
