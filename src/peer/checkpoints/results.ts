// Produces the results of a peer's run: its checkpoints, and samples of the model's output.

import { type Vector, whileKept } from '../../base/vectors.js'
import type { Report } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import { delegateOf } from '../../protocol/core/validation/delegating.js'
import { RoundAborted } from '../../protocol/ports/trainer.js'
import { isFineTune, usesLastVersion } from '../../protocol/recipe/choices.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { reasonOf } from '../runtime/reason.js'
import type { SwarmPeer } from '../runtime/swarm-peer.js'
import type { StorableSnapshot } from '../store/snapshot.js'
import { Checkpointer } from './checkpointer.js'
import type { Evaluation } from './evaluation.js'
import { type CheckpointedRun, pruneCheckpointsOf, writeCheckpoint } from './run-checkpoints.js'

/** The state and the versions of a running peer. */
type HeldRun = Pick<SwarmPeer<StorableSnapshot>, 'driver' | 'best'>

export class Results {
  readonly checkpointer: Checkpointer
  readonly #isBestResult: boolean

  /** @param held returns the running peer, or null until it has started */
  constructor(
    private readonly run: CheckpointedRun,
    private readonly isWarm: boolean,
    private readonly held: () => HeldRun | null,
    private readonly report: (report: Report) => void,
  ) {
    const validation = () => held()?.driver.state.replica?.ledger.validation
    this.#isBestResult = isFineTune(run.genesis.run, isWarm) && !usesLastVersion(run.genesis)
    this.checkpointer = new Checkpointer({
      folder: run.folder,
      write: (...checkpoint) => writeCheckpoint(run, ...checkpoint),
      prune: () => pruneCheckpointsOf(run),
      firstLoss: () => validation()?.initial ?? null,
      isBestResult: this.#isBestResult,
      lossOf: (version) => {
        const last = validation()?.last
        return last?.version === version ? last.loss : null
      },
      report,
    })
  }

  /** Handles a validation by this peer: generates a sample if one is due, and records the loss in the checkpoint. */
  validated(evaluation: Evaluation, validated: Extract<Report, { type: 'validated' }>): void {
    const { version, loss } = validated
    const options = { seed: this.run.genesis.run.seed, isWarm: this.isWarm }
    // Errors are ignored. The end of the run may interrupt this work, and other problems recur in the next
    // validation or checkpoint.
    if (!isPrivate(this.run.genesis.run))
      evaluation
        .showProgress(validated, async () => this.held()?.best.theta(version), options)
        .catch(() => {})
    this.checkpointer.validated(version, loss).catch(() => {})
  }

  /**
   * Generates the final sample from the run's result, and measures the drift of a fine-tune. In a federated run every
   * site does this, and otherwise only the leader or the peer that validates for it.
   *
   * @param start loads the initial model, with which a fine-tune is compared
   */
  async writeSample(evaluation: Evaluation, state: PeerState, start: () => Promise<Vector>): Promise<void> {
    const { setup, lead, replica, result } = state
    const delegate = delegateOf(state)
    const isWriter = delegate === null ? lead !== null : delegate === setup.self.id
    const version = (this.#isBestResult ? result?.version : undefined) ?? replica?.applied
    if (version === undefined || (!isWriter && setup.self.siteDataset === undefined)) return
    const theta = (await this.held()?.best.theta(version)) ?? (await this.checkpointer.read(version))
    if (theta === undefined) return
    await whileKept(theta, async () => {
      await evaluation.writeSample(version, theta, this.run.genesis.run.seed)
      if (!this.isWarm || this.run.tokenizer === null) return
      try {
        await evaluation.reportDrift(await start(), version, theta)
      } catch (error) {
        if (error instanceof RoundAborted) return
        const message = `The result was not compared with the model that the run began with: ${reasonOf(error)}`
        this.report({ type: 'warning', message })
      }
    })
  }
}
