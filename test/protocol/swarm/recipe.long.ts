// Runs with a recipe in virtual time: the leader retunes as workers change, aligns their rounds and plans the end.
import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import { LinkQueues } from '../../../src/protocol/swarmfile/link-queues.js'
import { equalDevices, simulate, withRecipe } from './swarms.js'

describe('A run with a recipe', () => {
  it('is tuned again when workers join and leave, and not in between', async () => {
    const { swarm, entries } = withRecipe(
      { startPeers: 1, replicas: 1, stop: { minutes: 1 } },
      { devices: equalDevices(3) },
    )
    swarm.start('peer-0')
    await swarm.run(10_000)
    for (const name of ['peer-1', 'peer-2']) swarm.start(name)
    await swarm.run(30_000)
    for (const name of ['peer-1', 'peer-2']) swarm.stop(name)
    await swarm.run()
    const tuned = entries('tune')
    const sizes = tuned.map(({ tuning }) => tuning.bufferSize).filter((size) => size !== 2)
    assert.deepEqual(sizes, [1, 3, 1])
    assert.deepEqual([tuned.at(-1)?.tuning.outerRate, tuned.at(-1)?.tuning.momentum], [1, 0])
    assert.match(
      tuned.findLast(({ tuning }) => tuning.bufferSize === 3)?.reason ?? '',
      /3 workers count as 3\.0 .*you set run\.inner\.learningRate/,
    )
  })

  it('applies plain gradients at the scheduled inner learning rate', async () => {
    const { swarm, entries } = withRecipe({
      given: ['inner.learningRate', 'inner.method', 'localSteps'],
      inner: { method: 'gradient', learningRate: 0.05, warmupSteps: 2 },
      localSteps: 1,
      stop: { versions: 30 },
    })
    await swarm.startAll().run()
    const applied = entries('apply')
    assert.equal(Math.max(...applied.map(({ learningRate = Infinity }) => learningRate)), 0.05)
    assert.ok(applied.every(({ tuned, weight }) => tuned === undefined && weight === 1))
    assert.equal(swarm.of('tuned')[0].outer, undefined)
  })

  it('is retuned at growing intervals if speeds fluctuate', async () => {
    const devices = equalDevices(2).map((device, seed) => ({ ...device, jitter: { spread: 1, seed } }))
    const { swarm, entries } = withRecipe({ startPeers: 2, stop: { minutes: 2 } }, { devices })
    await swarm.startAll().run()
    const { length } = entries('tune')
    assert.ok(length > 2 && length <= 2 + Math.log2(swarm.invariants.ledger.window), String(length))
  })

  it('keeps rounds aligned despite noisy step times, with one momentum update per grace window', async () => {
    const devices = [0.1, 0.15, 0.3, 0.5].map((secondsPerStep, i) => ({
      ...{ name: `peer-${i}`, cluster: 'lake', secondsPerStep, jitter: { spread: 0.33, seed: i } },
    }))
    const { swarm, entries } = withRecipe({ startPeers: 4, stop: { minutes: 1 } }, { devices })
    await swarm.startAll().run()
    const applied = entries('apply')
    const late = applied.filter(({ staleness }) => staleness > 3)
    assert.ok(late.length < 0.1 * applied.length, `${late.length} of ${applied.length} missed their window`)
    const windows = new Set(entries('assign').map(({ window }) => window)).size
    const milestones = applied.filter(({ tuned }) => tuned?.isMilestone).length
    assert.ok(milestones <= windows && milestones >= windows - 2, `${milestones} in ${windows} windows`)
    const expected = new Map(entries('assign').map(({ assignment }) => [assignment.id, assignment.steps]))
    const differences = applied.map(({ assignment, steps }) => steps - (expected.get(assignment) ?? 0))
    assert.ok(Math.min(...differences) < 0 && Math.max(...differences) > 0, 'steps follow the clock')
  })

  it('reassigns the data that timed rounds leave unread, with more workers than shards', async () => {
    const changes = { startPeers: 5, data: { shards: 1 }, stop: { minutes: 0.5 } }
    const { swarm } = withRecipe(changes, { devices: equalDevices(5) })
    await swarm.startAll().run()
    const { shards, steps } = swarm.invariants.ledger
    assert.ok(shards[0].reserved < steps + 100, `${shards[0].reserved} reserved for ${steps} steps`)
  })

  it('does not wait for a worker on a slow link, and gives its stale contributions little weight', async () => {
    const devices = [...equalDevices(3), { name: 'far', cluster: 'meadow', secondsPerStep: 0.1 }]
    const lines = new LinkQueues([{ between: ['lake', 'meadow'], bytesPerSecond: 16, latencyMs: 40 }])
    const changes = { startPeers: 4, stop: { minutes: 1 } }
    const { swarm, entries } = withRecipe(changes, { devices, lines })
    // The nearby peers join first, so that they become the replicas.
    for (const { name } of equalDevices(3)) swarm.start(name)
    await swarm.run(500)
    swarm.start('far')
    await swarm.run()
    const of = (name: string) => entries('apply').filter(({ worker }) => worker === swarm.peer(name).id)
    assert.ok(sum(of('peer-0').map(({ steps }) => steps)) > 0.95 * 600)
    assert.ok(
      of('far').length > 5 &&
        of('far')
          .slice(2)
          .every(({ weight }) => weight < 0.15),
    )
    assert.ok(
      of('peer-0')
        .slice(-10, -3)
        .every(({ weight }) => Math.abs(weight - 1 / 3) < 0.02),
    )
  })

  it('gives all workers on slow links together at most the weight of one worker', async () => {
    const far = equalDevices(6).map((device) => ({
      ...device,
      name: `far-${device.name}`,
      cluster: 'meadow',
    }))
    const lines = new LinkQueues([{ between: ['lake', 'meadow'], bytesPerSecond: 60, latencyMs: 40 }])
    const changes = {
      given: ['inner.learningRate', 'localSteps'],
      startPeers: 7,
      replicas: 1,
      stop: { minutes: 0.5 },
    }
    const { swarm, entries } = withRecipe(changes, { devices: [...equalDevices(1), ...far], lines })
    await swarm.startAll().run()
    const theirs = entries('apply').filter(({ worker }) => worker !== swarm.peer('peer-0').id)
    assert.ok(theirs.length > 18)
    assert.ok(sum(theirs.slice(-6).map(({ weight }) => weight)) <= 1.1)
  })

  it('gives most of the weight to one fast worker among many slow ones', async () => {
    const devices = equalDevices(8, 0.2).map((device, i) =>
      i === 3 ? { ...device, secondsPerStep: 0.02 } : device,
    )
    const { swarm, entries } = withRecipe({ startPeers: 8, replicas: 1, stop: { minutes: 0.3 } }, { devices })
    await swarm.startAll().run()
    const [, , { weight, steps }] = entries('apply').filter(
      ({ worker }) => worker === swarm.peer('peer-3').id,
    )
    assert.ok(steps >= 95 && Math.abs(weight - 1 / 1.7) < 0.01, `${steps} steps with a weight of ${weight}`)
  })

  it('decays the learning rate towards its time limit, even if the limit and the leader change', async () => {
    const { swarm } = withRecipe({ stop: { minutes: 1 } })
    const rateAt = (ms: number) => swarm.of('assigned').findLast(({ at }) => at <= ms)?.learningRate ?? 0
    await swarm.startAll().run(45_000)
    assert.equal(rateAt(20_000), 0.05)
    assert.ok(rateAt(45_000) < 0.026)
    swarm.ask('alice', { minutes: 2.5 })
    await swarm.run(58_000)
    // The rate rises again over a tenth of the 105 s that are left.
    assert.ok(rateAt(50_000) > rateAt(45_000) && rateAt(50_000) < 0.04, String(rateAt(50_000)))
    assert.equal(rateAt(58_000), 0.05)
    swarm.crash('alice')
    await swarm.run()
    assert.ok(rateAt(150_000) < 0.002, String(rateAt(150_000)))
    const last = swarm.of('applied').at(-1)?.at ?? 0
    assert.ok(last > 149_000 && last < 151_000, `the last contribution counted at ${last} ms`)
  })

  it('takes exactly its step limit with a single worker, and gives the same digest at any speed', async () => {
    const run = async (secondsPerStep: number) => {
      const { swarm } = withRecipe(
        { startPeers: 1, stop: { steps: 100 } },
        { devices: equalDevices(1, secondsPerStep) },
      )
      await swarm.startAll().run()
      return [swarm.of('applied').map(({ steps }) => steps), swarm.of('digest').at(-1)?.digest]
    }
    const fast = await run(0.01)
    assert.deepEqual(fast[0], [30, 30, 30, 10])
    assert.deepEqual(await run(0.7), fast)
  })

  it('respects the buffer size N and the local steps that the user set', async () => {
    const given = ['inner.learningRate', 'localSteps', 'outer.bufferSize']
    const { swarm, entries } = withRecipe({ given, outer: { bufferSize: 2 } })
    await swarm.startAll().run()
    for (const { version, weight, tuned, steps } of entries('apply'))
      assert.deepEqual([weight, tuned?.isMilestone, steps <= 10], [0.5, version % 2 === 0, true])
  })

  it('also decays the learning rate of a peer without a leader', async () => {
    const rates: number[] = []
    const { swarm } = withRecipe(
      { replicas: 1, apart: 'train', stop: { minutes: 1 } },
      {
        trace: ({ peer, effects }) => {
          for (const effect of effects)
            if (peer === 'bob' && effect.type === 'train-apart') rates.push(effect.round.plan?.rates.to ?? 1)
        },
      },
    )
    await swarm.startAll().run(5_000)
    swarm.crash('alice')
    await swarm.run(70_000)
    assert.ok(rates[0] > 0.04 && (rates.at(-1) ?? 1) < 0.01, rates.join())
  })
})

describe('A run without a recipe', () => {
  const warnings = async (workers: number, outer: object) => {
    const swarm = simulate({ devices: equalDevices(workers), changes: { startPeers: workers, outer } })
    await swarm.startAll().run()
    return swarm.of('warning').map(({ message }) => message)
  }

  it('is warned once if N is far from the number of workers', async () => {
    const [[few, ...others], [many]] = [await warnings(1, {}), await warnings(4, { bufferSize: 2 })]
    assert.match(few, /^run\.outer\.bufferSize is 4, but 1 worker trains, .*run\.recipe: auto/)
    assert.match(many, /is 2, but 4 workers train, so the model moves too far/)
    assert.deepEqual(others, [])
  })

  it('is not warned if N is near the number of workers, or if its outer optimizer has no buffer', async () =>
    assert.deepEqual([await warnings(3, {}), await warnings(1, { method: 'sgd' })], [[], []]))
})
