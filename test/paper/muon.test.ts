// Muon (Jordan et al., with the scale of arXiv 2502.16982) in training steps, against the rule written out.
import assert from 'node:assert/strict'
import type { MakeEngine } from '../../src/engine/checks/self-check.js'
import { openBackend } from '../../src/engine/eager/backends.js'
import { eagerEngine } from '../../src/engine/eager/eager.js'
import { deviceEngine } from '../../src/engine/onnx/device-engine.js'
import { hostEngine } from '../../src/engine/onnx/host-engine.js'
import { distanceFromMuon, muonModels, muonOptions } from './muon-oracle.js'

const engines: Readonly<Record<string, MakeEngine>> = {
  'onnx-cpu': (model, options) => hostEngine(model, options, 1),
  wasm: async (model, options) => eagerEngine(await openBackend('wasm', 1), model, options),
  'the programs for a GPU, executed by the CPU': (model, options) =>
    deviceEngine('cpu' as 'cuda', model, options, 0),
}

describe('Muon: theta <- (1 - rate decay) theta - rate 0.2 sqrt(larger side) NewtonSchulz5(Nesterov momentum)', () => {
  before(() => openBackend('cpu', 1))

  for (const [engine, make] of Object.entries(engines))
    it(`moves q, k, v and the other matrices of blocks one by one, and AdamW the rest, on ${engine}`, async () => {
      for (const model of muonModels) {
        const distance = await distanceFromMuon(await make(model, muonOptions), model)
        assert.ok(distance < 1e-4, `a ${model.kind} is ${distance} of a step away`)
      }
    })
})
