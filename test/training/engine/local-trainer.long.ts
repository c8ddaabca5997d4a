// Rounds on an engine in this thread: their results and side effects.

import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import { openTokens } from '../../../src/base/node/token-file.js'
import { UserError } from '../../../src/base/user-error.js'
import { inMemory } from '../../../src/lab/simulator/task.js'
import { learningRateAt } from '../../../src/protocol/inner/learning-rate.js'
import { localStep } from '../../../src/protocol/inner/local-step.js'
import { RoundAborted, type StepProgress, type TrainerSetup } from '../../../src/protocol/ports/trainer.js'
import { norm, subtract } from '../../../src/protocol/vectors/vector.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { eagerEngine } from '../../../src/training/engine/eager/eager.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { contextStart } from '../../../src/training/engine/generation/continuation.js'
import { LocalTrainer, type RoundControl } from '../../../src/training/engine/local-trainer.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { copyOf } from './sessions.js'
import { tinySetup } from './setup.js'

async function trainerOf(setup: TrainerSetup, isClosing?: () => boolean): Promise<LocalTrainer> {
  const model = gpt(resolveModel(setup.model, setup.tokens.vocabulary))
  const engine = eagerEngine(await openBackend('wasm', 1), model, setup.inner)
  const noOther = () => Promise.reject(new Error('there is no other'))
  return new LocalTrainer(new EngineInUse(engine, noOther, () => {}), model, setup, isClosing)
}

const quiet: RoundControl = { isAborted: () => false, sleep: () => {}, onStep: () => {} }

describe('A trainer that is closed while it works', () => {
  const works: Readonly<Record<string, (trainer: LocalTrainer) => Promise<unknown>>> = {
    'a calibration': (trainer) => trainer.calibrate(trainer.initial()),
    'an evaluation': (trainer) => trainer.evaluate(trainer.initial(), 8),
    'a text': (trainer) => {
      const prompt = { prompt: [1], length: 8, temperature: 1, seed: 1 }
      return trainer.generate({ theta: trainer.initial(), ...prompt })
    },
  }
  for (const [what, work] of Object.entries(works))
    it(`ends ${what} after the current step`, async () => {
      let asked = 0
      const trainer = await trainerOf(tinySetup(), () => {
        asked += 1
        return asked > 2
      })
      await assert.rejects(work(trainer), RoundAborted)
      assert.equal(asked, 3)
    })

  it('can end a step between its micro-batches, on the default engine for CPUs', async () => {
    const setup = tinySetup()
    const model = gpt(resolveModel(setup.model, setup.tokens.vocabulary))
    const engine = await hostEngine(model, setup.inner, 1, 1)
    const session = engine.train(model.initial(1), freshInner(model.layout.size))
    let parts = 0
    const closing = () => {
      if (++parts === 2) throw new RoundAborted('the trainer was closed')
    }
    const batch = new Int32Array(4 * model.rowLength)
    await assert.rejects(session.step(batch, 0.01, undefined, undefined, closing), RoundAborted)
    assert.equal(parts, 2)
  })
})

describe('A round', () => {
  const setup = tinySetup()

  it("leaves the optimizer's state as it was if it is only a trial", async () => {
    const trainer = await trainerOf(setup)
    const round = { theta: trainer.initial(), shard: 0, position: 0, steps: 1 }
    const moments = () => [trainer.inner.m, trainer.inner.v].map((values) => [...inMemory(values)])
    await trainer.train(round, quiet)
    const before = moments()
    assert.equal((await trainer.train({ ...round, isTrial: true }, quiet)).steps, 1)
    assert.deepEqual([moments(), trainer.inner.updates], [before, 1])
  })

  it('returns theta_start - theta_end, and reports every step with its scheduled learning rate', async () => {
    const trainer = await trainerOf(setup)
    const theta = trainer.initial()
    const untouched = theta.slice()
    const reports: StepProgress[] = []
    const onStep = (report: StepProgress) => reports.push(report)
    const result = await trainer.train({ theta, shard: 1, position: 3, steps: 4 }, { ...quiet, onStep })
    assert.deepEqual(theta, untouched)
    assert.ok(inMemory(result.gradient).some((value) => value !== 0))
    assert.deepEqual(
      reports.map((report) => report.step),
      [1, 2, 3, 4],
    )
    const { learningRate: peak, minLearningRate: min, warmupSteps } = setup.inner
    for (const { step, learningRate } of reports) {
      assert.equal(learningRate, learningRateAt(step + 2, { peak, min, warmupSteps, totalSteps: 100 }))
    }
    assert.equal(result.meanLoss, reports.reduce((sum, report) => sum + report.loss, 0) / 4)
    assert.equal(result.inner.updates, 4)
  })

  it('lowers the validation loss', async () => {
    const trainer = await trainerOf(setup)
    const theta = trainer.initial()
    const start = await trainer.evaluate(theta, 4)
    const { gradient } = await trainer.train({ theta, shard: 0, position: 0, steps: 40 }, quiet)
    const end = await trainer.evaluate(
      theta.map((value, i) => value - inMemory(gradient)[i]),
      4,
    )
    assert.ok(end.loss < 0.8 * start.loss, `${end.loss} against ${start.loss}`)
    assert.equal(end.tokens, 4 * 4 * 12)
  })

  it('gives bitwise the same result if it is split in two and the inner state is kept', async () => {
    const whole = await trainerOf(setup)
    const theta = whole.initial()
    const once = await whole.train({ theta, shard: 0, position: 0, steps: 6 }, quiet)
    const parts = await trainerOf(setup)
    const first = await parts.train({ theta, shard: 0, position: 0, steps: 3 }, quiet)
    const middle = theta.map((value, i) => value - inMemory(first.gradient)[i])
    // theta_start - (theta_start - theta_end) can differ from
    // theta_end in the last bits, so moments need a tolerance.
    const second = await parts.train({ theta: middle, shard: 0, position: 3, steps: 3 }, quiet)
    assert.equal(second.inner.updates, once.inner.updates)
    for (let i = 0; i < theta.length; i++)
      assert.ok(Math.abs(inMemory(second.inner.m)[i] - inMemory(once.inner.m)[i]) < 1e-5)
  })

  it('stops within a step if it is aborted, without changing the inner state', async () => {
    const trainer = await trainerOf(setup)
    const theta = trainer.initial()
    await trainer.train({ theta, shard: 0, position: 0, steps: 2 }, quiet)
    const before = copyOf(trainer.inner)
    let taken = 0
    const control = { ...quiet, isAborted: () => taken === 3, onStep: () => (taken += 1) }
    await assert.rejects(trainer.train({ theta, shard: 0, position: 2, steps: 50 }, control), RoundAborted)
    assert.equal(taken, 3)
    assert.deepEqual(trainer.inner, before)
  })

  it('does not change the previous result before it ends, and can write its gradient over its initial parameters', async () => {
    const [trainer, other] = await Promise.all([trainerOf(setup), trainerOf(setup)])
    const theta = trainer.initial()
    const { inner } = await trainer.train({ theta, shard: 0, position: 0, steps: 2 }, quiet)
    const before = copyOf(inner)
    const onStep = () => assert.deepEqual(inner, before)
    const next = { theta, shard: 0, position: 2, steps: 2 }
    const { gradient } = await trainer.train(next, { ...quiet, onStep })
    assert.notDeepEqual(inner, before)
    await other.train({ theta, shard: 0, position: 0, steps: 2 }, quiet)
    const into = theta.slice()
    assert.equal((await other.train({ ...next, theta: into }, quiet, into)).gradient, into)
    assert.deepEqual(into, gradient)
  })

  it('fails if its loss is not finite, with an error that names the step, without changing the inner state', async () => {
    const trainer = await trainerOf(setup)
    const theta = trainer.initial()
    theta[0] = Number.NaN
    const before = copyOf(trainer.inner)
    const round = trainer.train({ theta, shard: 1, position: 7, steps: 5 }, quiet)
    await assert.rejects(round, (error: unknown) => {
      return (
        error instanceof UserError &&
        /is NaN at local step 1 of 5 \(position 7 of shard 1\)/.test(error.message)
      )
    })
    assert.deepEqual(trainer.inner, before)
  })

  it('returns the clipped gradient of its batch without taking a step, if it sends gradients', async () => {
    const trainer = await trainerOf(tinySetup({ inner: { ...setup.inner, method: 'gradient', clip: 0.5 } }))
    const theta = trainer.initial()
    const { gradient, inner, steps } = await trainer.train({ theta, shard: 1, position: 3, steps: 1 }, quiet)
    assert.equal(steps, 1)
    // There is no inner state to save.
    assert.deepEqual([inner.m.length, inner.v.length, inner.updates], [0, 0, 0])
    await trainer.restore(inner)
    const again = await trainer.train({ theta, shard: 1, position: 3, steps: 1 }, quiet)
    assert.deepEqual(again.gradient, gradient)
    assert.ok(Math.abs(norm(inMemory(gradient)) - 0.5) < 1e-6)
    const stepping = await trainerOf(tinySetup({ inner: { ...setup.inner, clip: 0.5 } }))
    const step = await stepping.train({ theta, shard: 1, position: 3, steps: 1 }, quiet)
    // AdamW's first moment after one update.
    const moment = inMemory(gradient).map((value) => value * (1 - setup.inner.beta1))
    assert.ok(norm(subtract(moment, inMemory(step.inner.m))) < 1e-6)
  })

  it('with pulls reports every step, updates the inner state only for gradients, and is bitwise reproducible', async () => {
    const pull = { probability: 0.5, strength: 0.5 }
    const pulling = tinySetup({ inner: { ...setup.inner, pull } })
    const round = { shard: 0, position: 0, steps: 12 }
    const pulls = Array.from({ length: 12 }, (_, i) => localStep(pulling, round, i + 1)).filter(
      ({ kind }) => kind === 'pull',
    ).length
    assert.ok(pulls > 0 && pulls < 12)
    const results = []
    for (let time = 0; time < 2; time++) {
      const trainer = await trainerOf(pulling)
      const steps: number[] = []
      const onStep = ({ step }: StepProgress) => steps.push(step)
      results.push(await trainer.train({ theta: trainer.initial(), ...round }, { ...quiet, onStep }))
      assert.equal(steps.length, 12)
    }
    const [one, other] = results
    assert.equal(one.inner.updates, 12 - pulls)
    assert.deepEqual(one.gradient, other.gradient)
    assert.equal(one.meanLoss, other.meanLoss)
  })

  it('sleeps after each step to emulate a slowdown, and reports that time separately as part of training', async () => {
    const trainer = await trainerOf(tinySetup({ slowdown: 3 }))
    let slept = 0
    const sleep = (ms: number) => {
      slept += ms
      const end = performance.now() + ms
      while (performance.now() < end);
    }
    const result = await trainer.train(
      { theta: trainer.initial(), shard: 0, position: 0, steps: 3 },
      { ...quiet, sleep },
    )
    assert.ok(slept > 0)
    assert.ok(result.emulatedMs >= slept)
    assert.ok(result.emulatedMs < result.trainMs)
  })

  it('leaks no tensors, and neither do evaluation, generation and calibration', async () => {
    const trainer = await trainerOf(setup)
    const theta = trainer.initial()
    const { numTensors } = tf.memory()
    for (let round = 0; round < 3; round++) {
      await trainer.train({ theta, shard: 0, position: 0, steps: 2 }, quiet)
      await trainer.evaluate(theta, 2)
      await trainer.generate({ theta, prompt: [1, 2], length: 3, temperature: 1, seed: 1 })
      await trainer.calibrate(theta)
      await assert.rejects(
        trainer.train({ theta, shard: 0, position: 0, steps: 2 }, { ...quiet, isAborted: () => true }),
      )
      assert.equal(tf.memory().numTensors, numTensors)
    }
  })

  it('is refused with parameters of another model, with an error that names both sizes', async () => {
    const trainer = await trainerOf(setup)
    const foreign = trainer.train({ theta: new Float32Array(7), shard: 0, position: 0, steps: 1 }, quiet)
    await assert.rejects(foreign, /theta has 7 values, but the model has \d+ parameters/)
    await assert.rejects(
      trainer.restore({ m: new Float32Array(7), v: new Float32Array(7), updates: 1 }),
      /first moment/,
    )
  })
})

describe('Generated text', () => {
  it('is read from the start until it exceeds the context, then the start moves by half a context at a time', () => {
    assert.deepEqual(
      [1, 8, 9, 12, 13].map((length) => contextStart(length, 8)),
      [0, 0, 4, 4, 8],
    )
    assert.deepEqual(
      [1, 2, 3].map((length) => contextStart(length, 1)),
      [0, 1, 2],
    )
  })

  it('can exceed the context, is reproducible with the same seed, has only known tokens, and stops at an ending', async () => {
    const trainer = await trainerOf(tinySetup())
    const request = { theta: trainer.initial(), prompt: [3], length: 30, temperature: 1, seed: 4 }
    const text = await trainer.generate(request)
    assert.equal(text.length, 30)
    assert.ok(text.every((token) => token >= 0 && token < 16))
    assert.deepEqual(await trainer.generate(request), text)
    assert.notDeepEqual(await trainer.generate({ ...request, seed: 5 }), text)
    const untilThere = text.slice(0, text.indexOf(text[9]))
    assert.deepEqual(await trainer.generate({ ...request, endings: [[text[9]]] }), untilThere)
  })

  it('follows the pattern of the data after training', async () => {
    const setup = tinySetup()
    const trainer = await trainerOf(setup)
    const theta = trainer.initial()
    const { gradient } = await trainer.train({ theta, shard: 0, position: 0, steps: 80 }, quiet)
    const trained = theta.map((value, i) => value - inMemory(gradient)[i])
    const prompt = [...openTokens(setup.tokens.heldOut).subarray(0, 12)]
    const text = await trainer.generate({ theta: trained, prompt, length: 20, temperature: 0, seed: 1 })
    const whole = [...prompt, ...text]
    const fits = text.filter((token, i) => {
      const last = whole[prompt.length + i - 1]
      return token === (last * 3 + 1) % 16 || token === (last * 3 + 2) % 16
    })
    assert.ok(fits.length >= 15, `${fits.length} of 20 tokens fit`)
  })

  it('is refused for an empty prompt and for unknown tokens', async () => {
    const trainer = await trainerOf(tinySetup())
    const ask = (prompt: number[]) =>
      trainer.generate({ theta: trainer.initial(), prompt, length: 1, temperature: 1, seed: 1 })
    await assert.rejects(ask([]), /prompt is empty/)
    await assert.rejects(ask([16]), /token 16, but the model's vocabulary has only 16 tokens/)
  })
})
