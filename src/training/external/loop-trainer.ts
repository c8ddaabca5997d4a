// A user's own training loop as a trainer. Model, data, optimizer and learning rates are the loop's.
import { hash32, stream } from '../../base/random.js'
import type { Vector } from '../../base/vectors.js'
import { type Round, RoundAborted, type Trainer } from '../../protocol/ports/trainer.js'
import { ExternalTrainer, type Step } from './external-trainer.js'

/** A loop cannot be timed beforehand, so its first round has as many steps as the fastest peer's. It ends after this. */
const FIRST_ROUND_MS = 60_000

export class LoopTrainer extends ExternalTrainer implements Trainer {
  onValidated: (loss: number) => void = () => {}
  #loss = 0
  #progress = 0
  #firstRound: Round | null = null
  #hasEnded = false

  readonly calibrate = unavailable
  readonly evaluate = unavailable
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
      if (theta !== undefined) await program.load('other', theta)
      const file = theta === undefined ? null : program.pathOf('other')
      program.tell({ do: 'finish', progress: isRunOver ? 1 : this.#progress, file })
    })
    await program.ended()
  }

  protected async step(round: Round, step: number, trainedMs: number): Promise<Step | null> {
    this.#firstRound ??= round
    if (round === this.#firstRound && trainedMs > FIRST_ROUND_MS) return null
    if (!this.#hasEnded) {
      this.#progress = this.#progressAt(round, step)
      // No two peers are given the same place in the data. PyTorch and NumPy add small numbers to seeds.
      const seed = hash32(this.setup.seed, stream.dataOrder, round.shard, round.position) >>> 2
      const reply = await this.program.ask({ do: 'step', progress: this.#progress, seed })
      if (reply.validationLoss !== undefined) this.onValidated(reply.validationLoss)
      this.#loss = reply.loss ?? this.#loss
      if (!reply.ended) return { loss: this.#loss, learningRate: 0 }
      this.#hasEnded = true
    }
    // The last steps are still sent. The round after them begins once they are in the run's model.
    if (step > 1) return null
    this.end()
    throw new RoundAborted('the loop has ended')
  }

  #progressAt({ plan, steps, shard, position }: Round, step: number): number {
    if (plan === undefined) return Math.min(1, (position + step - 1) / this.setup.scheduleSteps[shard])
    const [from, to] = plan.progress ?? [0, 0]
    return from + (to - from) * Math.min(1, (step - 1) / steps)
  }
}

const unavailable = (): Promise<never> => Promise.reject(new Error("only the user's loop has data"))
