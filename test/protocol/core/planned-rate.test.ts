// The leader takes the learning rate from the founder's plan. A run of an earlier release has none.

import assert from 'node:assert/strict'
import type { PeerSetup } from '../../../src/protocol/core/state.js'
import { arrive, Driven, founder, join, other, setupOf } from './driven.js'

/** The peak learning rate of a founder that trains alone, and after a second machine has joined. */
function ratesWith(changes: Partial<PeerSetup>): (number | undefined)[] {
  const driven = new Driven({ ...setupOf(founder, { recipe: 'auto', replicas: 1 }), ...changes }).start(other)
  const rate = () => driven.lead.proposed.tuned?.tuning.innerRate
  const alone = rate()
  join(driven, other)
  arrive(driven, founder)
  assert.equal(driven.lead.proposed.tuned?.tuning.bufferSize, 2)
  return [alone, rate()]
}

describe('The learning rate of a run', () => {
  const plan = { learningRate: 0.02, shortRun: 1e9, lengthPower: 0.5, sequentialSteps: 0 }

  it('is that of its plan, adapted to the machines', () =>
    assert.deepEqual(ratesWith({ plan }), [0.02, 0.023]))

  it('stays as it is in the ledger if the run has no plan', () => {
    const [alone, together] = ratesWith({ keepsRate: true })
    assert.equal(together, alone)
  })
})
