// A slow machine or link is put on standby only after several measurements, and returns once it has recovered.

import assert from 'node:assert/strict'
import type { SimulationOptions } from '../../../src/lab/simulator/options.js'
import type { Device } from '../../../src/lab/simulator/peer.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { toyFigures } from '../../../src/lab/simulator/toy-trainer.js'
import { LinkQueues } from '../../../src/protocol/swarmfile/link-queues.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { appliedSince, withRecipe } from './swarms.js'

const inner = { learningRate: 0.002, minLearningRate: 0.001, warmupSteps: 4, split: true, overlap: true }
const data = { shards: 1 }
const figures = { ...toyFigures(runSchema.parse({ inner, data })), epochPlan: { steps: 120, auto: 5 } }
const twoMinutes = 120_000

/** A fine-tune that takes one machine ten minutes. */
function pair(
  own: Partial<Record<'founder' | 'friend', Partial<Device>>>,
  options: Partial<SimulationOptions> = {},
  startPeers = 2,
) {
  const devices = (['founder', 'friend'] as const).map((name) => ({
    name,
    cluster: 'lake',
    secondsPerStep: 1,
    ...own[name],
  }))
  const run = {
    inner,
    data,
    startPeers,
    replicas: 1,
    compression: { codec: 'int4' },
    stop: { epochs: 'auto' },
  }
  return withRecipe(run, { devices, figures, ...options })
}

const slow = (factor: number, fromMs: number, untilMs: number): Partial<Device> => ({
  changes: [
    { atMs: fromMs, factor },
    { atMs: untilMs, factor: 1 },
  ],
})

/** Links of 100 Mbit/s for contributions of 4 MB, on which transfers take `factorOf` times as long. */
function links(
  factorOf: (sender: string, nowMs: number, bytes: number) => number,
): Partial<SimulationOptions> {
  const lines = new LinkQueues([{ within: 'lake', bytesPerSecond: 12.5e6, latencyMs: 20 }], 8e6 / 1024)
  const carryMs = lines.carryMs.bind(lines)
  lines.carryMs = (from, to, bytes, nowMs) =>
    carryMs(from, to, bytes * factorOf(from.name, nowMs, bytes), nowMs)
  return { dimensions: 1024, lines }
}

function firstUploadTakes(factor: number): Partial<SimulationOptions> {
  let uploads = 0
  return links((sender, _, bytes) => (sender === 'friend' && bytes > 0 && ++uploads === 1 ? factor : 1))
}

const standbys = (swarm: SimulatedSwarm): string[] =>
  swarm.of('batch-share').flatMap(({ peer, share }) => (share === 0 ? peer : []))

async function joinedAt(atMs: number, own: Parameters<typeof pair>[0]) {
  const { swarm, entries } = pair(own, {}, 1)
  swarm.start('founder')
  await swarm.run(atMs)
  swarm.start('friend')
  await swarm.run(atMs + 10_000)
  return { swarm, entries }
}

describe('Standby', () => {
  it('is not triggered by one stalled round', async () => {
    const { swarm, entries } = pair({})
    await swarm.startAll().run(1)
    // The slowdown begins after the calibration, and before the first round.
    Object.assign(swarm.peer('friend').device, slow(1000, 0, 30_000))
    await swarm.run(60_000)
    const speeds = entries('apply').map(({ speed }) => speed)
    assert.ok(Math.min(...speeds) < Math.max(...speeds) / 25, `${speeds}`)
    assert.deepEqual(standbys(swarm), [])
  })

  it('is not triggered by one stalled transfer if a benchmark shows that the link is fast', async () => {
    const { swarm } = pair(
      { friend: { secondsPerStep: 10 } },
      { ...firstUploadTakes(170), figures: { ...figures, realParameters: 8e6 } },
    )
    await swarm.startAll().run(twoMinutes)
    const { times } = swarm.peer('founder').memory!.driver.state.lead!
    assert.ok(times.benchmarks.get(swarm.peer('friend').id)?.retry)
    assert.deepEqual(standbys(swarm), [])
    assert.ok(appliedSince(swarm, 90_000).has('friend'))
  })

  for (const name of ['founder', 'friend'])
    it(`ends within two minutes after the ${name}'s processor has recovered`, async () => {
      const { swarm } = pair({ [name]: slow(40, 20_000, 240_000) })
      await swarm.startAll().run(240_000 + twoMinutes)
      assert.deepEqual(standbys(swarm), [name])
      assert.ok(appliedSince(swarm, 240_000).has(name))
    })

  it('lasts while only the uplink is slow, and ends within two minutes after it has recovered', async () => {
    const { swarm } = pair(
      { friend: { secondsPerStep: 5 } },
      links((sender, nowMs) => (sender === 'friend' && nowMs < 200_000 ? 100 : 1)),
    )
    await swarm.startAll().run(200_000 + twoMinutes)
    assert.deepEqual(standbys(swarm), ['friend'])
    assert.ok(appliedSince(swarm, 200_000).has('friend'))
  })

  it('costs no time or data for a machine that stays 300 times slower', async () => {
    const alone = pair({}, {}, 1).swarm
    alone.start('founder')
    await alone.run()
    let benchmarks = 0
    const trace: SimulationOptions['trace'] = ({ event }) => {
      if (event.type === 'steps-timed') benchmarks++
    }
    const { swarm } = pair({ friend: { secondsPerStep: 300 } }, { trace })
    await swarm.startAll().run()
    assert.ok(benchmarks >= 3, `${benchmarks} benchmarks`)
    assert.deepEqual(standbys(swarm), ['friend'])
    assert.ok(swarm.of('assigned').every(({ worker }) => worker === 'founder'))
    const [together, single] = [swarm, alone].map((one) => one.of('run-finished')[0].at)
    assert.ok(together < 1.005 * single, `${together} against ${single} virtual ms`)
  })
})

describe('Rounds that were lengthened for a slow link', () => {
  it('become short again as soon as the link has recovered', async () => {
    const { swarm, entries } = pair({}, firstUploadTakes(300))
    await swarm.startAll().run(2 * twoMinutes)
    const [usual, long, last] = entries('tune').map(({ tuning }) => tuning.localSteps)
    assert.ok(long > 4 * usual && last === usual, `${[usual, long, last]}`)
  })
})

describe('A busy processor', () => {
  it('is not taken for a slow link', async () => {
    const { swarm, entries } = pair({ friend: { overheads: { contributingMs: 20_000, outerStepMs: 0 } } })
    await swarm.startAll().run()
    assert.deepEqual(standbys(swarm), [])
    assert.ok(entries('tune').every(({ tuning }) => tuning.epochFactor === undefined))
  })
})

describe("The founder's long round", () => {
  it("ends early even if the joiner is too slow to change the founder's share", async () => {
    const { entries } = await joinedAt(5_000, { friend: { secondsPerStep: 8 } })
    assert.equal(entries('split')[0].batch.share, 1)
    assert.deepEqual([entries('apply')[0].steps < 8, entries('apply')[0].weight], [true, 1])
  })

  it('is reassigned to a joiner that is 300 times faster', async () => {
    const { swarm, entries } = await joinedAt(5_000, { founder: { secondsPerStep: 300 } })
    assert.deepEqual(
      swarm.of('assigned').map(({ worker }) => worker),
      ['founder', 'friend'],
    )
    assert.equal(entries('assign')[1].assignment.position, 0)
  })
})
