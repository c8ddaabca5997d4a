// A model of transformers as a trainer. Data, learning rates and sampling are skein's.

import { openSplit } from '../../base/node/token-file.js'
import type { TokenArray } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import { type Vector, wholeOf } from '../../base/vectors.js'
import { rateAt } from '../../protocol/inner/learning-rate.js'
import { rowsOfBatch } from '../../protocol/inner/packed-row.js'
import { readingOf } from '../../protocol/inner/reading.js'
import { positionAt } from '../../protocol/inner/round-plan.js'
import type { Evaluation, GenerationRequest, Round, Trainer } from '../../protocol/ports/trainer.js'
import { isCalibrated } from '../engine/calibration-length.js'
import type { Measures } from '../engine/engine.js'
import { Continuation } from '../engine/generation/continuation.js'
import { likeliestIn, measure } from '../engine/measuring.js'
import { architectureOf } from '../model/kinds.js'
import { ExternalTrainer, type Step } from './external-trainer.js'

export class TransformersTrainer extends ExternalTrainer implements Trainer {
  readonly #model = architectureOf(this.setup.model, this.setup.tokens)
  readonly #data = readingOf(
    openSplit(this.setup.tokens),
    this.#model.rowLength,
    this.setup.inner.promptDropout,
  )
  /** Whether the program's model differs from the one in its folder. */
  #hasChanged = false

  calibrate(): Promise<number> {
    return this.inTurn(new Float32Array(), async () => {
      const times: number[] = []
      while (!isCalibrated(times, this.info.name, 0)) {
        const start = performance.now()
        await this.program.ask({ do: 'step', adamw: null, ...this.#rows(this.#batch(0, 0)) })
        times.push(performance.now() - start)
      }
      return 1000 / this.pace.stepMs(Math.min(...times))
    })
  }

  evaluate(theta: Vector, batches: number, onShare: (done: number) => void = () => {}): Promise<Evaluation> {
    const held = this.#data.heldOut(this.setup.inner.batch, batches)
    return this.#with(theta, () => measure(held, this.#model, onShare, this.#measures))
  }

  predict(theta: Vector, texts: readonly TokenArray[]): Promise<number[][]> {
    return this.#with(theta, () => likeliestIn(texts, this.#model, this.#model.predictions, this.#measures))
  }

  readonly #measures = async (tokens: Int32Array): Promise<Measures> => {
    const { loss, likeliest } = await this.program.ask({ do: 'evaluate', ...this.#rows(tokens) })
    return { loss: loss ?? Number.NaN, likeliest }
  }

  async generate(
    theta: Vector,
    request: GenerationRequest,
    onToken?: (token: number) => void,
  ): Promise<number[]> {
    const { predictions: context, vocabulary } = this.#model
    const text = new Continuation(request, { context, vocabulary }, onToken)
    let asked = 0
    const nextLogits = async (tokens: readonly number[]) => {
      const continues = asked++ > 0
      return wholeOf(
        await this.program.fetch('other', vocabulary, (file) => ({ do: 'logits', tokens, continues, file })),
      )
    }
    return this.#with(theta, () => text.write(nextLogits))
  }

  /** Lets transformers or PEFT write the model. Nothing can be asked of it after a merge. */
  async save(theta: Vector, folder: string, merges: boolean): Promise<void> {
    await this.#with(theta, () => this.program.ask({ do: 'save', folder, merges }))
  }

  protected async step(round: Round, step: number): Promise<Step> {
    const { beta1, beta2, epsilon, weightDecay, clip } = this.setup.inner
    this.#hasChanged = true
    const rate = rateAt(this.setup, round, step)
    const rows = this.#rows(this.#batch(round.shard, positionAt(round, step), round.order))
    const adamw = { rate, beta1, beta2, epsilon, weightDecay, clip }
    const { loss } = await this.program.ask({ do: 'step', adamw, ...rows })
    if (typeof loss === 'number') return { loss, learningRate: rate }
    throw new UserError(
      'training',
      `the loss or its gradient is not finite at local step ${step} of ${round.steps}; the round is discarded`,
      'lower run.inner.learningRate or run.outer.learningRate, or warm up longer with run.inner.warmupSteps',
    )
  }

  /** @param theta empty for the model as it is in its folder */
  #with<Result>(theta: Vector, work: () => Promise<Result>): Promise<Result> {
    return this.inTurn(theta, async () => {
      if (theta.length > 0) await this.program.load('other', theta)
      else if (this.#hasChanged) await this.program.ask({ do: 'reset' })
      this.#hasChanged = theta.length > 0
      return work()
    })
  }

  #batch(shard: number, position: number, order = this.setup.seed): Int32Array {
    return this.#data.batch(this.setup.inner.batch, shard, this.setup.shards, position, order)
  }

  #rows(tokens: Int32Array) {
    const rows = rowsOfBatch(tokens, this.#model.rowLength).map((row) => [...row])
    return { rows, most: this.setup.microBatch ?? rows.length }
  }
}
