// Computes real gradients for a simulation. One engine trains for all workers in turn, and each worker has
// its own inner optimizer state.

import { copyOf } from '../../base/vectors.js'
import { inTurn } from '../../peer/runtime/in-turn.js'
import type { InnerState, Round, Trainer } from '../../protocol/ports/trainer.js'
import type { SimulatedTask, TrainedRound, Validation } from './task.js'

export class RealTask implements SimulatedTask {
  readonly takesHalfSteps = true
  /** The engine can only do one operation at a time. */
  readonly #inTurn = inTurn()

  constructor(
    private readonly trainer: Pick<Trainer, 'restore' | 'train' | 'evaluate'>,
    /** The initial parameters of the run. */
    private readonly theta: Float32Array,
    /** Number of held-out batches per evaluation. */
    private readonly batches: number,
  ) {}

  get dimensions(): number {
    return this.theta.length
  }

  initial(): Float32Array {
    return this.theta.slice()
  }

  train(theta: Float32Array, round: Omit<Round, 'theta'>, before: InnerState | null): Promise<TrainedRound> {
    return this.#inTurn(async () => {
      await this.trainer.restore(before ?? this.#fresh())
      const losses: number[] = []
      const { gradient, inner, meanLoss, targets } = await this.trainer.train(
        { ...round, theta },
        ({ loss }) => losses.push(loss),
      )
      // Copied, because the next round overwrites the engine's memory.
      const own = { ...inner, m: await copyOf(inner.m), v: await copyOf(inner.v) }
      return { gradient: await copyOf(gradient), loss: meanLoss, losses, inner: own, targets }
    })
  }

  evaluate(theta: Float32Array, batches = this.batches): Promise<Validation> {
    return this.#inTurn(() => this.trainer.evaluate(theta, batches))
  }

  #fresh(): InnerState {
    const { length } = this.theta
    return { m: new Float32Array(length), v: new Float32Array(length), updates: 0 }
  }
}
