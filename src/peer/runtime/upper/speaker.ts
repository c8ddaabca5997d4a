// A cluster as a worker of the upper swarm, run by the peer that leads the cluster. The whole cluster carries
// out its rounds, and what it sends is what the cluster's ledger says.

import type { AssignmentId, PeerId, Version } from '../../../base/ids.js'
import { type Vector, wholeOf } from '../../../base/vectors.js'
import type { EffectOf, NewEvent } from '../../../protocol/core/events.js'
import { modelHeld } from '../../../protocol/core/following/newest.js'
import type { Verdict } from '../../../protocol/core/ledger/entries.js'
import type { FinalStats, Manifest, Message } from '../../../protocol/core/messages.js'
import type { PeerSetup, PeerState } from '../../../protocol/core/state.js'
import { reportOfRound } from '../../../protocol/core/upper/speaking.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import type { Contributions } from '../contributions.js'
import { type Dispatch, Driver, type Ending, type OutwardEffect } from '../driver.js'
import { vectorBytes } from '../payload-check.js'
import { reasonOf } from '../reason.js'
import type { SwarmMesh } from '../swarm-mesh.js'
import type { World } from '../world.js'
import { clusterAddresses } from './speakers.js'

export interface SpeakerParts {
  readonly setup: PeerSetup
  readonly mesh: Pick<SwarmMesh, 'self' | 'subscribe' | 'call' | 'fetch'>
  readonly world: World
  readonly cluster: {
    readonly dispatch: Dispatch
    readonly state: () => PeerState
    readonly contributions: () => Contributions
    /** Saves the last version of the upper swarm to this peer's own disk. */
    readonly keepModel: (version: Version, bytes: Uint8Array) => Promise<void>
  }
  /** The parameters of a version of the upper swarm, if this peer holds them itself. */
  readonly theta: (version: Version) => Promise<Vector | undefined>
  readonly send: (to: PeerId, message: Message) => void
  readonly warn: (message: string) => void
}

export class Speaker {
  readonly #driver: Driver
  /** The outcome of the latest contribution. */
  #verdict: { readonly assignment: AssignmentId; readonly outcome: Verdict['kind'] | null } | null = null
  /**
   * Answers the upper leader, which is waiting for the cluster's final account; called once the cluster's own
   * peers have given theirs.
   */
  #sendFinalStats: ((account: FinalStats) => void) | null = null
  #closed = false

  constructor(private readonly parts: SpeakerParts) {
    this.#driver = new Driver(parts.setup, (effect) => this.#carryOut(effect), parts.world)
    this.#driver.ended.then(
      (ending) => this.#ended(ending),
      (error) => parts.warn(`This peer can no longer speak for its cluster: ${reasonOf(error)}`),
    )
  }

  /** @param holding contributions that were reported but not settled yet */
  begin(holding: readonly Manifest[], connected: Iterable<PeerId>): void {
    this.dispatch({ type: 'started', speed: null, holding })
    for (const peer of connected) this.dispatch({ type: 'connected', peer })
  }

  dispatch(event: NewEvent): void {
    if (!this.#closed) this.#driver.dispatch(event)
  }

  /** Any of the replicas may be the next to speak for the cluster, so the upper swarm has to know them. */
  updateReplicas(replicas: readonly PeerId[]): void {
    const addresses = clusterAddresses(replicas)
    const told = this.#driver.state.setup.self.addresses
    if (addresses.join() !== told.join()) this.dispatch({ type: 'moved', addresses })
  }

  /** The cluster's report is committed, which completes the round. */
  contribute(manifest: Manifest): void {
    this.dispatch({ type: 'trained', manifest })
  }

  /** The cluster has finished as well. */
  conclude(account: FinalStats): void {
    this.#sendFinalStats?.(account)
  }

  /** Upper voters are trusted like the cluster's own, so it shuts out peers of any cluster for them. */
  shutOut(who: PeerId): void {
    const reason = 'it was revoked in the upper swarm'
    this.parts.cluster.dispatch({ type: 'shut-out-requested', who, reason })
  }

  get leader(): PeerId | null {
    return this.#driver.state.leader
  }

  close(): void {
    this.#closed = true
    this.#driver.close()
  }

  #carryOut(effect: OutwardEffect): void {
    const { mesh, send, warn } = this.parts
    switch (effect.type) {
      case 'send':
        return send(effect.to, effect.message)
      case 'subscribe':
        return mesh.subscribe(effect.topic)
      case 'call':
        return mesh.call(effect.peer, effect.addresses)
      case 'fetch-theta':
        void this.#fetchTheta(effect)
        return
      case 'fetch-model':
        void this.#fetchModel(effect)
        return
      case 'train':
        return this.#startRound(effect)
      case 'publish-contribution':
        return this.#offer(effect)
      case 'forget-contribution':
        this.#verdict = { assignment: effect.assignment, outcome: effect.outcome }
        return
      case 'say-farewell':
        this.#sendFinalStats = (account) => send(effect.to, account)
        return
      case 'report':
        if (effect.report.type === 'warning') warn(`In the upper swarm: ${effect.report.message}`)
        return
      case 'shut-out':
        return this.shutOut(effect.who)
      // A cluster's rounds cannot be aborted, and its reports already tell what they did.
      case 'abort-training':
        return
      default:
        throw new Error(`A cluster cannot carry out '${effect.type}' in the upper swarm.`)
    }
  }

  async #fetchTheta(effect: EffectOf<'fetch-theta'>): Promise<void> {
    const { version } = effect
    try {
      await this.#hold(effect)
      this.dispatch({ type: 'theta-ready', version })
    } catch (error) {
      this.dispatch({ type: 'theta-failed', version, reason: reasonOf(error) })
    }
  }

  async #fetchModel(effect: EffectOf<'fetch-model'>): Promise<void> {
    const { version } = effect
    try {
      await this.parts.cluster.keepModel(version, await this.#hold(effect))
      this.dispatch({ type: 'model-ready', version })
    } catch (error) {
      this.dispatch({ type: 'model-failed', version, reason: reasonOf(error) })
    }
  }

  /** Stores a version durably: the ledger will refer to it, and the cluster's peers will ask for it. */
  async #hold({
    version,
    digest,
    donors,
  }: EffectOf<'fetch-theta'> | EffectOf<'fetch-model'>): Promise<Uint8Array> {
    const { mesh, theta, cluster, setup } = this.parts
    const contributions = cluster.contributions()
    const held = await theta(version)
    const here = held === undefined ? await contributions.held(digest) : bytesUnder(await wholeOf(held))
    const others = donors.filter((donor) => donor !== mesh.self)
    const bytes =
      here ?? (await mesh.fetch({ kind: 'theta', version }, others, digest, { atMost: vectorBytes(setup) }))
    await contributions.own(digest, bytes)
    return bytes
  }

  #startRound({ assignment }: EffectOf<'train'>): void {
    const { id, base, baseDigest: digest, steps } = assignment
    const round = { id, base, steps }
    const { cluster } = this.parts
    const report = reportOfRound(cluster.state(), assignment)
    if (report !== null) return this.contribute(report)
    cluster.dispatch({ type: 'upper-round', round, digest, verdict: this.#verdict })
  }

  /**
   * Offers a contribution to the leader, which pulls it; the other holders then pull it from the leader.
   * Gossip is not worth it for so few contributions.
   */
  #offer({ manifest }: EffectOf<'publish-contribution'>): void {
    const { leader } = this.#driver.state
    if (leader !== null) this.parts.send(leader, { type: 'offer', manifest })
    queueMicrotask(() => this.dispatch({ type: 'contribution-published', assignment: manifest.assignment }))
  }

  #ended({ outcome, reason }: Ending): void {
    const { cluster, warn } = this.parts
    if (outcome === 'finished' || outcome === 'failed')
      return cluster.dispatch({
        type: 'upper-finished',
        reason,
        ok: outcome === 'finished',
        model: modelHeld(this.#driver.state),
      })
    if (outcome === 'turned-away') warn(`The upper swarm does not accept this cluster: ${reason}`)
  }
}
