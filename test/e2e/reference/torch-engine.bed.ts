// Compares the engine `torch` with the compiled one, for every kind of decoder. Without PyTorch, it fails.
import assert from 'node:assert/strict'
import { probePython } from '../../../src/lab/bench/peers/contestants.js'
import { torchCommand } from '../../../src/lab/bench/peers/torch-program.js'
import { withOwnCache } from '../../support/own-cache.js'
import { smallDecoders, withAdapters } from '../../training/model/with-adapters.js'
import { computesAsCompiled, decoders, trainsBesideCompiled } from './beside-compiled.js'
import { missingTorch } from './torch-python.js'

describe('The engine torch', function () {
  this.timeout(300_000)
  before(() => assert.equal(missingTorch, null, `set SKEIN_PYTHON to a Python with PyTorch: ${missingTorch}`))

  for (const [name, model] of Object.entries(decoders))
    it(`computes ${name} as the compiled engine does`, () => computesAsCompiled('torch', model))

  withOwnCache()
  for (const [i, [name, whole]] of Object.entries(smallDecoders).entries()) {
    const baseBits = ([4, 8, 16] as const)[i % 3]
    it(`computes adapters for ${name} in ${baseBits} bits as the compiled engine does`, async () => {
      const { model } = await withAdapters(whole, { baseBits })
      await computesAsCompiled('torch', { ...model, recomputes: i % 2 === 0 })
    })
  }

  it('trains in the same run as a peer with another engine', () => trainsBesideCompiled('torch'))

  it('lends its models to the other trainers of `skein bench peers`', async () => {
    const command = torchCommand(process.env.SKEIN_PYTHON ?? assert.fail(), ['look'])
    assert.match((await probePython(command, new AbortController().signal)).torch, /^2\./)
  })
})
