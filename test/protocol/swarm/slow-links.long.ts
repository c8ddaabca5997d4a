// On slow links between clusters, the leader sends sparse updates and leaves out the clusters that would not pay.
import assert from 'node:assert/strict'
import { median, sum } from '../../../src/base/statistics.js'
import type { Device } from '../../../src/lab/simulator/peer.js'
import { presentReplicas } from '../../../src/protocol/core/ledger/ledger.js'
import { LinkQueues } from '../../../src/protocol/swarmfile/link-queues.js'
import { appliedSince, withRecipe } from './swarms.js'

const dimensions = 16_384
/** The toy stands for a model of this many times its size. */
const scale = 64
const secondsPerStep = 0.1

/** One machine in each cluster. */
const scattered = (...slowdowns: number[]): Device[] =>
  slowdowns.map((slowdown, i) => ({
    name: `peer-${i}`,
    cluster: `c${i}`,
    secondsPerStep: slowdown * secondsPerStep,
  }))

/** @param bits what a cluster's link carries for each parameter and step */
function swarmOn(bits: number, devices: readonly Device[], changes: Record<string, unknown> = {}) {
  const link = { between: 'all', perCluster: true, latencyMs: 10 } as const
  const line = { ...link, bytesPerSecond: (bits * scale * dimensions) / 8 / secondsPerStep }
  const run = {
    ...{ inner: { batch: 8, learningRate: 0.002 }, outer: { aggregate: true }, data: { shards: 1 } },
    ...{ compression: { codec: 'auto' }, startPeers: devices.length, stop: { minutes: 2 }, ...changes },
  }
  const { swarm, entries } = withRecipe(run, { devices, dimensions, lines: new LinkQueues([line], scale) })
  const tuning = () => entries('tune').at(-1)!.tuning
  const replicas = () => presentReplicas(swarm.invariants.ledger).map(({ name }) => name)
  return { swarm, entries, line, tuning, replicas }
}

describe('Slow links between clusters', () => {
  it('carry sparse updates to a replica in every cluster, while all workers keep training', async () => {
    const { swarm, entries, tuning, replicas } = swarmOn(0.6, scattered(1, 1, 1, 1, 1, 1))
    await swarm.startAll().run(60_000)
    assert.deepEqual([tuning().codec, tuning().standby, replicas().length], ['sparse', undefined, 6])
    assert.ok(tuning().localSteps <= 10, `${tuning().localSteps}`)
    const steps = sum(entries('apply').map((entry) => entry.steps))
    assert.ok(steps > (0.8 * 6 * 60) / secondsPerStep, `${steps}`)
    // The toy gives all workers the same data, so some updates are taken for copies.
    assert.deepEqual([entries('refuse').filter(({ stale }) => !stale), entries('expire')], [[], []])
  })

  it('give way to dense updates when they recover', async () => {
    const { swarm, entries, line, tuning } = swarmOn(0.6, scattered(1, 1, 1, 1))
    await swarm.startAll().run(30_000)
    assert.notEqual(tuning().codec, 'int2')
    line.bytesPerSecond *= 100
    await swarm.run(60_000)
    assert.deepEqual([tuning().codec, entries('refuse')], ['int2', []])
  })

  it('get sparse updates if they become slow during the run', async () => {
    const { swarm, line, tuning } = swarmOn(20, scattered(1, 1), { stop: { minutes: 4 } })
    await swarm.startAll().run(30_000)
    assert.equal(tuning().codec, 'int2')
    line.bytesPerSecond /= 200
    await swarm.run(200_000)
    assert.deepEqual([tuning().codec, appliedSince(swarm, 180_000).size], ['sparse', 2])
  })

  it('are not blamed for a machine that hangs', async () => {
    const { swarm, tuning } = swarmOn(0.6, scattered(1, 1, 1, 1, 1))
    await swarm.startAll().run(30_000)
    const hanging = swarm.peer('peer-4')
    Object.assign(hanging, { device: { ...hanging.device, secondsPerStep: 1_000 } })
    await swarm.run(90_000)
    assert.ok(tuning().localSteps <= 10 && appliedSince(swarm, 80_000).size === 4, JSON.stringify(tuning()))
  })

  it('put slow clusters on standby, take their replicas, and recall them if the others leave', async () => {
    const { swarm, tuning, replicas } = swarmOn(0.1, scattered(1, 1, 1, 3, 3, 3, 3, 3), {
      stop: { minutes: 3 },
    })
    await swarm.startAll().run(60_000)
    assert.deepEqual(appliedSince(swarm, 50_000), new Set(['peer-0', 'peer-1', 'peer-2']))
    assert.deepEqual(replicas(), ['peer-0', 'peer-1', 'peer-2'])
    assert.equal(swarm.of('batch-share').filter(({ share }) => share === 0).length, tuning().standby?.length)
    for (const name of ['peer-0', 'peer-1', 'peer-2'])
      swarm.handle(swarm.peer(name), { type: 'pause-requested', paused: true })
    await swarm.run(170_000)
    assert.ok([...appliedSince(swarm, 70_000)].length > 0)
  })

  it('lose no more than a round with a cluster', async () => {
    const { swarm, entries } = swarmOn(0.6, scattered(1, 1, 1, 1, 1))
    await swarm.startAll().run(30_000)
    swarm.crash('peer-4')
    await swarm.run()
    assert.equal(swarm.of('run-finished').at(-1)?.ok, true)
    assert.ok(entries('expire').length <= 1)
    assert.equal(appliedSince(swarm, 100_000).size, 4)
  })

  it('are first measured when the last replica to join has the model, so that it starts in its team', async () => {
    const devices = [...scattered(1, 1), { name: 'last', cluster: 'c0', secondsPerStep }]
    const { swarm, entries } = swarmOn(20, devices)
    for (const { name } of devices.slice(0, 2)) swarm.start(name)
    await swarm.run(5_000)
    swarm.start('last')
    await swarm.run(10_000)
    const first = entries('assign').filter(({ window }) => window === 1)
    assert.deepEqual(first.map(({ assignment }) => assignment.team?.rounds.length ?? 0).sort(), [0, 0, 2])
  })

  it('give a late cluster a replica before it trains, if the run is long enough', async () => {
    const devices = scattered(1, 1, 1, 1, 1)
    const { swarm, tuning, replicas } = swarmOn(0.6, devices, { startPeers: 4, stop: { minutes: 4 } })
    for (const { name } of devices.slice(0, 4)) swarm.start(name)
    await swarm.run(20_000)
    swarm.start('peer-4')
    await swarm.run(120_000)
    assert.deepEqual([tuning().codec, replicas().length, appliedSince(swarm, 110_000).size], ['sparse', 5, 5])
  })

  it('are not flooded with short rounds if one cannot meet the deadline that the user has set', async () => {
    const { swarm, entries } = swarmOn(0.1, scattered(1, 1), {
      ...{ localSteps: 10, given: ['inner.learningRate', 'localSteps'] },
      inner: { batch: 8, learningRate: 0.002, overlap: true },
    })
    await swarm.startAll().run(60_000)
    const own = entries('apply').filter(({ worker }) => worker === swarm.peer('peer-0').id)
    assert.ok(median(own.map(({ steps }) => steps)) >= 8)
  })

  it('are measured once every replica has the model, while the workers train on', async () => {
    const { swarm, entries } = swarmOn(0.6, scattered(1, 1, 1, 1))
    await swarm.startAll().run(10_000)
    const first = entries('assign')
      .slice(0, 4)
      .map(({ assignment }) => assignment)
    assert.ok(first.every(({ plan }) => plan?.ahead))
    const steps = first.map(({ id }) => entries('apply').find(({ assignment }) => assignment === id)?.steps)
    assert.deepEqual(new Set(steps), new Set([first[0].steps]))
    const beganAt = swarm.of('assigned')[0].at
    for (const { id } of first) {
      const { at } = swarm.of('contributed').find(({ assignment }) => assignment === id)!
      assert.ok(at - beganAt < 1_100 * secondsPerStep * first[0].steps + 20, `${at - beganAt}`)
    }
  })

  it('keep the codec and the replicas that the user has chosen', async () => {
    const { swarm, entries, replicas } = swarmOn(0.6, scattered(1, 1, 1, 1, 1), {
      compression: { codec: 'int2' },
    })
    await swarm.startAll().run(60_000)
    assert.ok(entries('apply').every(({ codec }) => codec === 'int2'))
    assert.ok(replicas().length === 3 && entries('split').length === 0)
  })
})
