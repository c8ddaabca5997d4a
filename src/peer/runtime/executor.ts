// Routes each of the core's effects to the component that carries it out, and serves other peers' downloads.
//
// Carrying out an effect only starts the work. If the core needs the outcome, the component dispatches it later as an
// event, such as `validated` or `validation-failed`.

import type { PeerId, Version } from '../../base/ids.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import type { FinalStats, Manifest, Message } from '../../protocol/core/messages.js'
import type { Report } from '../../protocol/core/reports.js'
import type { ExactMatch } from '../../protocol/inner/exact-match.js'
import { type BulkContent, type BulkName, type Mesh, NoSubscribers } from '../../protocol/ports/mesh.js'
import type { Evaluation } from '../../protocol/ports/trainer.js'
import type { Revocation } from '../../protocol/wire/fields.js'
import type { Aggregates } from './aggregates.js'
import type { ApartWork } from './apart/apart-work.js'
import type { Benchmarks } from './benchmarks.js'
import type { BestVersion } from './best-version.js'
import type { Broadcasts } from './broadcasts.js'
import { headerOf } from './contents.js'
import type { Contributions } from './contributions.js'
import type { Dispatch, OutwardEffect } from './driver.js'
import type { ModelFetches } from './model-fetches.js'
import type { Probes } from './probes.js'
import { reasonOf } from './reason.js'
import type { ReplicaDuties } from './replica-duties.js'
import type { Rounds } from './rounds.js'

/** The parameter vectors (theta) that a peer holds. */
export interface ServedThetas {
  /**
   * Returns a version's parameters, or undefined if they are no longer held. The vector is immutable. A vector in a
   * file stays readable only while the caller retains it with `keep`.
   */
  theta(version: Version): Promise<Vector | undefined>
  /** Returns a version's parameters as the bytes that are sent to other peers. */
  thetaBytes(version: Version): Promise<Uint8Array | BulkContent | undefined>
}

/** What the runtime uses of the network. */
export type PeerMesh = Pick<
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
>

export interface ExecutorParts {
  readonly mesh: PeerMesh
  readonly states: ServedThetas
  readonly contributions: Contributions
  readonly rounds: Rounds
  /** Trains without a leader. It is absent if this peer always waits for a leader. */
  readonly apart?: ApartWork
  readonly duties: Omit<ReplicaDuties<{ readonly ledger: LedgerState }>, never>
  readonly fetches: ModelFetches
  readonly broadcasts: Broadcasts
  readonly probes: Probes
  readonly benchmarks: Benchmarks
  readonly aggregates: Aggregates
  readonly best: BestVersion
  readonly checkpoint: (version: Version, theta: Vector, loss: number | null) => Promise<void>
  /**
   * Evaluates parameters on the validation set while training continues.
   *
   * @param batches the number of batches, by default that of a regular validation
   */
  readonly evaluate: (
    theta: Vector,
    batches?: number,
  ) => Promise<Pick<Evaluation, 'loss' | 'accuracy' | 'sources'> & { readonly exact?: ExactMatch }>
  /** Computes version 0, for a validator that joined later. Set if the peer's setup has `knowsInitialModel`. */
  readonly initialModel?: () => Promise<Vector>
  /** Closes this peer's account of its time, and returns its totals. */
  readonly conclude: () => FinalStats
  /** Serves this peer's training data to peers that lack it. */
  readonly corpus: { serve(name: BulkName): Promise<Uint8Array | BulkContent | null> }
  /** Blocks a revoked peer, or all peers that joined with a revoked invitation. */
  readonly shutOut: (revocation: Revocation) => void
  readonly report: (report: Report) => void
  readonly dispatch: Dispatch
}

export class Executor {
  /** The clusters to whose contributions this peer subscribes. A subscriber also delivers its own to itself. */
  readonly #subscribedClusters = new Set<string>()

  constructor(private readonly parts: ExecutorParts) {}

  readonly carryOut = (effect: OutwardEffect): void => {
    const { mesh, contributions, rounds, duties, report } = this.parts
    switch (effect.type) {
      case 'send':
        if (effect.message.type === 'welcome' && effect.message.snapshot !== null)
          duties.keepOffered(effect.message.snapshot.version)
        return this.send(effect.to, effect.message)
      case 'publish':
        return mesh.publish(effect.topic, effect.message)
      case 'subscribe':
        if (effect.topic.kind === 'gradients') this.#subscribedClusters.add(effect.topic.cluster)
        return mesh.subscribe(effect.topic)
      case 'unsubscribe':
        if (effect.topic.kind === 'gradients') this.#subscribedClusters.delete(effect.topic.cluster)
        return mesh.unsubscribe(effect.topic)
      case 'shut-out':
        return this.parts.shutOut(effect)
      case 'call':
        return mesh.call(effect.peer, effect.addresses)
      case 'persist':
        return duties.persist(effect)
      case 'compact':
        return duties.compact(effect)
      case 'forget-replica':
        return duties.forgetReplica()
      case 'hold-payload':
        return void contributions.hold(effect.payload, effect.donors, effect.atOnce)
      case 'drop-payloads':
        return contributions.drop(effect.payloads)
      case 'apply-outer':
        return duties.applyOuter(effect)
      case 'save-snapshot':
        return duties.saveSnapshot(effect)
      case 'fetch-snapshot':
        return duties.fetchSnapshot(effect)
      case 'make-broadcast':
        return this.parts.broadcasts.make(effect)
      case 'fetch-theta':
        return this.parts.fetches.fetch(effect, 'theta-ready', 'theta-failed')
      case 'fetch-model':
        return this.parts.fetches.fetch(effect, 'model-ready', 'model-failed')
      case 'pull-contribution':
        return this.#pull(effect)
      case 'train':
        return this.#train(effect)
      case 'train-apart':
        return this.#apart.train(effect, () => this.parts.states.theta(effect.trained.since))
      case 'fetch-copy':
        return this.#apart.fetchCopy(effect)
      case 'merge-apart':
        return this.#apart.merge(effect, () => this.parts.states.theta(effect.assignment.base))
      case 'forget-apart':
        return this.#apart.forget()
      case 'abort-training':
        return rounds.abort()
      case 'cut-round-short':
        return rounds.cutShort()
      case 'time-steps':
        return this.parts.benchmarks.timeSteps(effect)
      case 'time-download':
        return this.parts.benchmarks.timeDownload(effect)
      case 'aggregate':
        return this.parts.aggregates.make(effect)
      case 'publish-contribution':
        return this.#publishContribution(effect)
      case 'forget-contribution':
        this.parts.apart?.settle(effect.assignment)
        this.parts.aggregates.forget(effect.assignment, effect.outcome)
        return rounds.forget(effect.assignment, effect.outcome)
      case 'probe':
        return this.parts.probes.probe(effect)
      case 'keep-for-probe':
        return this.parts.probes.keepBase(effect.version)
      case 'validate':
        return this.#validate(effect)
      case 'checkpoint':
        return this.#checkpoint(effect)
      case 'keep-best':
        return this.parts.best.keep(effect)
      case 'say-farewell':
        return this.send(effect.to, this.parts.conclude())
      case 'report':
        return report(effect.report)
      default:
        effect satisfies never
    }
  }

  /** Sends a message to another peer, or to this one. */
  readonly send = (to: PeerId, message: Message): void => {
    const { mesh, dispatch } = this.parts
    if (to === mesh.self) dispatch({ type: 'message', from: to, message })
    else mesh.send(to, message)
  }

  /** Returns what another peer has asked for, or null if this peer does not have it. */
  readonly serve = async (name: BulkName): Promise<Uint8Array | BulkContent | null> => {
    const { states, contributions, rounds, apart, duties, broadcasts, fetches } = this.parts
    switch (name.kind) {
      case 'theta':
        await fetches.waitForArrival(name.version)
        return (await states.thetaBytes(name.version)) ?? this.parts.best.open(name.version)
      case 'filler':
        return new Uint8Array(name.bytes)
      case 'snapshot':
        return duties.encodedSnapshot(name.version)
      case 'header':
        return headerOf(await duties.encodedSnapshot(name.version))
      case 'residual':
        return this.parts.aggregates.encodedResidual()
      case 'payload':
        await fetches.waitForArrival(name.hash)
        return (
          broadcasts.open(name.hash) ??
          (await fetches.openForNeighbour(name.hash)) ??
          rounds.held(name.hash) ??
          this.parts.aggregates.held(name.hash) ??
          apart?.held(name.hash) ??
          contributions.held(name.hash)
        )
      default:
        return this.parts.corpus.serve(name)
    }
  }

  get #apart(): ApartWork {
    if (this.parts.apart === undefined) throw new Error('This peer cannot train without a leader.')
    return this.parts.apart
  }

  #ownPayload(manifest: Manifest): Uint8Array | null {
    const { rounds, apart, aggregates } = this.parts
    return rounds.payload(manifest) ?? apart?.held(manifest.payload) ?? aggregates.held(manifest.payload)
  }

  #pull({ from, manifest }: EffectOf<'pull-contribution'>): void {
    const { contributions } = this.parts
    const own = this.#ownPayload(manifest)
    if (own !== null) void contributions.arrived(from, manifest, own)
    else contributions.pull(from, manifest)
  }

  #train({ assignment, base, without, codec }: EffectOf<'train'>): void {
    const { states, rounds, aggregates } = this.parts
    rounds.train(
      { ...assignment, base },
      () => states.theta(base),
      without,
      codec,
      aggregates.residualFor(assignment),
    )
  }

  #publishContribution({ topic, manifest }: EffectOf<'publish-contribution'>): void {
    const { mesh, contributions, report, dispatch } = this.parts
    const payload = this.#ownPayload(manifest)
    if (payload === null) return
    contributions.offer(manifest, payload)
    // Deliver it locally at once, because a replica that sees the leader's entry before the payload would download it.
    if (this.#subscribedClusters.size > 0) void contributions.arrived(mesh.self, manifest, payload)
    mesh
      .publishContribution(topic, manifest, payload)
      .catch((error: Error) => {
        // Having no subscribers is harmless: a sole leader needs none, and a worker whose leader has not subscribed
        // offers the contribution again directly.
        if (error instanceof NoSubscribers) return
        const message = `The contribution could not be sent by gossip (${error.message}); the leader can still fetch it.`
        report({ type: 'warning', message })
      })
      .finally(() => dispatch({ type: 'contribution-published', assignment: manifest.assignment }))
  }

  #validate({ version }: EffectOf<'validate'>): void {
    const { states, evaluate, best, dispatch } = this.parts
    const held = states.theta(version)
    const validate = async () => {
      const theta = (await held) ?? (version === 0 ? await this.parts.initialModel?.() : undefined)
      if (theta === undefined) throw new Error('this peer no longer has it')
      await whileKept(theta, async () => {
        const { loss, accuracy, exact, sources } = await evaluate(theta)
        if (!Number.isFinite(loss)) throw new Error(`the loss is ${loss}`)
        best.validated(version, theta, () =>
          dispatch({
            type: 'validated',
            version,
            loss,
            ...(accuracy !== undefined && { accuracy }),
            ...(exact && { exact }),
            ...(sources && { sources }),
          }),
        )
      })
    }
    validate().catch((error) => dispatch({ type: 'validation-failed', version, reason: reasonOf(error) }))
  }

  #checkpoint({ version, loss }: EffectOf<'checkpoint'>): void {
    const { states, checkpoint, report } = this.parts
    const held = states.theta(version)
    const write = async () => {
      const theta = await held
      if (theta === undefined) throw new Error(`this peer no longer has version ${version}`)
      await whileKept(theta, () => checkpoint(version, theta, loss))
    }
    write().catch((error: Error) =>
      report({ type: 'warning', message: `Could not save a checkpoint: ${error.message}` }),
    )
  }
}
