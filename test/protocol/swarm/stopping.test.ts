// Voters that are stopped one by one leave a run that can go on.
import assert from 'node:assert/strict'
import { appliedSince, equalDevices, simulate, votersOf } from './swarms.js'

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

describe('A voter that was away while all peers that it knew left', () => {
  it('trains again under a leader that it has never met', async () => {
    const swarm = simulate({ devices: equalDevices(4, 0.5), changes: { stop: { versions: 1_000 } } })
    for (const name of ['peer-0', 'peer-1', 'peer-2']) swarm.start(name)
    await swarm.run(10_000)
    assert.ok(votersOf(swarm).includes('peer-2'))
    swarm.crash('peer-2')
    await swarm.run(22_000)
    swarm.start('peer-3')
    await swarm.run(32_000)
    swarm.stop('peer-0')
    await swarm.run(36_000)
    swarm.stop('peer-1')
    await swarm.run(40_000)
    assert.deepEqual(votersOf(swarm), ['peer-3'])
    // A simulated peer keeps its connections until its process is gone.
    for (const name of ['peer-0', 'peer-1']) swarm.crash(name)
    swarm.start('peer-2')
    await swarm.run(60_000)
    assert.equal(swarm.state('peer-2').leader, null, 'nobody has vouched for the leader')
    await swarm.run(90_000)
    assert.ok(appliedSince(swarm, 40_000).has('peer-2'))
  })
})
