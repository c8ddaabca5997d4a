// The speaker of a cluster, which represents the cluster as one worker of the upper swarm.
//
// The cluster's leader runs a second instance of the core for this role. The speaker does not train: it passes each
// assignment to the cluster, and contributes the report that the cluster's ledger commits. It has no durable state of
// its own, so the cluster's next leader can continue where it stopped.

import type { AssignmentId, PeerId, Version } from '../../../base/ids.js'
import { type Vector, wholeOf } from '../../../base/vectors.js'
import type { EffectOf, NewEvent } from '../../../protocol/core/events.js'
import { modelHeld } from '../../../protocol/core/following/newest.js'
import type { Verdict } from '../../../protocol/core/ledger/entries.js'
import { closedIn } from '../../../protocol/core/ledger/tickets.js'
import type { FinalStats, Manifest, Message } from '../../../protocol/core/messages.js'
import type { PeerSetup, PeerState } from '../../../protocol/core/state.js'
import { reportOfRound } from '../../../protocol/core/upper/speaking.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import { MAX_REVOKED } from '../../../protocol/wire/fields.js'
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
   * Sends the cluster's final statistics to the upper leader. It is null until the upper swarm asks for them, and is
   * called once the cluster's peers have reported theirs.
   */
  #sendFinalStats: ((stats: FinalStats) => void) | null = null
  #closed = false

  constructor(private readonly parts: SpeakerParts) {
    this.#driver = new Driver(parts.setup, (effect) => this.#carryOut(effect), parts.world)
    this.#driver.ended.then(
      (ending) => this.#ended(ending),
      (error) => parts.warn(`This peer can no longer speak for its cluster: ${reasonOf(error)}`),
    )
  }

  /** Joins the upper swarm. @param holding the cluster's reports that have no verdict yet */
  begin(holding: readonly Manifest[], connected: Iterable<PeerId>): void {
    this.dispatch({ type: 'started', speed: null, holding })
    for (const peer of connected) this.dispatch({ type: 'connected', peer })
  }

  dispatch(event: NewEvent): void {
    if (!this.#closed) this.#driver.dispatch(event)
  }

  /** Announces the cluster's replicas to the upper swarm, because any of them may become the next speaker. */
  updateReplicas(replicas: readonly PeerId[]): void {
    const addresses = clusterAddresses(replicas)
    const announced = this.#driver.state.setup.self.addresses
    if (addresses.join() !== announced.join()) this.dispatch({ type: 'moved', addresses })
  }

  /** Completes the current round with a report that the cluster has committed. */
  contribute(manifest: Manifest): void {
    this.dispatch({ type: 'trained', manifest })
  }

  /** Sends the final statistics to the upper swarm, once the cluster itself has finished. */
  conclude(stats: FinalStats): void {
    this.#sendFinalStats?.(stats)
  }

  /** Applies a revocation from the upper swarm in this cluster, which trusts upper voters as it does its own. */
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
        if (effect.message.type === 'pulse') this.#tellClosedTickets(effect.to)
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
        this.#sendFinalStats = (stats) => send(effect.to, stats)
        return
      case 'report':
        if (effect.report.type === 'warning') warn(`In the upper swarm: ${effect.report.message}`)
        return
      case 'shut-out':
        return this.shutOut(effect.who)
      // A cluster cannot abort a round. Its reports cover whatever it has trained.
      case 'abort-training':
        return
      default:
        throw new Error(`A cluster cannot carry out '${effect.type}' in the upper swarm.`)
    }
  }

  /** Repeated with every pulse, as the upper leader may change or lack its lease. */
  #tellClosedTickets(leader: PeerId): void {
    const { replica } = this.parts.cluster.state()
    const tickets = replica === null ? [] : closedIn(replica.ledger).slice(-MAX_REVOKED)
    if (tickets.length > 0) this.parts.send(leader, { type: 'closed', tickets })
  }

  async #fetchTheta(effect: EffectOf<'fetch-theta'>): Promise<void> {
    const { version } = effect
    try {
      await this.#fetchAndStore(effect)
      this.dispatch({ type: 'theta-ready', version })
    } catch (error) {
      this.dispatch({ type: 'theta-failed', version, reason: reasonOf(error) })
    }
  }

  async #fetchModel(effect: EffectOf<'fetch-model'>): Promise<void> {
    const { version } = effect
    try {
      await this.parts.cluster.keepModel(version, await this.#fetchAndStore(effect))
      this.dispatch({ type: 'model-ready', version })
    } catch (error) {
      this.dispatch({ type: 'model-failed', version, reason: reasonOf(error) })
    }
  }

  /** Obtains an upper version and stores it durably, because the cluster's ledger and peers will refer to it. */
  async #fetchAndStore({
    version,
    digest,
    donors,
  }: EffectOf<'fetch-theta'> | EffectOf<'fetch-model'>): Promise<Uint8Array> {
    const { mesh, theta, cluster, setup } = this.parts
    const contributions = cluster.contributions()
    const held = await theta(version)
    const local = held === undefined ? await contributions.held(digest) : bytesUnder(await wholeOf(held))
    const others = donors.filter((donor) => donor !== mesh.self)
    const bytes =
      local ?? (await mesh.fetch({ kind: 'theta', version }, others, digest, { atMost: vectorBytes(setup) }))
    await contributions.storeOwn(digest, bytes)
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
   * Offers a contribution to the upper leader, which downloads it. The other upper replicas then download it from the
   * leader. Reports are too rare for gossip to pay off.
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
