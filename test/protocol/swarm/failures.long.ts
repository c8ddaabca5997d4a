// Rounds that fail: broken engines, bad contributions, and steps that never end.
import assert from 'node:assert/strict'
import type { TrainerFault } from '../../../src/lab/simulator/trainer.js'
import { openAssignmentsOf } from '../../../src/protocol/core/ledger/ledger.js'
import { appliedSince, outcomes, simulate } from './swarms.js'

const always = (name: string, kind: TrainerFault) => (peer: string) => (peer === name ? kind : null)

describe('A worker whose engine always fails', () => {
  const swarm = simulate({
    changes: { stop: { versions: 60 } },
    sabotage: always('carol', 'engine-fails'),
  })
  before(() => swarm.startAll().run(300_000))

  it('does not keep the others from finishing', () => {
    assert.equal(swarm.of('run-finished')[0].versions, 60)
    assert.deepEqual([...appliedSince(swarm, 0)].sort(), ['alice', 'bob'])
  })

  it('pauses longer after each failure instead of filling the ledger', () => {
    const at = swarm.of('expired').map((report) => report.at)
    assert.ok(at.length > 2 && at.length < 10, `${at.length} failures`)
    const gaps = at.slice(1).map((time, i) => time - at[i])
    for (let i = 1; i < gaps.length; i++) assert.ok(gaps[i] > gaps[i - 1], gaps.join(' '))
    assert.ok(gaps[gaps.length - 1] > 4 * gaps[0], gaps.join(' '))
  })
})

describe('A worker whose contributions are not finite', () => {
  it('is refused with the reason, pauses, and is accepted again once they are', async () => {
    let bad = 3
    const swarm = await simulate({
      changes: { stop: { versions: 60 } },
      sabotage: (peer) => (peer === 'bob' && bad-- > 0 ? 'not-finite' : null),
    })
      .startAll()
      .run(300_000)
    const refused = swarm.of('refused').filter(({ what }) => what.startsWith('contribution'))
    assert.equal(refused.length, 3)
    for (const { from, reason } of refused) {
      assert.equal(from, 'bob')
      assert.match(reason, /NaN/)
    }
    assert.ok(appliedSince(swarm, 0).has('bob'))
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: 'finished' })
  })

  it('is revoked after a minute or two of attempts, even with rounds assigned in advance', async () => {
    for (const roundsAhead of [0, 2]) {
      const swarm = simulate({
        changes: { roundsAhead, stop: { versions: 100_000 } },
        sabotage: always('bob', 'not-finite'),
      }).startAll()
      await swarm.runUntil(() => swarm.peer('bob').outcome !== null, 240_000)
      assert.equal(swarm.peer('bob').outcome, 'turned-away', `${roundsAhead} rounds ahead`)
      assert.ok(swarm.clock.now < 150_000, `${swarm.clock.now} ms`)
      assert.deepEqual(openAssignmentsOf(swarm.invariants.ledger, swarm.peer('bob').id), [])
    }
  })

  it('is refused if the norm differs from the one in its manifest', async () => {
    const swarm = await simulate({ sabotage: always('bob', 'wrong-norm') })
      .startAll()
      .run(300_000)
    assert.ok(swarm.of('refused').some(({ reason }) => /norm/.test(reason)))
    assert.ok(!appliedSince(swarm, 0).has('bob'))
  })
})

describe('A run in which every worker fails', () => {
  it('ends as failed on every peer, with the reason', async () => {
    const swarm = await simulate({ sabotage: () => 'engine-fails' })
      .startAll()
      .run(120_000)
    assert.deepEqual(outcomes(swarm), { alice: 'failed', bob: 'failed', carol: 'failed' })
    assert.match(
      swarm.of('run-finished')[0].reason,
      /all workers failed: the worker gave up: the engine failed/,
    )
    assert.ok(swarm.clock.now < 60_000)
  })

  it('continues as long as one of them succeeds', async () => {
    const swarm = await simulate({ sabotage: (peer) => (peer === 'carol' ? null : 'engine-fails') })
      .startAll()
      .run(300_000)
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: 'finished' })
    assert.deepEqual([...appliedSince(swarm, 0)], ['carol'])
  })
})

describe('A round that takes far longer than expected', () => {
  it('expires at its deadline, and the worker gets another round', async () => {
    const swarm = await simulate({ changes: { stop: { versions: 400 } } })
      .startAll()
      .run(3_000)
    const bob = swarm.peers.get('bob')
    assert.ok(bob !== undefined)
    // The device stalls: its rounds now take 50 times as long as measured.
    Object.assign(bob, { device: { ...bob.device, secondsPerStep: 50 * 0.15 } })
    await swarm.run(40_000)
    const [first] = swarm.of('expired')
    assert.match(first.reason, /no contribution after \d+ s/)
    const given = swarm.of('assigned').filter(({ worker }) => worker === 'bob')
    assert.ok(
      given.some(({ at }) => at >= first.at),
      'it is assigned another round',
    )
  })
})

describe('A run whose only reachable worker keeps failing', () => {
  async function cutOff() {
    const sabotage = (peer: string) => (peer === 'alice' ? 'engine-fails' : null)
    const swarm = await simulate({ changes: { replicas: 1 }, sabotage })
      .startAll()
      .run(2_000)
    swarm.cut('alice')
    return swarm.run(300_000)
  }

  it('is finished by the others if they return within minutes', async () => {
    const swarm = await cutOff()
    swarm.mend('alice')
    assert.equal((await swarm.run()).invariants.ledger.finished?.ok, true)
  })

  it('fails if they stay away', async () => {
    const swarm = await (await cutOff()).run(900_000)
    assert.match(swarm.invariants.ledger.finished?.reason ?? '', /all workers failed/)
  })
})
