import assert from 'node:assert/strict'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { deviceEngine } from '../../../src/training/engine/onnx/device-engine.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { withOwnCache } from '../../support/own-cache.js'
import { tinyModel } from '../model/tiny-families.js'
import { shaken, smallDecoders, smallLlama, withAdapters } from '../model/with-adapters.js'
import { assertBatches } from './batched.js'

const options = innerSchema.parse({})
const lengths = [5, 11, 4, 8, 6, 9, 4, 7, 10]

describe('Batched generation gives the answers of single texts', () => {
  withOwnCache()

  // These have sliding windows, convolutions and linear attention.
  for (const name of ['Gemma 3', 'LFM2', 'Qwen3.5'])
    it(`for adapters of a ${name}`, async () => {
      const { model, theta } = await withAdapters(tinyModel(name))
      await assertBatches(await hostEngine(model, options, 1), model, theta, lengths)
    })

  it('in the programs for GPUs, with learned positions', async () => {
    const model = smallDecoders['a GPT-Neo']
    await assertBatches(await deviceEngine('cpu', model, options, 0), model, shaken(model), lengths)
  })

  it('for prompts of one token, of several passes, and without room for a second lane', async () => {
    const model = smallLlama({ context: 700 })
    const engine = await hostEngine(model, options, 1)
    const answers = await assertBatches(
      engine,
      model,
      shaken(model),
      [1, 600, ...lengths, 300, 170, 290],
      2_000,
    )
    assert.deepEqual(new Set(answers.map(({ isTruncated }) => isTruncated)), new Set([true, false]))
    await assertBatches(engine, model, shaken(model), [300])
    await assertBatches(engine, model, shaken(model), [1, 1, 2], 0)
  })
})
