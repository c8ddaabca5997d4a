// How much of a batch a tab processes at once.
import assert from 'node:assert/strict'
import { tabPlan } from '../../../src/peer/tab/engine/tab-memory.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { modelOf } from '../../../src/training/model/models.js'
import { tinySetup } from '../../training/engine/setup.js'

describe('A tab', () => {
  const { model: choice, inner: options, tokens } = tinySetup({})
  const work = { model: modelOf(choice, tokens), options, batch: 16 }
  const rowsIn = async (bytes: number) => (await tabPlan('onnx-cuda', work, bytes)).microBatch

  before(registerGradients)

  it('processes as much of a batch at once as fits in its memory', async () => {
    assert.equal(await rowsIn(4e9), 16)
    const some = await rowsIn(80.5e6)
    assert(some > 0 && some < 16, `${some} rows`)
  })

  it('refuses a model that is too large, and says what can train it', async () => {
    await assert.rejects(rowsIn(1e6), /takes 0\.1 GB, but a page gets only 0\.0 GB\. A peer in Node/)
  })
})
