// What a peer has to show for its run: checkpoints, and samples of what they write.

import type { Version } from '../../base/ids.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import type { Report } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import { delegateOf } from '../../protocol/core/validation/delegating.js'
import { RoundAborted } from '../../protocol/ports/trainer.js'
import { isFineTune, isLastResult } from '../../protocol/recipe/choices.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { reasonOf } from '../runtime/reason.js'
import { Checkpointer } from './checkpointer.js'
import type { Evaluation } from './evaluation.js'
import { type CheckpointedRun, pruneCheckpointsOf, writeCheckpoint } from './run-checkpoints.js'

/** The peer's part in the run. */
export interface HeldRun {
  readonly state: PeerState
  /** Undefined if the version is no longer in memory. */
  theta(version: Version): Promise<Vector | undefined>
}

export class Results {
  readonly keeper: Checkpointer
  readonly #isBestResult: boolean

  /** @param held null until the peer has started */
  constructor(
    private readonly run: CheckpointedRun,
    private readonly isWarm: boolean,
    private readonly held: () => HeldRun | null,
    private readonly report: (report: Report) => void,
  ) {
    const validation = () => held()?.state.replica?.ledger.validation
    this.#isBestResult = isFineTune(run.genesis.run, isWarm) && !isLastResult(run.genesis)
    this.keeper = new Checkpointer({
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

  /** Shows what the model has learned so far, on the peer that validates. */
  validated(evaluation: Evaluation, validated: Extract<Report, { type: 'validated' }>): void {
    const { version, loss } = validated
    const of = { seed: this.run.genesis.run.seed, isWarm: this.isWarm }
    // The end of the run interrupts this. Any other problem will show up in the next validation or checkpoint.
    if (!isPrivate(this.run.genesis.run))
      evaluation.showProgress(validated, async () => this.held()?.theta(version), of).catch(() => {})
    this.keeper.validated(version, loss).catch(() => {})
  }

  /**
   * Writes a sample from the run's result, on every site, or else on the leader or the peer that validates for it.
   *
   * @param start gives the model that the run began with, to which a fine-tune is compared
   */
  async writeSample(evaluation: Evaluation, state: PeerState, start: () => Promise<Vector>): Promise<void> {
    const { setup, lead, replica, result } = state
    const delegate = delegateOf(state)
    const isWriter = delegate === null ? lead !== null : delegate === setup.self.id
    const version = (this.#isBestResult ? result?.version : undefined) ?? replica?.applied
    if (version === undefined || (!isWriter && setup.self.home === undefined)) return
    const theta = (await this.held()?.theta(version)) ?? (await this.keeper.read(version))
    if (theta === undefined) return
    await whileKept(theta, async () => {
      await evaluation.writeSample(version, theta, this.run.genesis.run.seed)
      if (!this.isWarm || this.run.tokenizer === null) return
      try {
        await evaluation.compare(await start(), version, theta)
      } catch (error) {
        if (error instanceof RoundAborted) return
        const message = `The result was not compared with the model that the run began with: ${reasonOf(error)}`
        this.report({ type: 'warning', message })
      }
    })
  }
}
