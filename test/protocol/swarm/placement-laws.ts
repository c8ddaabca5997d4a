// Where replicas and voters are in a run with `run.outer.aggregate`, and how often a contribution enters a cluster.

import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import type { SimulationOptions } from '../../../src/lab/simulator/options.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { memberOf, presentReplicas } from '../../../src/protocol/core/ledger/ledger.js'
import { LinkQueues } from '../../../src/protocol/swarmfile/link-queues.js'
import { appliedSince, simulate, votersOf } from './swarms.js'

const [north, south, east] = ['n', 's', 'e'].map((cluster) => [1, 2, 3].map((i) => `${cluster}${i}`))

/** Peers that join one by one. The first letter of a name is its cluster. */
async function joined(names: readonly string[], changes = {}, options: Partial<SimulationOptions> = {}) {
  const swarm = simulate({
    clusters: ['n'],
    devices: [...north, ...south, ...east].map((name) => ({ name, cluster: name[0], secondsPerStep: 0.3 })),
    changes: { startPeers: 1, outer: { aggregate: true }, stop: { versions: 10_000 }, ...changes },
    ...options,
  })
  await join(swarm, names)
  return swarm
}

async function join(swarm: SimulatedSwarm, names: readonly string[]): Promise<void> {
  for (const name of names) {
    swarm.start(name)
    await pass(swarm, 3)
  }
  await pass(swarm, 20)
}

const pass = (swarm: SimulatedSwarm, seconds: number) => swarm.run(swarm.clock.now + 1000 * seconds)
const replicasOf = ({ invariants }: SimulatedSwarm) =>
  presentReplicas(invariants.ledger).map(({ name }) => name)
const clustersOf = (names: readonly string[]) =>
  names
    .map(([cluster]) => cluster)
    .sort()
    .join('')

async function assertTrain(swarm: SimulatedSwarm, names: readonly string[]): Promise<void> {
  const steps = () => names.map((name) => memberOf(swarm.invariants.ledger, swarm.peer(name).id).steps)
  const before = steps()
  await pass(swarm, 20)
  for (const [i, after] of steps().entries()) assert.ok(after > before[i], `${names[i]} trains`)
}

// A payload takes most of a second, so the leader's entry arrives long before it.
const slowLink = () => ({
  lines: new LinkQueues([{ between: 'all', bytesPerSecond: 40, latencyMs: 20 }]),
})
const listeners = (swarm: SimulatedSwarm, cluster: string) =>
  replicasOf(swarm).filter((name) => swarm.peer(name).subscribes({ kind: 'gradients', cluster }))

async function survivesLoss(lost: readonly string[], replicas: number): Promise<void> {
  const all = [...north, ...south, ...east]
  const swarm = await joined(all, { replicas })
  for (const name of lost) swarm.crash(name)
  await pass(swarm, 20)
  await assertTrain(
    swarm,
    all.filter((name) => !lost.includes(name)),
  )
  await join(swarm, lost)
  assert.match(clustersOf(votersOf(swarm)), /^ee?nn?ss?$/)
  assert.equal(votersOf(swarm).length, replicas)
}

async function outlivesReceiver(fault: 'crash' | 'pause'): Promise<void> {
  const swarm = await joined(['n1', 's1', 's2'], {}, slowLink())
  swarm[fault]('s1')
  const { now } = swarm.clock
  await pass(swarm, 5)
  assert.ok(appliedSince(swarm, now + 100).has('n1'))
  await assertTrain(swarm, ['n1', 's2'])
  assert.deepEqual(listeners(swarm, 'n'), ['n1', 's2'])
}

export const placementLaws = {
  async 'a vote moves to each new cluster with one snapshot, and then stays'() {
    const swarm = await joined(north)
    for (const [cluster, expected] of [
      [south, ['n1', 'n2', 's1']],
      [east, ['n1', 's1', 'e1']],
    ]) {
      await join(swarm, cluster)
      assert.deepEqual(votersOf(swarm), expected)
      assert.deepEqual(replicasOf(swarm), expected)
    }
    const { replicasAt } = swarm.invariants.ledger
    await assertTrain(swarm, [...north, ...south, ...east])
    assert.equal(swarm.invariants.ledger.replicasAt, replicasAt)
    const snapshots = swarm.of('catching-up').filter(({ by }) => by === 'snapshot')
    assert.deepEqual(
      snapshots.map(({ member }) => member),
      ['n2', 'n3', 's1', 'e1'],
    )
    assert.deepEqual(
      swarm.of('warning').filter(({ peer }) => peer !== 'n1'),
      [],
    )
    assert.ok(!swarm.peer('n3').subscribes({ kind: 'gradients', cluster: 'n' }))
  },

  async 'the majority moves to the leader if there are two clusters'() {
    assert.equal(clustersOf(votersOf(await joined(['n1', ...south, 'n2']))), 'nns')
  },

  async 'nothing moves without run.outer.aggregate'() {
    assert.deepEqual(replicasOf(await joined([...north, 's1', 'e1'], { outer: {} })), north)
  },

  async 'the validator stays a replica'() {
    const swarm = await joined([...north, 's1'], { validation: { by: 'n3' } })
    assert.equal(clustersOf(votersOf(swarm)), 'nns')
    assert.deepEqual(replicasOf(swarm), [...north, 's1'])
  },

  async 'the founder stays a replica'() {
    const swarm = await joined(north)
    swarm.stop('n1')
    await pass(swarm, 2)
    await join(swarm, ['n1', 's1', 'e1'])
    assert.ok(!votersOf(swarm).includes('n1') && replicasOf(swarm).includes('n1'))
  },

  async 'a peer that missed its demotion is told again'() {
    const swarm = await joined(north)
    const { replica } = swarm.state('n3')
    await join(swarm, ['s1'])
    const { driver } = swarm.peer('n3').memory ?? assert.fail()
    driver.state = { ...driver.state, replica }
    await pass(swarm, 1)
    assert.equal(swarm.state('n3').replica, null)
  },

  async 'one copy of a contribution serves all replicas of a cluster'() {
    const names = [...north, 's1', 's2']
    const swarm = await joined(names, { replicas: 5 }, slowLink())
    const crossed = () =>
      sum(names.map((name) => swarm.peer(name).meter.until(swarm.clock.now).interClusterSent))
    const [bytes, { version }] = [crossed(), swarm.invariants.ledger]
    await pass(swarm, 100)
    const copies =
      (crossed() - bytes) / swarm.of('contributed')[0].bytes / (swarm.invariants.ledger.version - version)
    assert.ok(Math.abs(copies - 1) < 0.05, `${copies} copies`)
  },

  async 'a new leader becomes the receiver of its cluster'() {
    const swarm = await joined([...north, 's1', 's2'], { replicas: 5 })
    assert.deepEqual(listeners(swarm, 's'), ['n1', 's1', 's2'])
    swarm.pause('n1')
    await pass(swarm, 7)
    swarm.resume('n1')
    await pass(swarm, 5)
    const leader = swarm.leader() ?? assert.fail()
    assert.notEqual(leader, 'n1')
    const heard = listeners(swarm, leader[0] === 'n' ? 's' : 'n')
    assert.deepEqual(
      heard.filter(([cluster]) => cluster === leader[0]),
      [leader],
    )
  },

  async 'a receiver whose disk hangs does not hold up the other replicas'() {
    const swarm = await joined(['n1', 's1', 's2'], {}, slowLink())
    swarm.peer('s1').disk.slowness = 1e9
    await pass(swarm, 20)
    await assertTrain(swarm, ['n1', 's2'])
  },

  'three voters survive the loss of the first cluster': () => survivesLoss(north, 3),
  'three voters survive the loss of the last cluster': () => survivesLoss(east, 3),
  'five voters survive the loss of the first cluster': () => survivesLoss(north, 5),
  'a receiver that crashes is replaced': () => outlivesReceiver('crash'),
  'a receiver that hangs is replaced': () => outlivesReceiver('pause'),
}
