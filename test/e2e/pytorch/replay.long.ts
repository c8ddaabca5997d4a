// The gradient of a step with replay is the one that PyTorch derives from the whole KL divergence.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { writePeft } from '../../../src/peer/pretrained/peft.js'
import { writePretrained } from '../../../src/peer/pretrained/pretrained.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { viewOf } from '../../../src/protocol/vectors/layout.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { generateReplay } from '../../../src/training/engine/generation/replay-writer.js'
import { openEngine } from '../../../src/training/engine/open-engine.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { lazy, toPretrained } from '../../../src/training/model/pretrained/tensors.js'
import { Workplace } from '../../cli/processes.js'
import { withOwnCache } from '../../support/own-cache.js'
import { batchWith, data, row, script, weight } from '../../training/engine/replayed.js'
import { relativeDifference } from '../../training/model/backend.js'
import { withAdapters } from '../../training/model/with-adapters.js'
import { helper, runPython } from './environment.js'

const choice = modelSchema.parse({ kind: 'llama', preset: 'nano', width: 32, context: 12 })
const vocabulary = 256

describe('A step with replay', () => {
  const place = new Workplace()
  withOwnCache()
  after(() => place.remove())

  for (const on of ['onnx-cpu', 'torch'])
    it(`has the gradient of PEFT on ${on}, to 1e-4`, async () => {
      const whole = llama(resolveLlama(choice, vocabulary), row)
      const { decoder } = whole
      const { model, adapter, theta, frozen } = await withAdapters(whole)
      const [base, peft] = ['base', 'peft'].map((name) => join(place.folder, on, name))
      await writePretrained(
        base,
        { model: choice, vocabulary, tensors: toPretrained(frozen, decoder).map(lazy) },
        { tokenizer: byteTokenizer },
      )
      await writePeft(peft, { adapter, theta }, decoder, {}, { tokenizer: byteTokenizer })
      const engine = await openEngine(
        { engine: on, device: null, threads: 1 },
        { model, options: innerSchema.parse({}), batch: 2 },
      )
      const [replayed] = await generateReplay(engine, script, () => {})
      const { gradient } = await engine.train(theta, freshInner(theta.length)).gradient(batchWith([replayed]))
      const job = { weight, data: data.map((one) => [...one]), replayed: [...replayed.tokens] }
      const theirs = JSON.parse(runPython([helper('replay.py'), base, peft, JSON.stringify(job)]))
      const largest = Math.max(
        ...model.layout.tensors.map((one) => relativeDifference(viewOf(gradient, one), theirs[one.name])),
      )
      console.log(`    largest difference: ${largest.toPrecision(2)}`)
      assert.ok(largest < 1e-4)
    })
})
