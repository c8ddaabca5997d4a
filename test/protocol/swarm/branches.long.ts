// Peers that lose their leader together average their models, and the run merges their steps exactly once.
import assert from 'node:assert/strict'
import type { PeerId } from '../../../src/base/ids.js'
import { sum } from '../../../src/base/statistics.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { SimulatedTask } from '../../../src/lab/simulator/task.js'
import { outcomes, simulate, votersOf } from './swarms.js'

const names = ['alice', 'bob', 'carol', 'dave', 'erin']
const stride = 0.001
type Loss = (theta: Float32Array) => number

/** Each worker moves a coordinate of its own, so a model shows whose steps it has, and with what weight. */
const taskWithAxisPerWorker = (loss: Loss): SimulatedTask => ({
  dimensions: names.length,
  initial: () => new Float32Array(names.length),
  train: (_, { steps }, __, worker: PeerId) => ({
    gradient: Float32Array.from(names, (name) => (worker.endsWith(name) ? -stride * steps : 0)),
    loss: 1,
  }),
  evaluate: (theta) => ({ loss: loss(theta) }),
})

async function begin(peers: number, changes: Record<string, unknown> = {}, loss: Loss = () => 1, slow = '') {
  const swarm = simulate({
    devices: names
      .slice(0, peers)
      .map((name) => ({ name, cluster: 'lake', secondsPerStep: name === slow ? 0.2 : 0.1 })),
    task: taskWithAxisPerWorker(loss),
    changes: {
      ...{ apart: 'train', merge: 'average', replicas: 1, startPeers: peers, localSteps: 50 },
      ...{ stop: { versions: 100_000 }, ...changes },
    },
  }).startAll()
  await runFor(swarm, 12)
  return swarm
}

const runFor = (swarm: SimulatedSwarm, seconds: number) => swarm.run(swarm.clock.now + 1_000 * seconds)

/** Partitions these peers from the others. Returns a function that heals the partition. */
function partition({ peers, network }: SimulatedSwarm, ...group: string[]): () => void {
  const all = [...peers.values()]
  const lines = all.flatMap((a) =>
    all.filter((b) => group.includes(a.name) !== group.includes(b.name)).map((b) => [a, b]),
  )
  for (const [a, b] of lines) network.block(a, b)
  return () => {
    for (const [a, b] of lines) network.unblock(a, b)
  }
}

const latest = (swarm: SimulatedSwarm, name: string) =>
  swarm.of('apart').findLast(({ peer }) => peer === name) ?? assert.fail(`${name} did not train apart`)
const modelOf = (swarm: SimulatedSwarm, name: string) => swarm.peer(name).disk.apartRecords.position()
const merges = ({ invariants }: SimulatedSwarm) =>
  invariants.committed.flatMap((entry) => (entry.kind === 'apply' ? (entry.apart ?? []) : []))
const choices = (swarm: SimulatedSwarm) =>
  swarm.of('rejoined').map(({ measured }) => measured?.choice ?? null)

async function rejoined(swarm: SimulatedSwarm, peers: number): Promise<void> {
  await swarm.runUntil(() => swarm.of('rejoined').length === peers, swarm.clock.now + 120_000)
  assert.equal(swarm.of('rejoined').length, peers)
}

function assertNear(actual: number, expected: number, share = 0.05): void {
  assert.ok(Math.abs(actual - expected) <= share * expected, `${actual} instead of ${expected}`)
}

describe('Peers that are cut off together', () => {
  for (const group of [names.slice(1, 3), names.slice(1, 5)])
    it(`each hold the average of all their updates, if there are ${group.length}`, async () => {
      const swarm = await begin(5)
      partition(swarm, ...group)
      await runFor(swarm, 1_000)
      for (const name of group) {
        assert.equal(latest(swarm, name).peers, group.length)
        const model = await modelOf(swarm, name)
        for (const other of group)
          assertNear(model[names.indexOf(other)], (stride * latest(swarm, other).steps) / group.length, 0.1)
      }
    })

  it('keep 90 % of their speed, as do the others, and rejoin within ten seconds with a single merge', async () => {
    const swarm = await begin(4)
    const heal = partition(swarm, 'carol', 'dave')
    await runFor(swarm, 600)
    for (const name of ['carol', 'dave']) assert.ok(latest(swarm, name).steps > 0.9 * 6_000)
    assert.ok(swarm.invariants.ledger.steps > 0.9 * 12_000)
    heal()
    const healedAt = swarm.clock.now
    await rejoined(swarm, 2)
    assert.ok(swarm.clock.now - healedAt < 10_000)
    assert.deepEqual(choices(swarm), ['average', null])
    assertNear(merges(swarm)[0].steps, latest(swarm, 'carol').steps + latest(swarm, 'dave').steps)
  })

  it('have their shared steps counted once if their branch splits and returns in parts', async () => {
    const swarm = await begin(3)
    swarm.crash('alice')
    await runFor(swarm, 200)
    const heal = partition(swarm, 'carol')
    await runFor(swarm, 200)
    assert.equal(latest(swarm, 'bob').peers, 1)
    swarm.start('alice')
    await rejoined(swarm, 1)
    heal()
    await rejoined(swarm, 2)
    assert.equal(
      sum(merges(swarm).map(({ steps }) => steps)),
      latest(swarm, 'bob').steps + latest(swarm, 'carol').steps,
    )
  })

  it('stop when their combined steps meet the stop rule', async () => {
    const swarm = await begin(3, { stop: { steps: 10_000 } })
    swarm.crash('alice')
    await runFor(swarm, 1_000)
    assertNear(latest(swarm, 'bob').steps + latest(swarm, 'carol').steps, 10_000)
  })

  it('continue from the better model if they meet late and the average is worse than both', async () => {
    const swarm = await begin(3, {}, ([, bob, carol]) => 100 + 10 * Math.min(bob, carol) - bob)
    swarm.crash('alice')
    const heal = partition(swarm, 'carol')
    await runFor(swarm, 500)
    heal()
    await runFor(swarm, 40)
    const [, ofBob, ofCarol] = await modelOf(swarm, 'carol')
    assert.ok(ofBob > 4.5 && ofCarol < 0.5, `${ofBob} and ${ofCarol}`)
  })

  it('ignore a peer with a ticket for workers', async () => {
    const swarm = await begin(3)
    for (const name of ['alice', 'carol']) swarm.crash(name)
    await runFor(swarm, 30)
    const { id: from } = swarm.peer('carol')
    const companions = (limits: { role?: 'worker' }) => {
      const message = {
        type: 'branching',
        copies: [],
        through: { invitation: from, by: from, limits },
      } as const
      swarm.handle(swarm.peer('bob'), { type: 'message', from, message })
      return Object.keys(swarm.state('bob').worker.apart?.branch.companions ?? {})
    }
    assert.deepEqual([companions({ role: 'worker' }), companions({})], [[], [from]])
  })
})

describe('Three peers that each trained alone and return at the same moment', () => {
  async function afterPartition(changes: Record<string, unknown> = {}): Promise<SimulatedSwarm> {
    const swarm = await begin(3, { replicas: 3, ...changes }, undefined, 'carol')
    assert.equal(votersOf(swarm).length, 3)
    for (const name of names.slice(0, 3)) swarm.cut(name)
    await runFor(swarm, 1_000)
    for (const name of names.slice(0, 3)) swarm.mend(name)
    return swarm
  }

  async function assertAveraged(swarm: SimulatedSwarm): Promise<void> {
    await rejoined(swarm, 3)
    await runFor(swarm, 1)
    const steps = names.slice(0, 3).map((name) => latest(swarm, name).steps)
    const theta = swarm.peer('bob').held(swarm.state('bob').replica?.applied ?? 0)?.outer.theta ?? []
    for (const [at, own] of steps.entries()) assertNear(theta[at] / (stride * own), own / sum(steps))
    assert.equal(sum(merges(swarm).map((merge) => merge.steps)), sum(steps))
  }

  it('are merged into their average weighted by steps, even with a lossy codec', async () => {
    await assertAveraged(await afterPartition({ compression: { codec: 'topk' } }))
  })

  for (const kind of ['assign', 'apply'])
    it(`are averaged even if the leader dies as it proposes to ${kind} the first merge`, async () => {
      const swarm = await afterPartition()
      const isProposed = () =>
        swarm
          .state(swarm.leader() ?? 'alice')
          .replica?.log.some((entry) =>
            entry.kind === 'assign' ? kind === 'assign' && entry.assignment.steps === 0 : 'apart' in entry,
          ) === true
      await swarm.runUntil(isProposed, swarm.clock.now + 60_000)
      const leader = swarm.leader() ?? assert.fail('nobody leads')
      swarm.crash(leader)
      await runFor(swarm, 2)
      swarm.start(leader)
      await assertAveraged(swarm)
    })

  it('are all merged before the run ends if its time limit expired during the partition', async () => {
    const swarm = await afterPartition({ stop: { minutes: 10 } })
    await runFor(swarm, 120)
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: 'finished' })
    assert.equal(merges(swarm).length, 3)
  })
})

describe('By default, a merge chooses the candidate with the clearly lowest loss:', () => {
  const losses: Record<string, Loss> = {
    run: ([, bob]) => bob,
    branch: ([alice]) => alice,
    average: ([alice, bob]) => Math.max(alice, bob),
    sum: ([alice, bob]) => 100 - alice - bob,
  }
  for (const [choice, loss] of Object.entries(losses))
    it(`the ${choice}`, async () => {
      const swarm = await begin(2, { merge: undefined }, loss)
      const heal = partition(swarm, 'bob')
      await runFor(swarm, 300)
      heal()
      await rejoined(swarm, 1)
      assert.deepEqual(choices(swarm), [choice])
      assert.equal(merges(swarm).length, choice === 'run' ? 0 : 1)
      await runFor(swarm, 1)
      const theta = swarm.peer('alice').held(swarm.state('alice').replica?.applied ?? 0)?.outer.theta
      assert.ok(Math.abs(loss(theta ?? assert.fail()) - (swarm.of('rejoined')[0].measured?.after ?? 0)) < 0.1)
      assert.equal(swarm.peer('bob').disk.apart, null)
    })
})
