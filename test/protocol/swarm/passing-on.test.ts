// A peer that holds the model but does not train passes it on between friends who are never online together.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { appliedSince, outcomes, simulate, votersOf } from './swarms.js'

const devices = [
  { name: 'alice', cluster: 'lake', secondsPerStep: 0.1 },
  { name: 'bob', cluster: 'lake', secondsPerStep: 0.15 },
  { name: 'keeper', cluster: 'lake', secondsPerStep: 1, role: 'holder' as const },
]
const begin = (versions: number): SimulatedSwarm =>
  simulate({ devices, changes: { startPeers: 1, validation: { everyVersions: 3 }, stop: { versions } } })

const versionOf = (swarm: SimulatedSwarm, name: string) => swarm.state(name).replica?.applied ?? 0

describe('A peer that only holds the model', () => {
  it('passes it on between two peers that are never online together', async () => {
    const swarm = begin(40)
    swarm.start('alice')
    swarm.start('keeper')
    await swarm.runUntil(() => swarm.clock.now > 8_000 && versionOf(swarm, 'keeper') >= 8)
    swarm.stop('alice')
    await swarm.runUntil(() => swarm.peer('alice').outcome === 'stopped')
    swarm.crash('alice')
    const atNight = versionOf(swarm, 'keeper')
    await swarm.run(swarm.clock.now + 60_000)
    assert.equal(swarm.leader(), 'keeper')
    assert.equal(versionOf(swarm, 'keeper'), atNight)

    const morning = swarm.clock.now
    swarm.start('bob')
    await swarm.run(swarm.clock.now + 600_000)
    assert.deepEqual(outcomes(swarm), { alice: 'stopped', bob: 'finished', keeper: 'finished' })
    assert.deepEqual([...appliedSince(swarm, morning)], ['bob'])
    assert.ok(swarm.of('applied').some(({ at, version }) => at >= morning && version === atNight + 1))
  })

  it('is given no rounds, and lets another peer validate while it leads', async () => {
    const swarm = begin(150).startAll()
    await swarm.runUntil(() => swarm.clock.now > 1_000 && votersOf(swarm).length === 3)
    const leader = swarm.leader() ?? assert.fail('there is no leader')
    const trainers = ['alice', 'bob']
    // All other candidates leave until the keeper leads.
    for (let tries = 0; swarm.leader() !== 'keeper' && tries < 20; tries++) {
      const other = swarm.leader() ?? leader
      swarm.crash(other)
      await swarm.run(swarm.clock.now + 2_000)
      swarm.start(other)
      await swarm.run(swarm.clock.now + 2_000)
    }
    assert.equal(swarm.leader(), 'keeper')
    const since = swarm.clock.now
    await swarm.run(since + 600_000)
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', keeper: 'finished' })
    const validated = swarm.of('validated').filter(({ at }) => at > since)
    assert.ok(validated.length > 0 && validated.every(({ peer }) => trainers.includes(peer)))
    const [end] = swarm.of('run-finished')
    assert.ok(end.peer === 'keeper' && end.loss !== null && end.steps > 0)
    assert.ok(swarm.of('applied').every(({ worker }) => trainers.includes(worker)))
  })

  it('is turned away if it has a ticket for workers', async () => {
    const swarm = begin(10)
    swarm.start('alice')
    await swarm.runUntil(() => versionOf(swarm, 'alice') >= 1)
    const through = { invitation: 'id-x', by: 'id-alice', limits: { role: 'worker' } } as never
    swarm.inject('keeper', 'alice', {
      ...{ type: 'join', name: 'keeper', cluster: 'lake', role: 'holder', speed: null },
      ...{ holding: [], log: null, addresses: [], through },
    })
    await swarm.run(swarm.clock.now + 1_000)
    const refused = swarm.of('refused').find(({ what }) => what === 'join')
    assert.match(refused?.reason ?? '', /would only hold the model/)
  })
})

describe('Two peers whose only voter is stopped', () => {
  it('continue under the other peer, and both train once the first is back', async () => {
    const swarm = simulate({
      devices: devices.slice(0, 2),
      changes: { startPeers: 2, stop: { versions: 60 } },
    }).startAll()
    await swarm.runUntil(() => versionOf(swarm, 'bob') >= 6 && swarm.clock.now > 8_000)
    assert.deepEqual(votersOf(swarm), ['alice'])
    swarm.stop('alice')
    await swarm.runUntil(() => swarm.peer('alice').outcome === 'stopped')
    const stoppedAt = swarm.clock.now
    swarm.crash('alice')
    await swarm.run(stoppedAt + 20_000)
    assert.deepEqual([swarm.leader(), votersOf(swarm)], ['bob', ['bob']])
    assert.deepEqual([...appliedSince(swarm, stoppedAt + 1_000)], ['bob'])
    swarm.start('alice')
    const backAt = swarm.clock.now
    await swarm.run(backAt + 600_000)
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished' })
    assert.ok(appliedSince(swarm, backAt).has('alice'))
  })
})
