// Compares the engine `torch` with the compiled one, for every kind of decoder. Without PyTorch, it fails.
import assert from 'node:assert/strict'
import { probePython } from '../../../src/lab/bench/peers/contestants.js'
import { torchCommand } from '../../../src/lab/bench/peers/torch-machines.js'
import { computesAsCompiled, decoders, trainsBesideCompiled } from './beside-compiled.js'
import { missingTorch } from './torch-python.js'

describe('The engine torch', function () {
  this.timeout(300_000)
  before(() => assert.equal(missingTorch, null, `set SKEIN_PYTHON to a Python with PyTorch: ${missingTorch}`))

  for (const [name, model] of Object.entries(decoders))
    it(`computes ${name} as the compiled engine does`, () => computesAsCompiled('torch', model))

  it('trains in the same run as a peer with another engine', () => trainsBesideCompiled('torch'))

  it('lends its models to the other trainers of `skein bench peers`', async () => {
    const command = torchCommand(process.env.SKEIN_PYTHON ?? assert.fail(), ['look'])
    assert.match((await probePython(command, new AbortController().signal)).torch, /^2\./)
  })
})
