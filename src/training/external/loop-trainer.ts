// A user's own training loop as a trainer. Model, data, optimizer and learning rates are the loop's.

import { setTimeout as pause } from 'node:timers/promises'
import { hash32, stream } from '../../base/random.js'
import { StepsAhead } from '../../base/steps-ahead.js'
import type { Vector } from '../../base/vectors.js'
import { maxSteps } from '../../protocol/inner/round-plan.js'
import { type Round, RoundAborted, type Trainer } from '../../protocol/ports/trainer.js'
import { ExternalTrainer, type Step, type TimedStep } from './external-trainer.js'

/** A loop cannot be timed beforehand, so its first round has as many steps as the fastest peer's. It ends after this. */
const FIRST_ROUND_MS = 60_000

export class LoopTrainer extends ExternalTrainer implements Trainer {
  onValidated: (loss: number) => void = () => {}
  /** A shorter wait for a round is not worth the copy of the parameters that steps ahead need. */
  patienceMs = 1_000
  #loss = 0
  #progress = 0
  #firstRound: Round | null = null
  #hasEnded = false
  #ahead: StepsAhead<TimedStep> | null = null
  #finishedAt: number | null = null
  /** How long the latest wait for a round was. */
  #waitedMs = 0

  readonly calibrate = unavailable
  readonly evaluate = unavailable
  readonly predict = unavailable
  readonly generate = unavailable

  /**
   * Ends the loop with these parameters, and waits for the rest of its program.
   *
   * @throws UserError if that fails
   */
  async finish(theta: Vector | undefined, isRunOver: boolean): Promise<void> {
    const { program } = this
    this.abort()
    await this.inTurn(theta ?? new Float32Array(), async () => {
      await this.#stopAhead()
      if (theta !== undefined) await program.load('other', theta)
      const file = theta === undefined ? null : program.pathOf('other')
      program.tell({ do: 'finish', progress: isRunOver ? 1 : this.#progress, file })
    })
    await program.ended()
  }

  override close(): Promise<void> {
    this.#stopAhead().catch(() => {})
    return super.close()
  }

  protected override async begin(round: Round): Promise<readonly TimedStep[]> {
    const { program } = this
    if (this.#finishedAt !== null) this.#waitedMs = performance.now() - this.#finishedAt
    this.#finishedAt = null
    await program.store('round', round.theta)
    const steps = await this.#stopAhead()
    const file = program.pathOf('round')
    await program.ask(
      steps.length === 0 ? { do: 'load', file } : { do: 'rebase', file, since: program.pathOf('other') },
    )
    return steps.slice(0, maxSteps(round))
  }

  /** A run without the recipe is exactly the paper's, in which a worker waits. */
  protected override finished(round: Round, steps: number): void {
    if (round.plan === undefined || steps < 2 || this.#hasEnded) return
    this.#finishedAt = performance.now()
    this.#ahead = new StepsAhead({
      most: Math.floor(steps / 2),
      mark: async (signal) => {
        await pause(this.#waitedMs > this.patienceMs ? 0 : this.patienceMs, null, { signal }).catch(() => {})
        if (signal.aborted) return
        await this.program.fetch('other', this.info.parameters, (file) => ({ do: 'write', file }))
        this.pace.begin(performance.now())
      },
      step: (stop) => this.timed(() => this.#stepOf(round), stop),
    })
  }

  protected override async lost(): Promise<void> {
    await this.#stopAhead()
  }

  protected async step(round: Round, step: number, trainedMs: number): Promise<Step | null> {
    this.#firstRound ??= round
    if (round === this.#firstRound && trainedMs > FIRST_ROUND_MS) return null
    if (!this.#hasEnded) {
      this.#progress = this.#progressAt(round, step)
      const taken = await this.#stepOf(round)
      if (taken !== null) return taken
    }
    // The last steps are still sent. The round after them begins once they are in the run's model.
    if (step > 1) return null
    this.end()
    throw new RoundAborted('the loop has ended')
  }

  /** Null if the loop has ended instead. */
  async #stepOf({ shard, position }: Round): Promise<Step | null> {
    // No two peers are given the same place in the data. PyTorch and NumPy add small numbers to seeds.
    const seed = hash32(this.setup.seed, stream.dataOrder, shard, position) >>> 2
    const reply = await this.program.ask({ do: 'step', progress: this.#progress, seed })
    if (reply.validationLoss !== undefined) this.onValidated(reply.validationLoss)
    this.#loss = reply.loss ?? this.#loss
    this.#hasEnded = reply.ended ?? false
    return this.#hasEnded ? null : { loss: this.#loss, learningRate: 0 }
  }

  async #stopAhead(): Promise<readonly TimedStep[]> {
    const ahead = this.#ahead
    this.#ahead = null
    return (await ahead?.stop()) ?? []
  }

  #progressAt({ plan, steps, shard, position }: Round, step: number): number {
    if (plan === undefined) return Math.min(1, (position + step - 1) / this.setup.scheduleSteps[shard])
    const [from, to] = plan.progress ?? [0, 0]
    return from + (to - from) * Math.min(1, (step - 1) / steps)
  }
}

const unavailable = (): Promise<never> => Promise.reject(new Error("only the user's loop has data"))
