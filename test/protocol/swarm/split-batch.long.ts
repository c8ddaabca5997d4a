// Workers that split a global batch, overlap training with transfers, and join without a snapshot.

import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import type { SimulationOptions } from '../../../src/lab/simulator/options.js'
import { toyFigures } from '../../../src/lab/simulator/toy-trainer.js'
import { LinkQueues } from '../../../src/protocol/swarmfile/link-queues.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { equalDevices, withRecipe } from './swarms.js'

const inner = { learningRate: 0.002, minLearningRate: 0.001, warmupSteps: 4, split: true, overlap: true }

function splitting(
  count: number,
  changes: Record<string, unknown> = {},
  options: Partial<SimulationOptions> = {},
) {
  const run = { inner, startPeers: count, data: { shards: 1 }, stop: { steps: 150 }, ...changes }
  return withRecipe(run, { devices: equalDevices(count, 1), ...options })
}

async function finished(...setting: Parameters<typeof splitting>) {
  const { swarm, entries } = splitting(...setting)
  await swarm.startAll().run()
  const { ledger, work } = swarm.invariants
  work.checkIntervals(ledger)
  return { swarm, entries, ledger, ms: swarm.of('applied').at(-1)!.at }
}

/** Residential links, on which 1,024 values take as long as the 8.7M adapter parameters of a 360M model. */
const slowLinks = (bytesPerSecond = 1.25e6): Partial<SimulationOptions> => ({
  dimensions: 1024,
  lines: new LinkQueues([{ within: 'lake', bytesPerSecond, latencyMs: 40 }], 8.7e6 / 1024),
})
const compression = { codec: 'int4' }

describe('A split batch', () => {
  it("lets four workers finish in about a third of a single worker's virtual time", async () => {
    const [one, four] = [await finished(1), await finished(4)]
    assert.deepEqual(one.entries('split'), [])
    assert.ok(four.ledger.steps < 154, `${four.ledger.steps} batches`)
    assert.ok(one.ms / four.ms > 2.9, `a speedup of ${one.ms / four.ms}`)
    assert.equal(
      Math.floor(sum(four.swarm.of('applied').map(({ steps, batchShare = 1 }) => steps * batchShare))),
      four.ledger.steps,
    )
  })

  it('weights contributions by their tokens', async () => {
    const devices = equalDevices(2).map((device, i) => ({ ...device, secondsPerStep: 1 + i }))
    const { swarm, entries } = await finished(2, {}, { devices })
    const round = swarm.of('applied').slice(6, 8)
    const batches = round.map(({ steps, batchShare = 1 }) => steps * batchShare)
    for (const [i, { weight }] of entries('apply').slice(6, 8).entries())
      assert.ok(Math.abs(weight - batches[i] / sum(batches)) < 0.05, `${weight} for ${batches}`)
  })

  it("is divided again when a worker joins or leaves, and keeps the user's settings", async () => {
    const { swarm, entries } = splitting(2, {
      startPeers: 1,
      given: ['inner.learningRate', 'inner.weightDecay'],
    })
    swarm.start('peer-0')
    await swarm.run(10_000)
    swarm.start('peer-1')
    await swarm.run(50_000)
    swarm.stop('peer-1')
    await swarm.run()
    const own = swarm.of('batch-share').filter(({ peer }) => peer === 'peer-0')
    assert.deepEqual(
      own.map(({ conversations }) => conversations),
      [5, 8],
    )
    assert.ok(entries('tune').every(({ tuning }) => tuning.innerRate === inner.learningRate))
    const plans = entries('assign').map(({ assignment }) => assignment.plan!)
    assert.deepEqual(plans.find(({ batch }) => batch)?.adamw, {
      beta1: 0.5,
      beta2: 0.95 ** (5 / 8),
      weightDecay: 0.1,
    })
    for (const { intervals } of plans.filter(({ batch }) => !batch))
      assert.ok(intervals.flatMap(Object.values).every(Number.isInteger), 'whole batches begin where rows do')
  })

  it("cuts the founder's long round short when others join, and applies it with weight 1", async () => {
    const { swarm, entries } = splitting(4, { startPeers: 1, stop: { steps: 300 } })
    swarm.start('peer-0')
    await swarm.run(8_000)
    for (const friend of [1, 2, 3]) swarm.start(`peer-${friend}`)
    await swarm.run()
    const [first] = entries('apply')
    const [planned, ...later] = entries('assign').map(({ assignment }) => assignment)
    assert.deepEqual([planned.steps, first.assignment, first.weight], [30, planned.id, 1])
    assert.ok(first.steps < 12, `${first.steps} steps`)
    assert.ok(later.every(({ base, steps }) => base > 0 && steps < 20))
    swarm.invariants.work.checkIntervals(swarm.invariants.ledger)
  })

  it('retunes the outer momentum as soon as the shares even out after a slowdown of the founder', async () => {
    for (const busyMs of [15_000, 25_000, 35_000, 45_000]) {
      const [founder, friend] = equalDevices(2, 1)
      const changes = [
        { atMs: 1_000, factor: 4 },
        { atMs: busyMs, factor: 1 },
      ]
      const { swarm, entries } = splitting(
        2,
        { startPeers: 1 },
        { devices: [{ ...founder, changes }, friend] },
      )
      swarm.start('peer-0')
      await swarm.run(5_000)
      swarm.start('peer-1')
      await swarm.run()
      const evenFrom = entries('split').at(-1)!.index
      const momenta = entries('apply').flatMap(({ index, tuned }) =>
        index > evenFrom ? tuned!.momentum : [],
      )
      assert.ok(momenta.length > 10 && Math.min(...momenta.slice(2)) > 0.3, `after ${busyMs} ms: ${momenta}`)
    }
  })

  it('puts a much slower machine on standby until the faster one leaves', async () => {
    const devices = equalDevices(2).map((device, i) => ({ ...device, secondsPerStep: [3, 0.1][i] }))
    const { swarm } = splitting(2, { replicas: 1, stop: { steps: 120 } }, { devices })
    await swarm.startAll().run(10_000)
    assert.ok(swarm.of('assigned').every(({ worker }) => worker === 'peer-1'))
    swarm.stop('peer-1')
    await swarm.run()
    assert.deepEqual(
      swarm.of('batch-share').map(({ peer, share }) => `${peer} ${share}`),
      ['peer-0 0', 'peer-0 1'],
    )
    assert.equal(swarm.invariants.ledger.finished?.ok, true)
  })
})

describe('On residential links', () => {
  it('overlap keeps a worker training during its transfers', async () => {
    const rateOf = async (overlap: boolean) => {
      const changes = {
        compression,
        replicas: 1,
        localSteps: 16,
        given: ['inner.learningRate', 'localSteps'],
        stop: { steps: 400 },
      }
      const { swarm } = await finished(
        2,
        { ...changes, inner: { ...inner, split: false, overlap } },
        slowLinks(),
      )
      const [first, ...rest] = swarm
        .of('applied')
        .filter(({ worker }) => worker === 'peer-1')
        .slice(3, -1)
      return (1000 * sum(rest.map(({ steps }) => steps))) / (rest.at(-1)!.at - first.at)
    }
    assert.ok((await rateOf(false)) < 0.6)
    assert.ok((await rateOf(true)) > 0.95)
  })

  const short = { compression, stop: { epochs: 'auto' } }
  const withEpochs = (bytesPerSecond?: number) => ({
    ...slowLinks(bytesPerSecond),
    figures: {
      ...toyFigures(runSchema.parse({ inner, data: { shards: 1 } })),
      epochPlan: { steps: 60, auto: 5 },
      realParameters: 8.7e6,
    },
  })

  it('a short run compensates for its long rounds with more epochs, and staleness stays low', async () => {
    const [near, far] = [await finished(3, short, withEpochs(125e6)), await finished(3, short, withEpochs())]
    assert.match(near.ledger.finished!.reason, /^5 epochs/)
    assert.match(far.ledger.finished!.reason, /^8 epochs/)
    assert.ok(
      far
        .entries('apply')
        .slice(6)
        .every(({ staleness }) => staleness <= 2),
    )
  })

  it('a machine whose link would delay the end goes on standby, and fetches no snapshot', async () => {
    const [alone, both] = [
      await finished(1, short, withEpochs()),
      await finished(2, short, withEpochs(0.2e6)),
    ]
    assert.equal(both.swarm.of('batch-share').findLast(({ peer }) => peer === 'peer-1')?.share, 0)
    assert.equal(both.entries('admit').filter(({ replica }) => replica).length, 1)
    assert.ok(both.ms < 1.1 * alone.ms, `${both.ms} against ${alone.ms} virtual ms`)
  })

  it('a machine whose contributions never arrive takes no weight from the other', async () => {
    const { entries } = await finished(2, { compression, stop: { steps: 600 } }, withEpochs(1e3))
    assert.equal(entries('apply').at(-3)?.weight, 1)
  })

  it('a late joiner starts training without a snapshot, and becomes a replica later', async () => {
    const { swarm } = splitting(2, { compression, startPeers: 1, stop: { minutes: 14 } }, slowLinks())
    swarm.start('peer-0')
    await swarm.run(70_000)
    swarm.start('peer-1')
    await swarm.run(80_000)
    assert.equal(swarm.peer('peer-1').memory?.driver.state.worker.now.phase, 'training')
    await swarm.run()
    const joined = swarm.of('joined').filter(({ name }) => name === 'peer-1')
    assert.deepEqual(
      joined.map(({ replica }) => replica),
      [false, true],
    )
    assert.equal(swarm.peer('peer-1').memory?.driver.state.replica?.ledger.finished?.ok, true)
  })
})
