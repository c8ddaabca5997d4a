// Classifiers and quadratics, trained on their built-in samples with the trainer that peers use.

import assert from 'node:assert/strict'
import { openSamples } from '../../../src/data/samples/open-samples.js'
import { inMemory } from '../../../src/lab/simulator/task.js'
import type { Evaluation, TrainerSetup } from '../../../src/protocol/ports/trainer.js'
import { dataSchema } from '../../../src/protocol/swarmfile/data-schema.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { type ModelChoice, modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { LocalTrainer } from '../../../src/training/engine/local-trainer.js'
import { loaders } from '../../../src/training/engine/open-engine.js'
import { modelOf } from '../../../src/training/model/models.js'
import { tinySetup } from './setup.js'

const control = { isAborted: () => false, sleep: () => {}, onStep: () => {} }

interface Trained {
  readonly meanLoss: number
  readonly before: Evaluation
  readonly after: Evaluation
}

async function trained(engine: 'onnx-cpu' | 'wasm', setup: TrainerSetup, steps: number): Promise<Trained> {
  const model = modelOf(setup.model, setup.tokens)
  const make = await loaders[engine]({ engine, device: null, threads: 1 })
  const noOther = () => Promise.reject(new Error('no other engine'))
  const trainer = new LocalTrainer(
    new EngineInUse(await make(model, setup.inner), noOther, () => {}),
    model,
    setup,
  )
  const theta = trainer.initial()
  const { gradient, meanLoss } = await trainer.train({ theta, shard: 0, position: 0, steps }, control)
  const before = await trainer.evaluate(theta, 4)
  return {
    meanLoss,
    before,
    after: await trainer.evaluate(
      theta.map((value, i) => value - inMemory(gradient)[i]),
      4,
    ),
  }
}

async function setupFor(choice: Partial<ModelChoice>, learningRate: number): Promise<TrainerSetup> {
  const model = modelSchema.parse(choice)
  const tokens = await openSamples(dataSchema.parse({}), model, 'builtin')
  const inner = innerSchema.parse({ batch: 16, warmupSteps: 2, learningRate })
  return tinySetup({ model, tokens, inner, shards: 1, scheduleSteps: [1000] })
}

describe('A model for samples instead of text', () => {
  before(registerGradients)

  it('learns the built-in images within a few steps, with the same result on two engines', async () => {
    const setup = await setupFor({ kind: 'resnet', preset: 'nano' }, 0.01)
    const one = await trained('onnx-cpu', setup, 100)
    assert.ok(one.after.loss < 0.6 * one.before.loss, `${one.before.loss} to ${one.after.loss}`)
    assert.ok(one.after.accuracy! > 0.5, `${one.after.accuracy}`)
    assert.equal(one.after.tokens, 64)
    const [few, other] = [await trained('onnx-cpu', setup, 3), await trained('wasm', setup, 3)]
    assert.ok(Math.abs(few.meanLoss / other.meanLoss - 1) < 1e-4, `${few.meanLoss} and ${other.meanLoss}`)
    assert.ok(
      Math.abs(few.after.loss / other.after.loss - 1) < 1e-3,
      `${few.after.loss} and ${other.after.loss}`,
    )
  })

  it('reaches the minimum loss of 0.5 as a quadratic', async () => {
    const { before, after } = await trained('onnx-cpu', await setupFor({ kind: 'quadratic' }, 0.05), 400)
    assert.ok(Math.abs(before.loss - 2.5) < 0.05, `${before.loss}`)
    assert.ok(after.loss > 0.49 && after.loss < 0.52, `${after.loss}`)
  })

  it('learns the built-in mixture of Gaussians', async () => {
    const { before, after } = await trained('onnx-cpu', await setupFor({ kind: 'mlp' }, 0.003), 400)
    assert.ok(after.loss < 0.95 * before.loss, `${before.loss} to ${after.loss}`)
    assert.ok(after.accuracy! > 0.35, `${after.accuracy}`)
  })
})
