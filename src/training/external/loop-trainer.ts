// A user's own training loop as a trainer. Model, data, optimizer and learning rates are the loop's.

import { setTimeout as pause } from 'node:timers/promises'
import { hash32, stream } from '../../base/random.js'
import { StepsAhead } from '../../base/steps-ahead.js'
import { UserError } from '../../base/user-error.js'
import type { Vector } from '../../base/vectors.js'
import { maxSteps } from '../../protocol/inner/round-plan.js'
import { type Round, RoundAborted, type Trainer } from '../../protocol/ports/trainer.js'
import { ExternalTrainer, type Step, type TimedStep } from './external-trainer.js'
import { stepsToGrant } from './grants.js'
import type { Reply, Request } from './protocol.js'

/** A loop cannot be timed beforehand, so its first round has as many steps as the fastest peer's. It ends after this. */
const FIRST_ROUND_MS = 60_000

export class LoopTrainer extends ExternalTrainer implements Trainer {
  onValidated: (loss: number) => void = () => {}
  /** Whether the run has other peers. */
  hasCompany: () => boolean = () => false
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
      const request = { do: 'finish', progress: isRunOver ? 1 : this.#progress, file } as const
      if (program.hello.protocol === 1) program.tell(request)
      // If it ends without an answer, its exit code tells whether it has failed.
      else await this.#ask(request).catch(() => {})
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
      step: async (stop) => (await this.timed(() => this.#stepsOf(round, [this.#progress]), stop))[0] ?? null,
    })
  }

  protected override async lost(): Promise<void> {
    await this.#stopAhead()
  }

  protected async step(round: Round, step: number, trainedMs: number): Promise<Step[]> {
    this.#firstRound ??= round
    if (round === this.#firstRound && trainedMs > FIRST_ROUND_MS) return []
    if (!this.#hasEnded) {
      const { slowdown, stepMs, paceChanges = [] } = this.setup
      const isPaced = slowdown !== 1 || stepMs !== undefined || paceChanges.length > 0
      const length = isPaced ? 1 : stepsToGrant(round, step - 1, trainedMs)
      const taken = await this.#stepsOf(
        round,
        Array.from({ length }, (_, i) => this.#progressAt(round, step + i)),
      )
      if (taken.length > 0) return taken
    }
    // The last steps are still sent. The round after them begins once they are in the run's model.
    if (step > 1) return []
    this.end()
    throw new RoundAborted('the loop has ended')
  }

  /** Fewer than were granted if the loop has ended. @param granted the progress at each step */
  async #stepsOf({ shard, position }: Round, granted: readonly number[]): Promise<Step[]> {
    // No two peers are given the same place in the data. PyTorch and NumPy add small numbers to seeds.
    const seed = hash32(this.setup.seed, stream.dataOrder, shard, position) >>> 2
    const [progress, ...later] = granted
    const reply = await this.#ask({ do: 'step', progress, later, seed, hasCompany: this.hasCompany() })
    if (reply.validationLoss !== undefined) this.onValidated(reply.validationLoss)
    const earlier = reply.earlier?.slice(0, later.length) ?? []
    this.#progress = granted[earlier.length]
    this.#hasEnded = reply.ended ?? false
    return (this.#hasEnded ? earlier : [...earlier, reply.loss]).map((loss) => {
      this.#loss = loss ?? this.#loss
      return { loss: this.#loss, learningRate: 0 }
    })
  }

  /** For requests during which the user's code runs. */
  async #ask(request: Request): Promise<Reply> {
    let reply = await this.program.ask(request)
    for (; reply.warning !== undefined; reply = await this.program.ask(request)) this.warn(reply.warning)
    if (reply.mistake === undefined) return reply
    // It may still be saving what it has trained.
    if (reply.ended) await this.program.ended().catch(() => {})
    this.fail(new UserError('usage', reply.mistake.what, reply.mistake.remedy))
    throw new RoundAborted('the loop has a mistake')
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
