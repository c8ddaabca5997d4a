// An exact toy task that takes no time: gradient descent on a quadratic whose optimum differs between shards.

import { uniform } from '../../base/random.js'
import { mean } from '../../base/statistics.js'
import { shardScheduleSteps } from '../../protocol/inner/learning-rate.js'
import { type LocalRules, localStep } from '../../protocol/inner/local-step.js'
import { maxSteps } from '../../protocol/inner/round-plan.js'
import type { Round } from '../../protocol/ports/trainer.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { subtract } from '../../protocol/vectors/vector.js'
import type { Device } from './peer.js'
import type { SimulatedTask, SwarmFigures, TrainedRound, Validation } from './task.js'

export const toyDimensions = 8
const toyStepTokens = 512
const toyShardSize = 1_000
const toyScheduleSteps = 1_000

export function toyFigures({ data, inner }: RunConfig): SwarmFigures {
  const shardSizes = Array.from({ length: data.shards }, () => toyShardSize)
  const scheduleSteps = shardScheduleSteps(toyScheduleSteps, shardSizes)
  return {
    shardSizes,
    scheduleSteps,
    tokensPerStep: inner.batch,
    ...(inner.overlap && { realParameters: 2e6 }),
    ...(inner.split && { splitting: { fixed: 0.15, conversations: inner.batch } }),
  }
}

/** The loss on shard s is |theta - optimum_s|^2 / 2 per coordinate. */
export class QuadraticTask implements SimulatedTask {
  constructor(
    readonly dimensions: number,
    readonly rules: LocalRules,
  ) {}

  get shards(): number {
    return this.rules.scheduleSteps.length
  }

  initial(): Float32Array {
    return Float32Array.from({ length: this.dimensions }, (_, i) => 4 * uniform(this.rules.seed, 0, i) - 2)
  }

  /** Optima differ between shards, so that workers drift apart as real ones do. */
  optimum(shard: number): Float32Array {
    return Float32Array.from({ length: this.dimensions }, (_, i) => uniform(this.rules.seed, 1 + shard, i))
  }

  train(theta: Float32Array, round: Omit<Round, 'theta'>): TrainedRound {
    const optimum = this.optimum(round.shard)
    const x = theta.slice()
    const losses: number[] = []
    for (let step = 1; step <= maxSteps(round); step++) {
      const given = localStep(this.rules, round, step)
      if (given.kind === 'gradient')
        return { gradient: subtract(theta, optimum), loss: this.#lossAt(theta, optimum) }
      if (given.kind === 'pull') moveTowards(x, theta, given.share)
      else {
        losses.push(this.#lossAt(x, optimum))
        moveTowards(x, optimum, given.learningRate)
      }
    }
    return { gradient: subtract(theta, x), loss: mean(losses) }
  }

  /** Mean loss over all shards. */
  evaluate(theta: Float32Array): Validation {
    let sum = 0
    for (let shard = 0; shard < this.shards; shard++) sum += this.#lossAt(theta, this.optimum(shard))
    return { loss: sum / this.shards }
  }

  #lossAt(theta: Float32Array, optimum: Float32Array): number {
    let sum = 0
    for (let i = 0; i < theta.length; i++) sum += (theta[i] - optimum[i]) ** 2 / 2
    return sum / theta.length
  }
}

/** x -= share (x - to). This is both a pull towards `to` and a gradient step on |x - to|^2 / 2. */
function moveTowards(x: Float32Array, to: Float32Array, share: number): void {
  for (let i = 0; i < x.length; i++) x[i] -= share * (x[i] - to[i])
}

/** A site whose toy has an optimum of its own. @param epochSteps the size of its dataset */
export function toySite(run: RunConfig, at: number, epochSteps: number): NonNullable<Device['siteData']> {
  const rules = { inner: run.inner, scheduleSteps: [toyScheduleSteps], seed: run.seed + at }
  const text = { tokens: epochSteps * toyStepTokens, passSteps: epochSteps, examples: 40, revision: 0 }
  return { text, task: new QuadraticTask(toyDimensions, rules) }
}
