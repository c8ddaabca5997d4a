// A machine that is late or far too slow for its team keeps off the link between the clusters.
import assert from 'node:assert/strict'
import { appliedSince, withRecipe } from './swarms.js'

function twoClusters(slowStep = 0.1) {
  const devices = [0.1, 0.1, 0.1, 0.1, slowStep].map((secondsPerStep, i) => ({
    name: `peer-${i}`,
    cluster: i < 2 ? 'lake' : 'meadow',
    secondsPerStep,
  }))
  const run = {
    ...{ inner: { batch: 8, learningRate: 0.002, shareSteps: false }, outer: { aggregate: true } },
    ...{ startPeers: 5, stop: { minutes: 5 } },
  }
  const { swarm, entries } = withRecipe(run, { devices })
  const straggler = swarm.startAll().peer('peer-4')
  const ownUpdates = () => entries('apply').filter(({ worker, parts }) => worker === straggler.id && !parts)
  const setStep = (secondsPerStep: number) =>
    Object.assign(straggler, { device: { ...straggler.device, secondsPerStep } })
  const isInTeam = () =>
    entries('apply')
      .slice(-2)
      .some(({ parts }) => parts?.some(({ worker }) => worker === straggler.id))
  return { swarm, entries, straggler, ownUpdates, setStep, isInTeam }
}

describe('A straggler in a cluster', () => {
  it('sends nothing of its own if it is late once, and is not blamed', async () => {
    const { swarm, entries, straggler, ownUpdates, setStep, isInTeam } = twoClusters()
    await swarm.run(20_000)
    const before = ownUpdates().length
    setStep(4)
    await swarm.run(21_000)
    setStep(0.1)
    await swarm.run(40_000)
    assert.deepEqual(
      entries('refuse').map(({ worker, stale }) => [worker, stale]),
      [[straggler.id, true]],
    )
    assert.deepEqual([ownUpdates().length, entries('expire'), isInTeam()], [before, [], true])
  })

  it('rests between its rounds if a step outlasts those of the others, and returns when it has recovered', async () => {
    const { swarm, ownUpdates, setStep, isInTeam } = twoClusters(5)
    await swarm.run(120_000)
    assert.equal(ownUpdates().length, 2)
    setStep(0.1)
    await swarm.run(240_000)
    assert.ok(isInTeam())
  })

  it('ends its rest when the faster machines of its cluster are gone', async () => {
    const { swarm } = twoClusters(5)
    await swarm.run(15_000)
    for (const name of ['peer-2', 'peer-3']) swarm.crash(name)
    await swarm.run(50_000)
    assert.ok(appliedSince(swarm, 15_000).has('peer-4'))
  })
})
