// The end of a run: it gets a summary whichever peer is lost, and every peer gets the final version.

import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { finalStatsMs } from '../../../src/protocol/core/deadlines.js'
import { outcomes, simulate, trio } from './swarms.js'

const versions = 30
const worker = { name: 'dave', cluster: 'meadow', secondsPerStep: 0.2, role: 'worker' } as const

/** Three voters and a plain worker, whose run has just ended. */
async function ending(): Promise<SimulatedSwarm> {
  const swarm = simulate({ devices: [...trio, worker], changes: { stop: { versions } } }).startAll()
  await swarm.runUntil(() => swarm.invariants.ledger.configuration.voters.length === 3)
  return await swarm.runUntil(() => swarm.invariants.ledger.finished !== null)
}

const everybody = { alice: 'finished', bob: 'finished', carol: 'finished', dave: 'finished' }

/** The newest version that a peer reported to hold. */
const newestOf = (swarm: SimulatedSwarm, peer: string): number =>
  Math.max(...swarm.of('digest').flatMap((digest) => (digest.peer === peer ? [digest.version] : [])))

describe('A run that has ended', () => {
  it('also gives the final version to a worker that does not hold the outer state', async () => {
    const swarm = await ending()
    assert.notEqual(swarm.state('dave').replica?.applied, versions)
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), everybody)
    for (const name of Object.keys(everybody)) assert.equal(newestOf(swarm, name), versions, name)
  })

  it('has its last version and loss in the summary, however long the last outer step takes', async () => {
    const swarm = simulate({ devices: [trio[0]], changes: { startPeers: 1, stop: { versions } } })
    const handle = swarm.handle.bind(swarm)
    swarm.handle = (peer, news) => {
      if (news.type !== 'outer-applied' || news.version < versions) return handle(peer, news)
      swarm.clock.after(3 * finalStatsMs - 1, () => handle(peer, news))
    }
    await swarm.startAll().run()
    const [summary] = swarm.of('run-finished')
    assert.equal(summary.versions, versions)
    assert.equal(summary.loss, swarm.of('validated').find(({ version }) => version === versions)?.loss)
    assert.ok(swarm.of('warning').every(({ message }) => !message.includes('in time')))
  })

  it('is summarized by another peer if its leader crashes at any time before the summary', async () => {
    const whole = await ending()
    const began = whole.clock.now
    const endedAt = (await whole.run(120_000)).of('run-finished')[0].at
    assert.ok(endedAt > began)
    const moments = 12
    for (let i = 0; i < moments; i++) {
      const swarm = await ending()
      await swarm.run(began + (i * (endedAt - began)) / moments)
      const lost = swarm.leader() ?? assert.fail('there is no leader')
      swarm.crash(lost)
      await swarm.run(120_000)
      assert.deepEqual(outcomes(swarm), { ...everybody, [lost]: null }, `lost ${i}`)
      const summary = swarm.of('run-finished').at(-1) ?? assert.fail(`no one summed up the run: ${i}`)
      assert.notEqual(summary.peer, lost)
      assert.equal(summary.versions, versions)
      assert.equal(summary.loss, swarm.of('validated').findLast(({ version }) => version === versions)?.loss)
    }
  })
})

describe('A replica that is catching up when the run ends', () => {
  const pair = (stop: object, outerStepMs = 1) =>
    simulate({
      devices: [trio[0], { ...trio[1], role: 'holder', overheads: { outerStepMs, contributingMs: 0 } }],
      changes: { startPeers: 1, stop, outer: { bufferSize: 1 } },
    })

  /** The first download of a snapshot ends only after training has. */
  function withLateSnapshot(swarm: SimulatedSwarm, failure?: string): SimulatedSwarm {
    const handle = swarm.handle.bind(swarm)
    swarm.handle = (peer, news) => {
      if (news.type !== 'snapshot-installed') return handle(peer, news)
      swarm.handle = handle
      swarm.clock.after(15_000, () =>
        handle(peer, failure ? { type: 'snapshot-failed', reason: failure } : news),
      )
    }
    return swarm
  }

  async function assertCompletes(swarm: SimulatedSwarm, warnings: readonly string[] = []): Promise<void> {
    await swarm.startAll().run(120_000)
    assert.deepEqual(
      swarm.of('warning').map(({ message }) => message),
      warnings,
    )
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished' })
    const [summary] = swarm.of('run-finished')
    assert.equal(newestOf(swarm, 'bob'), summary.versions)
    assert.deepEqual(Object.keys(summary.utilisation).sort(), ['alice', 'bob'])
  }

  it('is waited for longer than a silent peer', () =>
    assertCompletes(pair({ versions: 8 }, finalStatsMs / 4)))

  it('continues from its snapshot, although it has fetched a much later version meanwhile', () =>
    assertCompletes(withLateSnapshot(pair({ versions: 8 }))))

  it('is offered another snapshot if its download fails', () =>
    assertCompletes(withLateSnapshot(pair({ minutes: 0.125 }), 'it stalled'), [
      "Could not fetch the leader's snapshot: it stalled. Trying again.",
    ]))
})

describe('A worker stopped by its user', () => {
  it('fetches the newest version before it exits, even if its round had started from an older one', async () => {
    const swarm = simulate({ devices: [...trio, worker], changes: { stop: { versions: 60 } } }).startAll()
    await swarm.runUntil(
      () => newestOf(swarm, 'dave') > 5 && newestOf(swarm, 'alice') > newestOf(swarm, 'dave') + 2,
    )
    const newest = newestOf(swarm, 'alice')
    swarm.stop('dave')
    await swarm.runUntil(() => outcomes(swarm).dave !== null, 60_000)
    assert.equal(outcomes(swarm).dave, 'stopped')
    assert.ok(newestOf(swarm, 'dave') >= newest)
  })
})

describe('The stop rule of a run', () => {
  const asked = { versions: 40 }
  const started = () => {
    const swarm = simulate({ devices: [...trio, worker], changes: { stop: { versions } } }).startAll()
    return swarm.runUntil(() => swarm.invariants.ledger.configuration.voters.length === 3)
  }

  it('stays in force after the peer that set it has crashed', async () => {
    const swarm = await started()
    swarm.ask('alice', asked)
    await swarm.run(swarm.clock.now + 1_000)
    assert.deepEqual(swarm.invariants.ledger.stop, asked)
    swarm.crash('alice')
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), { ...everybody, alice: null })
    assert.equal(swarm.of('run-finished').at(-1)?.versions, asked.versions)
  })

  it('reverts to the rule in the swarm file if a finished run is restarted', async () => {
    const swarm = await started()
    const few = { versions: swarm.invariants.ledger.version + 2 }
    swarm.ask('alice', few)
    await swarm.run(60_000)
    assert.equal(swarm.of('run-finished').at(-1)?.versions, few.versions)
    for (const name of swarm.peers.keys()) swarm.crash(name)
    await swarm.startAll().run(180_000)
    assert.equal(swarm.of('run-finished').at(-1)?.versions, versions)
  })

  for (const [first, second, third] of [
    ['alice', 'bob', 'carol'],
    ['bob', 'alice', 'carol'],
    ['carol', 'bob', 'alice'],
  ])
    it(`is the one that ${first} continues a finished run with, if the others follow without one`, async () => {
      const swarm = await started()
      await swarm.run(180_000)
      const more = { versions: 3 * versions }
      for (const name of swarm.peers.keys()) swarm.crash(name)
      swarm.start(first)
      await swarm.runUntil(() => swarm.peer(first).memory !== null)
      swarm.ask(first, more)
      swarm.start(second)
      await swarm.runUntil(() => swarm.invariants.ledger.version > versions)
      swarm.start(third)
      await swarm.run(swarm.clock.now + 180_000)
      assert.deepEqual(
        swarm.of('run-finished').map((summary) => summary.versions),
        [versions, more.versions],
      )
    })

  it('can be changed by any replica, but not by a plain worker', async () => {
    const swarm = await started()
    swarm.ask('dave', { versions: 1 })
    swarm.inject('dave', 'alice', { type: 'ask-limit', stop: { versions: 1 } })
    swarm.ask('carol', asked)
    await swarm.run(120_000)
    assert.equal(swarm.of('run-finished').at(-1)?.versions, asked.versions)
    assert.ok(swarm.of('refused').some(({ what, from }) => what === 'stop rule' && from === 'dave'))
    const told = new Set(swarm.of('stop-rule').map(({ peer }) => peer))
    assert.deepEqual([...told].sort(), ['alice', 'bob', 'carol'])
  })
})
