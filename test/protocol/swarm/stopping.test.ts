// Voters that are stopped one by one leave a run that can go on.
import assert from 'node:assert/strict'
import { appliedSince, simulate, votersOf } from './swarms.js'

describe('With one of three voters lost', () => {
  for (const [role, stopped, last] of [
    ['leader', 'alice', 'bob'],
    ['follower', 'bob', 'alice'],
  ])
    it(`a ${role} that is stopped stays until the last voter can go on alone`, async () => {
      const swarm = simulate({ changes: { stop: { versions: 1_000 } } }).startAll()
      await swarm.run(10_000)
      assert.equal(votersOf(swarm).length, 3)
      swarm.crash('carol')
      await swarm.run(12_000)
      swarm.stop(stopped)
      await swarm.run(16_000)
      assert.deepEqual([swarm.peer(stopped).outcome, votersOf(swarm)], ['stopped', [last]])
      await swarm.run(30_000)
      assert.deepEqual([...appliedSince(swarm, 16_000)], [last])
    })
})
