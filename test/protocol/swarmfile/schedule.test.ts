// The length of the learning-rate schedule in local steps.
import assert from 'node:assert/strict'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { scheduledSteps, tokensPerStep } from '../../../src/protocol/swarmfile/schedule.js'

const steps = (run: Parameters<typeof runSchema.parse>[0]) => scheduledSteps(runSchema.parse(run), 64)

describe('The learning-rate schedule', () => {
  it('spans what the stop rule allows: steps, tokens, or versions of one round each', () => {
    assert.equal(steps({ stop: { steps: 700 } }), 700)
    assert.equal(steps({ stop: { tokens: 5_000 } }), 10)
    assert.equal(steps({ localSteps: 20, stop: { versions: 18 } }), 360)
  })

  it('does not count tokens for the steps that PALSGD takes without a gradient', () => {
    const pull = { probability: 0.2 }
    assert.equal(tokensPerStep(innerSchema.parse({ batch: 8, pull }), 100), 640)
    assert.equal(steps({ inner: { batch: 8, pull }, stop: { tokens: 4_096 } }), 10)
  })
})
