// As many peers as a leader admits, flat and in clusters. Each run takes minutes.
import assert from 'node:assert/strict'
import { maxMembers } from '../../../src/protocol/core/ledger/crowd.js'
import { crowdOf, describeGrowth } from '../../protocol/swarm/crowds.js'
import { assertWholeRun, hierarchy, latestMs } from '../../protocol/swarm/hierarchies.js'

describeGrowth(50, maxMembers, 6)

describe(`A crowd of ${maxMembers} in ten clusters`, () => {
  it('trains with everyone, loses no report, and ends for everyone', async () => {
    const changes = {
      ...{ localSteps: 20, data: { shards: 10 }, outer: { bufferSize: 100 } },
      ...{ stop: { versions: 30 }, validation: { everyVersions: 100 } },
      hierarchy: { contributions: 100, outer: { bufferSize: 10, momentum: 0.5 } },
    }
    const run = await hierarchy({ devices: crowdOf(maxMembers, 10), changes })
      .startAll()
      .run(latestMs)
    assertWholeRun(run, changes.stop.versions)
    for (const [name, { invariants }] of run.clusters) {
      const { members, term } = invariants.ledger
      const trained = [...members.values()].filter(({ contributions }) => contributions > 0)
      assert.deepEqual([term, trained.length], [1, maxMembers / 10], name)
    }
  })
})
