// The outer states of a peer: restored from disk, or new for a founder.

import type { Version } from '../../base/ids.js'
import type { DurableState, PeerState } from '../../protocol/core/state.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import { InitialVersion, readInitialModel } from '../checkpoints/initial-version.js'
import { saveModelFiles } from '../checkpoints/run-checkpoints.js'
import { initialParameters } from '../checkpoints/warm-start.js'
import { corpusReports } from '../dataset/corpus-reports.js'
import { saveGenesis } from '../join/founding.js'
import { withNotices } from '../notices.js'
import type { EnteredPeer } from '../phases/enter-run.js'
import { ensureLocalModel } from '../pretrained/hub-model.js'
import { reasonOf } from '../runtime/reason.js'
import { withSnapshot } from '../runtime/replica-duties.js'
import type { RunFigures } from '../setup.js'
import { largeState } from './installing.js'
import { type OnHeld, OuterStates } from './outer-states.js'
import { beginReplica, restoreReplica } from './restore.js'
import { SnapshotFiles } from './snapshot-files.js'

export type ReplicaStatesParts = Pick<
  EnteredPeer,
  'options' | 'disk' | 'identity' | 'mesh' | 'reporter' | 'entered'
>

export class ReplicaStates {
  readonly states: OuterStates
  readonly snapshots: SnapshotFiles

  constructor(
    private readonly parts: ReplicaStatesParts,
    private readonly figures: RunFigures,
    onHeld: OnHeld,
  ) {
    const { paths } = parts.disk
    const large = largeState(paths, figures.model.layout.size)
    this.states = new OuterStates(parts.entered.effectiveGenesis.run, undefined, onHeld, large)
    this.snapshots = new SnapshotFiles(paths.snapshots)
  }

  /** The outer state of a replica: that of a new run, or the one restored from its disk. */
  async begin(trainer: Trainer): Promise<DurableState | null> {
    const { identity, reporter, entered } = this.parts
    const { replica, snapshot } = identity
    identity.snapshot = null
    if (entered.founds) return this.#found(trainer)
    if (snapshot === null) return null
    const restoring = restoreReplica(replica, snapshot, this.states, (text) => reporter.warn(text))
    return withNotices(reporter, "checking the run's saved state", restoring)
  }

  /** Founds the run. The genesis comes last, so if it exists, the rest does too. */
  async #found(trainer: Trainer): Promise<DurableState> {
    const theta = await this.#firstParameters(trainer)
    return withNotices(this.parts.reporter, 'writing the initial model to disk', this.#store(theta))
  }

  async #store(theta: Float32Array): Promise<DurableState> {
    const { disk, mesh, identity, entered } = this.parts
    const begun = await beginReplica(
      this.states,
      theta,
      this.figures.shardSizes,
      mesh.self,
      entered.inherited,
    )
    await this.#save(0)
    await identity.replica.log.persist(begun.hard, [])
    await saveModelFiles({
      genesis: entered.effectiveGenesis,
      tokenizer: entered.dataset.tokenizer,
      folder: disk.run.checkpoints,
    })
    await saveGenesis(disk.run.genesis, entered.genesis)
    return begun
  }

  async #firstParameters(trainer: Trainer): Promise<Float32Array> {
    const from = this.#warmStart()
    const { reporter, entered } = this.parts
    if (from === undefined) return withNotices(reporter, 'initializing the parameters', trainer.initial())
    const { effectiveGenesis, dataset } = entered
    if (effectiveGenesis.frozen !== undefined) return initialParameters(from, this.figures.model, trainer)
    const { vocabulary, sample } = dataset.tokens
    const listener = corpusReports(reporter, new AbortController().signal)
    return readInitialModel({
      from: await ensureLocalModel(from, listener),
      model: effectiveGenesis.run.model,
      data: { vocabulary, ...(sample !== undefined && { sample }) },
    })
  }

  /**
   * The path of the model to start from; undefined if the run has no warm start, or this peer does not know where to
   * find it, or its trainer has it.
   */
  #warmStart(): string | undefined {
    const { options, entered } = this.parts
    const { warmStart, warmStartFrom } = entered.genesis
    return warmStart === undefined || entered.external !== undefined
      ? undefined
      : (options.swarm?.run.warmStart ?? warmStartFrom)
  }

  /**
   * The trained model that the run began with, or else the base of its adapters.
   *
   * @throws Error if this machine has neither
   */
  async startingModel(trainer: Trainer): Promise<Float32Array> {
    const { genesis, external } = this.parts.entered
    if (this.#warmStart() !== undefined) return this.#firstParameters(trainer)
    if (genesis.run.adapter !== undefined) return new Float32Array(this.figures.model.layout.size)
    // Stands for the model as it is in its folder.
    if (external !== undefined) return new Float32Array()
    throw new Error('this machine has no copy of it')
  }

  /** Whether version 0 needs no download: it is drawn from the seed, or has untrained adapters. */
  get knowsInitialModel(): boolean {
    const { genesis, external } = this.parts.entered
    if (genesis.warmStart === undefined) return external === undefined
    return genesis.run.adapter !== undefined && genesis.base !== undefined && !genesis.base.isIndirect
  }

  /** Parameters with the loss of version 0, given `knowsInitialModel`. Untrained adapters act like zeros. */
  async initialModel(trainer: Trainer): Promise<Float32Array> {
    const { adapter } = this.parts.entered.genesis.run
    return adapter === undefined ? trainer.initial() : new Float32Array(this.figures.model.layout.size)
  }

  /** The run's initial parameters, for a peer that joins it. */
  firstVersion(trainer: Trainer): InitialVersion {
    const { options, entered, reporter } = this.parts
    const { model } = this.figures
    return new InitialVersion(model.layout.size, entered.effectiveGenesis.run.outer, async () => {
      if (options.role === 'holder') return null
      // Adapters start from the seed, unless they were trained before; then their chunks just do not match.
      const { warmStart, frozen } = entered.genesis
      if (
        warmStart !== undefined &&
        (frozen ?? entered.external) === undefined &&
        this.#warmStart() === undefined
      )
        return null
      try {
        return await this.#firstParameters(trainer)
      } catch (error) {
        reporter.warn(`Fetching the run's initial model from other members instead: ${reasonOf(error)}`)
        return null
      }
    })
  }

  /** Saves the latest version, so that a returning replica continues from it right away. */
  async save({ replica }: PeerState): Promise<void> {
    if (replica !== null && replica.healing === null) await this.#save(replica.applied)
  }

  async #save(version: Version): Promise<void> {
    await withSnapshot(this.states, version, async (held) => held && this.snapshots.save(held))
  }

  async close(): Promise<void> {
    await this.snapshots.settled()
    await this.states.close()
  }
}
