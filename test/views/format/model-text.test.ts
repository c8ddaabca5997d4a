// What views call the model of a run.

import assert from 'node:assert/strict'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { modelFacts } from '../../../src/views/format/model-text.js'

describe('The name of a model', () => {
  const model = { kind: 'llama', preset: 'smol-135m', width: 32 }

  it('is that of the base, with how it is trained', () => {
    const config = runSchema.parse({ model, adapter: {}, data: { at: 'home' } })
    assert.deepEqual(modelFacts(config, 'chat'), ['chat', 'adapters', 'private'])
  })

  it('is that of a preset only if the model has its sizes', () => {
    assert.deepEqual(modelFacts(runSchema.parse({})), ['mini'])
    assert.deepEqual(modelFacts(runSchema.parse({ model })), ['llama'])
  })
})
