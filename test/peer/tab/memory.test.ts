// How much of a batch a tab processes at once.
import assert from 'node:assert/strict'
import { whyNoBrowser } from '../../../src/peer/join/startup-tickets.js'
import { tabPlan } from '../../../src/peer/tab/engine/tab-memory.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { modelOf } from '../../../src/training/model/models.js'
import { tinySetup } from '../../training/engine/setup.js'
import { tinySwarm } from '../peers.js'

describe('A tab', () => {
  const { model: choice, inner: options, tokens } = tinySetup({})
  const work = { model: modelOf(choice, tokens), options, batch: 16 }
  const rowsIn = async (bytes: number) => (await tabPlan('onnx-wasm', work, bytes)).microBatch

  before(registerGradients)

  it('processes as much of a batch at once as fits in its memory', async () => {
    assert.equal(await rowsIn(4e9), 16)
    const some = await rowsIn(80.5e6)
    assert(some > 0 && some < 16, `${some} rows`)
  })

  it('refuses a model that is too large, and says what can train it', async () => {
    await assert.rejects(rowsIn(1e6), /takes 0\.08 GB, but a page gets only 0\.00 GB\. A peer in Node/)
  })

  const adapted = modelOf(choice, tokens, { adapter: adapterSchema.parse({}), base: 'unread' })

  it('plans for two copies of a base', async () => {
    const large = { ...work, model: { ...adapted, base: { ...adapted.base!, bytes: 1e9 } } }
    await assert.rejects(tabPlan('onnx-wasm', large, 2e9), /takes 2\.08 GB/)
  })

  it('leaves room for the thread that writes, but trains without it rather than not at all', async () => {
    const large = { ...work, model: { ...adapted, base: { ...adapted.base!, bytes: 0.5e9 } } }
    const roomy = await tabPlan('onnx-wasm', large, 8e9)
    const writer = 8e9 - roomy.available!
    assert.ok(writer > 1e9, `${writer}`)
    const inMemory = async (bytes: number) => {
      const { microBatch, total, available } = await tabPlan('onnx-wasm', large, bytes)
      return { microBatch, canWrite: total <= available! }
    }
    assert.deepEqual(await inMemory(roomy.total + writer + 1), { microBatch: 16, canWrite: true })
    assert.deepEqual(await inMemory(roomy.total + writer - 1), { microBatch: 8, canWrite: true })
    assert.deepEqual(await inMemory(roomy.total), { microBatch: 16, canWrite: false })
  })

  it('splits a batch into equal parts over a base, so that one session is enough', async () => {
    const { microBatch } = await tabPlan('onnx-wasm', { ...work, model: adapted, microBatch: 6 }, 4e9)
    assert.equal(microBatch, 4)
  })

  it('gets no link to a run whose base fits in no page', () => {
    const { run } = tinySwarm()
    const why = (bytes: number) => whyNoBrowser({ run, frozen: { content: '', bytes } })
    assert.equal(why(270e6), null)
    assert.match(why(3.4e9) ?? '', /takes 6\.80 GB in a page, which gets at most 3\.50 GB/)
  })
})
