// One of three voters, the leader, dies, is cut off or stalls. Another takes over, and nothing is lost.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { isVerdict } from '../../../src/protocol/core/ledger/entries.js'
import { moments } from './moments.js'
import { appliedSince, equalDevices, outcomes, simulate } from './swarms.js'

const finished = { alice: 'finished', bob: 'finished', carol: 'finished' }

describe('A leader that dies, with three voters', () => {
  const withThreeVoters = (versions = 60): Promise<SimulatedSwarm> => {
    const swarm = simulate({ changes: { localSteps: 20, stop: { versions } } }).startAll()
    return swarm.runUntil(() => votersOf(swarm) === 3)
  }
  let threeAt: number
  before(async () => {
    threeAt = (await withThreeVoters()).clock.now
  })

  it('is replaced within a second, whenever it died, and the run continues without it', async () => {
    // Every 61 ms over two rounds.
    for (const afterMs of moments(100, 2_000, 61)) {
      const swarm = await withThreeVoters(30)
      const at = threeAt + afterMs
      await swarm.run(at)
      swarm.crash('alice')
      await swarm.runUntil(() => swarm.leader() !== null)
      assert.ok(swarm.clock.now - at < 1_000, `died at ${at} ms, replaced after ${swarm.clock.now - at} ms`)
      await swarm.run(120_000)
      assert.equal(committedVersions(swarm), 30)
      assert.deepEqual([...appliedSince(swarm, at + 3_000)].sort(), ['bob', 'carol'])
    }
  })

  it('is an ordinary member when it is back, and continues its round', async () => {
    const swarm = await withThreeVoters()
    await swarm.run(threeAt + 1_000)
    swarm.crash('alice')
    await swarm.run(threeAt + 4_000)
    swarm.start('alice')
    const backAt = swarm.clock.now
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
    assert.notEqual(swarm.of('run-finished').at(-1)?.peer, 'alice')
    assert.ok(appliedSince(swarm, backAt).has('alice'))
    const verdicts = swarm.invariants.committed.filter(isVerdict)
    assert.equal(new Set(verdicts.map(({ assignment }) => assignment)).size, verdicts.length)
  })

  it('causes no round of another worker to expire', async () => {
    const swarm = await withThreeVoters()
    await swarm.run(threeAt + 1_000)
    swarm.crash('alice')
    await swarm.run(120_000)
    const lost = swarm.invariants.committed.filter(
      (entry) => entry.kind === 'expire' && entry.worker !== 'id-alice',
    )
    assert.deepEqual(lost, [])
  })

  it('can be killed again and again, with a new leader each time', async () => {
    const swarm = await withThreeVoters()
    for (let i = 0; i < 6; i++) {
      const leader = swarm.leader() ?? assert.fail('there is no leader')
      swarm.crash(leader)
      await swarm.run(swarm.clock.now + 1_500)
      swarm.start(leader)
      await swarm.run(swarm.clock.now + 1_500)
    }
    const terms = swarm.invariants.committed.flatMap((entry) => (entry.kind === 'no-op' ? [entry.term] : []))
    assert.ok(terms.length >= 7)
    await swarm.run(180_000)
    assert.deepEqual(outcomes(swarm), finished)
  })
})

describe('A leader that is cut off or stalls', () => {
  const changes = { localSteps: 20, stop: { versions: 60 } }
  const threeVoters = () => {
    const swarm = simulate({ changes }).startAll()
    return swarm.runUntil(() => votersOf(swarm) === 3)
  }

  it('is replaced, steps down by itself, and follows the new leader when it is back', async () => {
    for (const [stop, resume] of [
      ['cut', 'mend'],
      ['pause', 'resume'],
    ] as const) {
      const swarm = await threeVoters()
      const at = swarm.clock.now
      swarm[stop]('alice')
      await swarm.run(at + 8_000)
      const leader = swarm.leader()
      swarm[resume]('alice')
      await swarm.run(at + 9_500)
      assert.notEqual(swarm.leader(), 'alice', stop)
      assert.equal(swarm.state('alice').lead, null, stop)
      assert.ok(leader !== null, stop)
      await swarm.run(180_000)
      assert.deepEqual(outcomes(swarm), finished, stop)
    }
  })

  it('commits nothing meanwhile', async () => {
    const swarm = await threeVoters()
    const { now } = swarm.clock
    const before = swarm.state('alice').replica?.ledger.index ?? 0
    swarm.cut('alice')
    await swarm.run(now + 6_000)
    // An answer that was in transit may still have arrived.
    assert.ok((swarm.state('alice').replica?.ledger.index ?? 0) - before <= 1)
    assert.equal(swarm.state('alice').lead, null)
  })
})

describe('A leader that dies before its own disk has the entry that makes it the only voter', () => {
  // The others have it long before.
  const devices = equalDevices(3).map((device, i) => ({ ...device, diskSlowness: i === 0 ? 50 : 1 }))

  it('leads again after the removed voter that has the entry has led briefly', async () => {
    const swarm = simulate({ devices, seed: 4, changes: { stop: { versions: 100_000 } } }).startAll()
    await swarm.runUntil(() => votersOf(swarm) === 3)
    swarm.stop('peer-2')
    const alone = (name: string) => {
      const newest = swarm.peer(name).disk.log.log.findLast(({ kind }) => kind === 'configure')
      return newest?.kind === 'configure' && newest.next === null && newest.voters.length === 1
    }
    await swarm.runUntil(() => alone('peer-1'))
    swarm.crash('peer-0')
    assert.equal(alone('peer-0'), false)
    const { version } = swarm.invariants.ledger
    swarm.start('peer-0')
    await swarm.run(swarm.clock.now + 5_000)
    const [, helper, last] = swarm.of('leader').map(({ peer, reason }) => [peer, reason.split('; ')[1]])
    assert.deepEqual(helper, ['peer-1', 'elected by peer-0, the only voter'])
    assert.deepEqual(last, ['peer-0', 'it was the only voter'])
    assert.equal(swarm.leader(), 'peer-0')
    assert.ok(swarm.invariants.ledger.version > version)
  })
})

describe('Two of three voters with slow disks that die together after the founder is gone for good', () => {
  const devices = equalDevices(3).map((device, i) => ({ ...device, diskSlowness: i === 2 ? 300 : 100 }))

  it("elect one of them, although the other's disk does not even show that it is a voter", async () => {
    const swarm = simulate({ devices, changes: { stop: { versions: 100_000 } } }).startAll()
    await swarm.runUntil(() => votersOf(swarm) === 3)
    for (const name of ['peer-0', 'peer-1', 'peer-2']) swarm.crash(name)
    for (const name of ['peer-1', 'peer-2']) swarm.start(name)
    const { replica } = swarm.state('peer-2')
    assert.deepEqual([replica?.configuration.voters.length, replica?.ledger.members.size], [1, 0])
    const { version } = swarm.invariants.ledger
    await swarm.runUntil(() => swarm.invariants.ledger.version > version, swarm.clock.now + 30_000)
    assert.equal(swarm.leader(), 'peer-1')
    assert.ok(swarm.invariants.ledger.version > version)
  })
})

const committedVersions = (swarm: SimulatedSwarm) =>
  swarm.invariants.committed.filter(({ kind }) => kind === 'apply').length

/** Number of voters once the change is committed. */
function votersOf(swarm: SimulatedSwarm): number {
  const leader = swarm.leader()
  const configuration = leader === null ? undefined : swarm.state(leader).replica?.ledger.configuration
  return configuration?.next === null ? configuration.voters.length : 0
}
