// Users pause and continue their peers, in virtual time.

import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { outcomes, simulate, trio } from './swarms.js'

const endless = { stop: { versions: 100_000 } }
const recipe = { recipe: 'auto', given: ['inner.learningRate'] }
const names = trio.map(({ name }) => name)

function setPaused(swarm: SimulatedSwarm, paused: boolean, ...peers: string[]): void {
  for (const name of peers) swarm.handle(swarm.peer(name), { type: 'pause-requested', paused })
}

/** Runs for `forMs`, and returns the peers that completed a round in that time. */
async function training(swarm: SimulatedSwarm, forMs: number): Promise<string[]> {
  const before = swarm.of('contributed').length
  await swarm.run(swarm.clock.now + forMs)
  return [
    ...new Set(
      swarm
        .of('contributed')
        .slice(before)
        .map(({ peer }) => peer),
    ),
  ].sort()
}

describe('A paused peer', () => {
  const kinds = {
    'a single voter': { replicas: 1 },
    'synchronous rounds': { grace: 'all' },
    'rounds ahead': { roundsAhead: 1 },
    teams: { ...recipe, outer: { aggregate: true } },
    'a split batch': {
      ...recipe,
      data: { shards: 1 },
      inner: { learningRate: 0.002, split: true, overlap: true },
    },
  }
  for (const [kind, changes] of Object.entries(kinds))
    it(`leaves the training to the others and comes back, as leader or not, with ${kind}`, async () => {
      const swarm = await simulate({
        changes: {
          ...endless,
          ...changes,
          localSteps: 10,
          ...('given' in changes && { given: [...changes.given, 'localSteps'] }),
        },
      })
        .startAll()
        .run(7_300)
      for (const paused of [['alice'], ['bob'], names]) {
        setPaused(swarm, true, ...paused)
        assert.deepEqual(
          await training(swarm, 15_000),
          names.filter((name) => !paused.includes(name)),
        )
        setPaused(swarm, false, ...paused)
        assert.deepEqual(await training(swarm, 6_000), names)
      }
      assert.deepEqual([...new Set(swarm.of('expired').map(({ reason }) => reason))], ['paused by its user'])
      assert.deepEqual([swarm.of('leader').length, swarm.of('left')], [1, []])
      swarm.invariants.work.checkIntervals(swarm.invariants.ledger)
    })

  it('restarts its round if it is unpaused before the leader learns of the pause', async () => {
    const swarm = await simulate({ changes: endless }).startAll().run(7_300)
    for (const paused of [true, false]) setPaused(swarm, paused, ...names)
    assert.deepEqual(await training(swarm, 3_000), names)
    assert.deepEqual(swarm.of('expired'), [])
  })

  it('stays paused under a new leader and without one, but not after a restart', async () => {
    const swarm = await simulate({ changes: { ...endless, apart: 'train' } })
      .startAll()
      .run(10_000)
    setPaused(swarm, true, 'bob')
    swarm.crash('alice')
    assert.deepEqual(await training(swarm, 6_000), ['carol'])
    swarm.cut('bob')
    await training(swarm, 40_000)
    assert.ok(swarm.of('apart').every(({ peer }) => peer !== 'bob'))
    swarm.mend('bob')
    swarm.crash('bob')
    swarm.start('bob')
    assert.deepEqual(await training(swarm, 30_000), ['bob', 'carol'])
  })

  it('finishes with the run', async () => {
    const swarm = await simulate().startAll().run(2_000)
    setPaused(swarm, true, 'alice', 'carol')
    assert.deepEqual(Object.values(outcomes(await swarm.run())), ['finished', 'finished', 'finished'])
  })
})
