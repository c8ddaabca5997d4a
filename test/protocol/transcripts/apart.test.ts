// Golden transcripts of peers that train without a leader. See transcripts.test.ts for how to regenerate them.
import assert from 'node:assert/strict'
import { trio } from '../swarm/swarms.js'
import { assertGolden, pass, Scene, untilVoters, versionOf } from './scene.js'

describe('The transcript', () => {
  it('of two friends, one of whose machines is away overnight', async () => {
    const scene = new Scene(
      'Two friends, one of whom is the only voter: her machine dies and is back the next day.',
      {
        devices: trio.slice(0, 2),
        changes: {
          apart: 'train',
          merge: 'average',
          startPeers: 2,
          localSteps: 200,
          stop: { versions: 600 },
        },
      },
    )
    await scene.before('alice and bob have trained for a while; she is the only voter', async (swarm) => {
      swarm.startAll()
      await swarm.runUntil(() => versionOf(swarm, 'bob') >= 2)
    })
    await scene.before('her machine dies', async (swarm) => swarm.crash('alice'))
    await scene.show('bob finds no leader and trains on his own', async (swarm) => {
      await swarm.runUntil(() => swarm.of('apart').length > 1)
    })
    await scene.before('the night passes', pass(8 * 3_600_000))
    await scene.show('alice is back: bob gets a turn to merge what he learned', async (swarm) => {
      swarm.start('alice')
      const isBack = () => swarm.of('applied').some(({ apart }) => apart !== undefined)
      await swarm.runUntil(isBack, swarm.clock.now + 600_000)
    })
    assertGolden('two-friends', scene)
  })

  it('of three peers whose links fail for a night', async () => {
    const scene = new Scene(
      'Three peers lose each other for a night. Each trains on, and the run merges all three.',
      {
        changes: { apart: 'train', merge: 'average', localSteps: 100, stop: { versions: 100_000 } },
      },
    )
    const merged = () => scene.swarm.of('applied').filter(({ apart }) => apart !== undefined)
    await scene.before('alice, bob and carol train, and all three vote', untilVoters(3))
    await scene.before('their links fail', (swarm) => {
      for (const { name } of trio) swarm.cut(name)
    })
    await scene.before('the night passes, shortened to half an hour', pass(1_800_000))
    await scene.show(
      'the links are back: they elect a leader, and take turns to merge what they learned',
      async (swarm) => {
        for (const { name } of trio) swarm.mend(name)
        await swarm.runUntil(() => merged().length === 3, swarm.clock.now + 600_000)
      },
    )
    assert.deepEqual(
      merged()
        .map(({ worker }) => worker)
        .sort(),
      ['alice', 'bob', 'carol'],
    )
    assertGolden('three-peers-apart', scene)
  })
})
