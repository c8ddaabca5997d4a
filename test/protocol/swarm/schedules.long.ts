// Schedules of faults: random ones, and those that once caused problems.
import assert from 'node:assert/strict'
import { parts } from './parts.js'
import { itHoldsOfAnySchedule, replay, type Schedule } from './schedules.js'
import { outcomes } from './swarms.js'

describe('Any schedule of crashes, partitions, stalls, losses and delays', () => {
  itHoldsOfAnySchedule(parts(1, 8))

  it('readmits a peer after all voters that it knew are gone', async () => {
    const plan: Schedule = {
      seed: 1,
      replicas: 3,
      loss: 0,
      duplication: 0,
      jitterMs: 300,
      grace: 'auto',
      faults: [
        { afterMs: 340, fault: { what: 'stop', who: 'bob', forMs: 4_084 } },
        { afterMs: 1_951, fault: { what: 'crash', who: 'alice', forMs: 3_507, wiped: true } },
        { afterMs: 0, fault: { what: 'stop-all', forMs: 0 } },
      ],
    }
    assert.equal(outcomes((await replay(plan)).swarm).bob, 'finished')
  })

  it('produces the same run again for the same schedule', async () => {
    const plan: Schedule = {
      seed: 7,
      replicas: 2,
      loss: 0.2,
      duplication: 0.1,
      jitterMs: 300,
      grace: 'auto',
      faults: [
        { afterMs: 1_700, fault: { what: 'crash', who: 'alice', forMs: 400, wiped: false } },
        { afterMs: 900, fault: { what: 'crash', who: 'carol', forMs: 12_000, wiped: true } },
        { afterMs: 0, fault: { what: 'stop-all', forMs: 100 } },
      ],
    }
    assert.deepEqual((await replay(plan)).swarm.reports, (await replay(plan)).swarm.reports)
  })
})
