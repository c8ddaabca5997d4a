// The recipe's formulas: its outer step against Alg. 3, the weights of unequal workers, and what it chooses.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { sum } from '../../../src/base/statistics.js'
import { rateAt } from '../../../src/protocol/inner/learning-rate.js'
import {
  maxSteps,
  positionAt,
  shouldContinue,
  stepsIn,
  truncateRound,
  unread,
} from '../../../src/protocol/inner/round-plan.js'
import { horizonOf } from '../../../src/protocol/outer/horizon.js'
import { initialState, optimizerFor, outerOptimizer } from '../../../src/protocol/outer/optimizer.js'
import { ratesBetween } from '../../../src/protocol/recipe/decay.js'
import type { RunFacts } from '../../../src/protocol/recipe/run-facts.js'
import { tuningFor } from '../../../src/protocol/recipe/tuning.js'
import { effectiveMachines, stepShares, weightOf } from '../../../src/protocol/recipe/worker-weights.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { outerOptions } from './made.js'

const run = runSchema.parse({ recipe: 'auto', inner: { method: 'muon' } })
const waiting = { ...run, inner: { ...run.inner, overlap: false } }
const equal = (count: number, overhead = 0) => Array.from({ length: count }, () => ({ speed: 1, overhead }))
/** A run in which the fastest worker takes this many steps. */
const lasting = (steps: number) => ({ by: 'time', done: 0, perRound: 30 / steps }) as const
const chosen = (facts: Partial<RunFacts>) =>
  tuningFor({
    run,
    parameters: 110_000,
    tokensPerStep: 512,
    workers: equal(1),
    pause: 0,
    horizon: lasting(1000),
    ...facts,
  })

describe("The recipe's outer step", () => {
  const delayed = outerOptimizer('delayed-nesterov')
  const vector = (seed: number) => Float32Array.from({ length: 6 }, (_, i) => Math.sin(seed * 7 + i))

  it('is Alg. 3 with c = 0, bit for bit, if N equal workers contribute in every round', () => {
    const N = 4
    const options = outerOptions({ bufferSize: N, learningRate: 0.8, momentum: 0.6, activation: 0 })
    let [published, tuned] = [0, 0].map(() => initialState(vector(0), delayed))
    for (let t = 1; t <= 5 * N; t++) {
      const step = { learningRate: 0.8, momentum: 0.6, isMilestone: t % N === 0 }
      published = delayed.apply(published, vector(t), 1, options)
      tuned = optimizerFor({ method: delayed.name }, false, step).apply(
        tuned,
        vector(t),
        1 / N,
        outerOptions({}),
      )
      assert.deepEqual([tuned.theta, tuned.phase], [published.theta, published.phase])
    }
  })

  it("applies a single worker's update unchanged, whatever momentum earlier workers left", () => {
    const { outerRate: learningRate, momentum } = chosen({})
    const state = { theta: vector(1), slots: { momentum: vector(2), buffer: vector(3) }, phase: 2 }
    const optimizer = optimizerFor({ method: delayed.name }, false, {
      learningRate,
      momentum,
      isMilestone: true,
    })
    const g = vector(4)
    assert.deepEqual(
      optimizer.apply(state, g, weightOf(1, [1]), outerOptions({})).theta,
      state.theta.map((value, i) => value - g[i]),
    )
  })
})

describe('The weights of a round', () => {
  it('are 1/N for equal workers', () => assert.equal(weightOf(1, [1, 1, 1, 1]), 1 / 4))

  it('are in proportion to the steps', () =>
    assert.deepEqual(
      [1, 0.25].map((share) => weightOf(share, [1, 0.25])),
      [0.8, 0.2],
    ))

  it('add up to 1, with an effective number of machines of at most the real number', () =>
    fc.assert(
      fc.property(
        fc.array(fc.double({ min: 0.001, max: 1, noNaN: true }), { minLength: 1, maxLength: 40 }),
        (shares) => {
          const all = sum(shares.map((share) => weightOf(share, shares)))
          assert.ok(Math.abs(all - 1) < 1e-9, String(all))
          assert.ok(effectiveMachines(shares) >= 1 && effectiveMachines(shares) < shares.length + 1e-9)
        },
      ),
    ))

  it('exclude a worker whose transfers take most of the round', () =>
    assert.deepEqual(stepShares([...equal(1), ...equal(1, 5), ...equal(1, 9)], 10), [1, 0.5, 0]))
})

describe('The recipe', () => {
  it('raises N, the momentum and the inner learning rate with the number of workers', () => {
    const [one, three, eight] = [1, 3, 8].map((count) => chosen({ workers: equal(count) }))
    assert.deepEqual([one.bufferSize, three.bufferSize, eight.bufferSize], [1, 3, 8])
    assert.deepEqual([one.momentum, three.momentum, eight.momentum], [0, 0.48, 0.63])
    assert.ok(one.innerRate < three.innerRate && three.innerRate < eight.innerRate)
  })

  it('lowers the inner rate for larger models, longer runs, trained models and AdamW', () => {
    const adamw = { ...run, inner: { ...run.inner, method: 'adamw' } } as const
    for (const facts of [{ parameters: 1e6 }, { horizon: lasting(10_000) }, { isWarm: true }, { run: adamw }])
      assert.ok(chosen(facts).innerRate < chosen({}).innerRate / 2, Object.keys(facts)[0])
  })

  it('gives a fine-tune a low rate, a higher one if machines share its few steps, and a validation after every round', () => {
    const facts = { parameters: 135e6, isWarm: true, newData: 'answers' } as const
    const byEpochs = (steps: number) => ({ ...lasting(steps), by: 'epochs' }) as const
    const [one, three] = [1, 3].map((n) =>
      chosen({ ...facts, workers: equal(n), horizon: byEpochs(150 / n) }),
    )
    assert.deepEqual([one.innerRate, one.localSteps, one.validateEvery], [9.3e-5, 30, 1])
    assert.deepEqual([three.innerRate, three.localSteps, three.validateEvery], [2.8e-4, 10, 3])
    assert.equal(chosen({ ...facts, newData: 'text', horizon: byEpochs(50) }).innerRate, 3.3e-5)
    assert.equal(chosen({ ...facts, horizon: byEpochs(20) }).localSteps, 4)
  })

  it('caps the learning rate of a custom model at the default', () => {
    const own = { ...run, model: { ...run.model, kind: 'own' } } as const
    assert.equal(chosen({ run: own }).innerRate, 3e-3)
  })

  it('does not let an explicit minimum learning rate exceed the peak', () => {
    const given = runSchema.parse({ recipe: 'auto', given: ['inner.minLearningRate'] })
    assert.deepEqual(ratesBetween(lasting(30), [0, 1], 2e-5, given), { from: 2e-5, to: 2e-5 })
  })

  it('lengthens rounds if most links are slow, but not for one slow link among fast ones', () => {
    const steps = (far: number, near: number) =>
      chosen({ workers: [...equal(near), ...equal(far, 10)] }).localSteps
    assert.deepEqual([steps(0, 3), steps(1, 3), steps(2, 1)], [10, 10, 20])
  })

  it('lengthens rounds if the pauses between them are long, unless the run ends after a number of versions', () => {
    const counted = { by: 'versions', done: 0, perRound: 0.02 } as const
    assert.equal(chosen({ workers: equal(3), pause: 10 }).localSteps, 20)
    assert.equal(chosen({ run: waiting, workers: equal(3), pause: 10 }).localSteps, 31)
    assert.equal(chosen({ workers: equal(3), pause: 10, horizon: counted }).localSteps, 30)
  })

  it('overlaps transfers with training if workers would wait for half a step, except in a crowd', () => {
    const overlaps = (workers: number, pause: number) => chosen({ workers: equal(workers), pause }).overlaps
    assert.deepEqual(
      [overlaps(3, 0.4), overlaps(3, 0.5), overlaps(1, 5), overlaps(17, 5)],
      [undefined, true, undefined, undefined],
    )
  })

  it('leaves a short run enough rounds for the outer momentum, even if workers wait for long', () => {
    const rounds = (steps: number) =>
      steps / chosen({ run: waiting, workers: equal(8), pause: 6, horizon: lasting(steps) }).localSteps
    assert.deepEqual([600, 1000, 4000].map(rounds).map(Math.round), [33, 42, 111])
  })

  it("lengthens a single worker's rounds for long pauses only if the run has a time limit", () => {
    const steps = { ...lasting(10_000), by: 'steps' } as const
    assert.equal(chosen({ pause: 10, horizon: lasting(10_000) }).localSteps, 316)
    assert.equal(chosen({ pause: 10, horizon: steps }).localSteps, 50)
  })

  it('keeps what the user set, even if it equals a default', () => {
    const given = [
      'localSteps',
      'inner.learningRate',
      'outer.bufferSize',
      'outer.learningRate',
      'outer.momentum',
      'validation.everyVersions',
    ] as const
    assert.deepEqual(chosen({ run: { ...run, given: [...given] }, workers: equal(8) }), {
      ...{ localSteps: 30, innerRate: 3e-3, bufferSize: 4, outerRate: 0.7, momentum: 0.9, validateEvery: 6 },
    })
  })

  it('measures progress by the limit that will end the run first', () => {
    const standing = { version: 10, steps: 300, tokensPerStep: 512, time: { elapsedMs: 1000, leftMs: 3000 } }
    const by = (stop: object) => horizonOf(run, stop, standing, { versions: 3, steps: 90, ms: 100 })
    assert.deepEqual(by({ versions: 1000 }), { by: 'time', done: 0.25, perRound: 0.025 })
    assert.deepEqual(by({ versions: 1000, steps: 600 }), { by: 'steps', done: 0.5, perRound: 0.15 })
    assert.equal(
      horizonOf(run, { loss: 1 }, { ...standing, time: null }, { versions: 3, steps: 90, ms: 100 }),
      null,
    )
  })

  it('holds the learning rate, and then decays it to 2 % of the peak', () => {
    const at = (done: number) => ratesBetween({ by: 'time', done, perRound: 0.1 }, [0, 1], 1, run).from
    assert.deepEqual(
      [0, 0.4, 0.7, 1, 2].map((done) => Number(at(done).toFixed(6))),
      [1, 1, 0.51, 0.02, 0.02],
    )
  })
})

describe('A planned round', () => {
  const intervals = [
    { position: 7, steps: 2 },
    { position: 20, steps: 4 },
  ]
  const round = {
    shard: 5,
    position: 7,
    steps: 4,
    plan: { intervals, rates: { from: 1, to: 0.5, warmed: 18 }, forMs: 400 },
  }

  it("continues the run's warm-up, regardless of the shard", () => {
    const rates = [1, 2, 3, 5, 6].map((step) => rateAt({ inner: run.inner, scheduleSteps: [] }, round, step))
    assert.deepEqual(rates, [0.95, 0.875, 0.75, 0.5, 0.5])
  })

  it('reads its intervals in order, and tracks the unread data', () => {
    assert.deepEqual(
      [1, 2, 3, 6].map((step) => positionAt(round, step)),
      [7, 8, 20, 23],
    )
    assert.deepEqual(unread(round, 3), [{ position: 21, steps: 3 }])
    assert.equal(maxSteps(truncateRound(round, 3)), 3)
  })

  it('ends with the step closest to its deadline, but takes at least one step and never exceeds its data', () => {
    const taken = (stepMs: number) =>
      [0, 1, 2, 3, 4, 5, 6].find((steps) => !shouldContinue(round, steps, steps * stepMs))
    assert.deepEqual([1, 90, 105, 250, 5000].map(taken), [6, 4, 4, 1, 1])
    assert.equal(stepsIn(400, 250), 1, 'a second step would be a quarter late')
  })
})
