// Peers that hear no leader train on their own, and the run merges their work once a leader is back.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { SwarmFigures } from '../../../src/lab/simulator/task.js'
import { toyFigures } from '../../../src/lab/simulator/toy-trainer.js'
import { outcomes, runConfig, simulate, votersOf } from './swarms.js'

const friends = [
  { name: 'alice', cluster: 'lake', secondsPerStep: 0.1 },
  { name: 'bob', cluster: 'meadow', secondsPerStep: 0.1 },
]
const night = 2 * 3_600_000

const begin = (
  changes: Record<string, unknown> = {},
  devices = friends,
  figures?: SwarmFigures,
): SimulatedSwarm =>
  simulate({
    devices,
    figures,
    changes: {
      apart: 'train',
      merge: 'average',
      startPeers: devices.length,
      stop: { versions: 100_000 },
      ...changes,
    },
  }).startAll()

const runFor = (swarm: SimulatedSwarm, ms: number) => swarm.run(swarm.clock.now + ms)
const runUntilSteps = (swarm: SimulatedSwarm, steps: number, ms = 60_000) =>
  swarm.runUntil(() => swarm.invariants.ledger.steps >= steps, swarm.clock.now + ms)
/** Steps that a peer took without a leader, as last reported. */
const stepsWithoutLeader = (swarm: SimulatedSwarm, name: string): number =>
  swarm.of('apart').findLast(({ peer }) => peer === name)?.steps ?? 0
const merges = (swarm: SimulatedSwarm) => swarm.of('applied').filter((record) => record.apart !== undefined)

describe('Two peers whose leader and only voter is down for hours', () => {
  it('lose no work: the other peer trains on its own, and is merged when the leader is back', async () => {
    const swarm = begin()
    await runUntilSteps(swarm, 200)
    assert.deepEqual(votersOf(swarm), ['alice'])
    const evening = swarm.invariants.ledger.steps
    swarm.crash('alice')
    const diedAt = swarm.clock.now
    await runFor(swarm, night)
    const [parted, first] = swarm.of('apart')
    assert.equal(parted.steps, 0)
    assert.ok(first.at - diedAt < 30_000, `it continues after ${first.at - diedAt} ms`)
    const taken = stepsWithoutLeader(swarm, 'bob')
    assert.ok(taken > (0.9 * night) / 100, `${taken} steps by itself`)

    swarm.start('alice')
    const morning = swarm.clock.now
    await swarm.runUntil(() => merges(swarm).length > 0, morning + 60_000)
    const [back] = merges(swarm)
    assert.equal(back.apart, taken)
    assert.ok(back.at - morning < 10_000, `merged after ${back.at - morning} ms`)
    assert.ok(swarm.invariants.ledger.steps >= evening + taken)
    await runFor(swarm, 60_000)
    assert.equal(merges(swarm).length, 1)
    assert.equal(swarm.state('bob').worker.apart, null)
  })
})

describe('Two peers that are stopped one after the other', () => {
  for (const [first, second] of [
    ['alice', 'bob'],
    ['bob', 'alice'],
  ])
    it(`keep all that they trained if ${first} is back first`, async () => {
      const swarm = begin()
      await runUntilSteps(swarm, 400)
      for (const name of ['alice', 'bob']) {
        swarm.stop(name)
        await runFor(swarm, 60_000)
      }
      const evening = swarm.invariants.ledger.steps
      assert.ok(evening > 400 + 500, `${evening} steps`)
      swarm.start(first)
      await runFor(swarm, 120_000)
      swarm.start(second)
      await runFor(swarm, 10_000)
      assert.ok(swarm.invariants.ledger.steps > evening + 1_000)
      assert.equal(merges(swarm).length, first === 'alice' ? 1 : 0)
    })
})

describe('Training without a leader', () => {
  it('keeps its progress across a restart', async () => {
    const swarm = begin()
    await runUntilSteps(swarm, 200)
    swarm.crash('alice')
    await runFor(swarm, 300_000)
    const before = stepsWithoutLeader(swarm, 'bob')
    assert.ok(before > 1_000)
    swarm.crash('bob')
    swarm.start('bob')
    await runFor(swarm, 300_000)
    assert.ok(stepsWithoutLeader(swarm, 'bob') > 2 * before - 500)
    swarm.start('alice')
    await swarm.runUntil(() => merges(swarm).length > 0, swarm.clock.now + 60_000)
    assert.equal(merges(swarm)[0].apart, stepsWithoutLeader(swarm, 'bob'))
  })

  it("ends by the run's stop rule", async () => {
    const swarm = begin({ stop: { steps: 2_000 } })
    await runUntilSteps(swarm, 200)
    swarm.crash('alice')
    await runFor(swarm, 1_000_000)
    const { apart } = swarm.state('bob').worker
    assert.equal(apart?.phase, 'over')
    assert.ok((apart?.trained.ran ?? 0) + (apart?.trained.steps ?? 0) < 2_020)
    const told = swarm.of('warning').filter(({ message }) => message.includes('stopped training on its own'))
    assert.equal(told.length, 1)
    swarm.start('alice')
    await runFor(swarm, 600_000)
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished' })
    assert.ok(swarm.invariants.ledger.steps >= 2_000)
  })

  it('continues for as many epochs as the leader had planned', async () => {
    const figures = { ...toyFigures(runConfig()), epochPlan: { steps: 200, auto: 5 } }
    const swarm = begin({ stop: { epochs: 'auto' } }, friends, figures)
    await runUntilSteps(swarm, 400)
    swarm.crash('alice')
    await runFor(swarm, 1_000_000)
    assert.match(swarm.of('warning').at(-1)?.message ?? '', /on its own: 7 epochs completed/)
  })

  it('is not merged if the peer has a ticket for workers', async () => {
    const swarm = begin()
    await runUntilSteps(swarm, 200)
    swarm.cut('bob')
    await runFor(swarm, 60_000)
    swarm.mend('bob')
    const through = { invitation: 'id-x', by: 'id-alice', limits: { role: 'worker' } } as never
    const { name, cluster } = friends[1]
    swarm.inject('bob', 'alice', {
      ...{ type: 'join', name, cluster, role: 'replica', speed: null },
      ...{ holding: [], log: null, addresses: [], through },
    })
    await runFor(swarm, 60_000)
    assert.equal(merges(swarm).length, 0)
    assert.ok(swarm.of('refused').some(({ reason }) => reason.includes('not trusted')))
  })

  it('does not start with run.apart: wait', async () => {
    const swarm = begin({ apart: 'wait' })
    await runUntilSteps(swarm, 200)
    swarm.crash('alice')
    await runFor(swarm, 300_000)
    assert.equal(swarm.of('apart').length, 0)
  })
})

describe('A peer that arrives while the run has no leader', () => {
  it('says that it waits, as it has no model to train, and joins when the leader is back', async () => {
    const swarm = begin({ startPeers: 2 }, [...friends, { ...friends[1], name: 'carol' }])
    swarm.crash('carol')
    await runUntilSteps(swarm, 200)
    swarm.crash('alice')
    swarm.start('carol')
    await runFor(swarm, 120_000)
    const told = swarm.of('warning').flatMap(({ peer, message }) => (peer === 'carol' ? [message] : []))
    assert.equal(told.filter((message) => message.includes('waits for a leader')).length, 1)
    assert.ok(!told.some((message) => message.includes('merges this work')))
    swarm.start('alice')
    await runFor(swarm, 60_000)
    assert.ok(swarm.of('applied').some(({ worker }) => worker === 'carol'))
  })
})
