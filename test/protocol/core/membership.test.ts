// Membership as decided by the leader: admission, signs of life and eviction.

import assert from 'node:assert/strict'
import { type AssignmentId, assignmentId, type PeerId, peerId } from '../../../src/base/ids.js'
import { gatherMs, maxGatherMs } from '../../../src/protocol/core/deadlines.js'
import {
  acknowledge,
  arrive,
  Driven,
  digestOf,
  elected,
  founder,
  heldAfter,
  join,
  leading,
  other,
  pulse,
  setupOf,
  third,
} from './driven.js'

describe('A member', () => {
  it('is evicted after twenty unanswered heartbeats, and its round expires', () => {
    const driven = leading({ localSteps: 1_000 }, [other]).clear().advanceTime(9_500)
    assert.deepEqual(driven.entries(), [])
    driven.advanceTime(1_000)
    assert.deepEqual(driven.kinds(), ['expire', 'evict'])
    const [, evicted] = driven.entries()
    assert.ok(evicted.kind === 'evict' && !evicted.left, 'it may come back')
  })

  it('that announces its departure is recorded as having left', () => {
    const driven = leading({}, [other]).clear().from(other, { type: 'leave', reason: 'stopped by its user' })
    const [, evicted] = driven.entries()
    assert.ok(evicted.kind === 'evict' && evicted.left)
  })

  it('is not evicted, and its round does not expire, because of a stall of the leader itself', () => {
    const driven = leading({}, [other]).advanceTime(2_000, [other]).clear()
    driven.at += 3_600_000
    driven.timer('heartbeat')
    assert.deepEqual(driven.entries(), [])
    driven.from(other, pulse(driven, other)).advanceTime(5_000, [other])
    assert.deepEqual(
      driven.entries().filter((entry) => entry.kind !== 'apply'),
      [],
    )
  })

  it('keeps a round from an earlier term during a stall of the leader, but not past its deadline', () => {
    const { ledger } = leading({}, [other]).replica
    const driven = new Driven(setupOf(founder, { replicas: 1 }, heldAfter(ledger))).start(other)
    const { id, deadlineMs } = ledger.open.find(({ worker }) => worker === other) ?? assert.fail()
    driven.at += 3_600_000
    assert.equal(driven.advanceTime(1_000, [other]).openOf(other)?.id, id)
    assert.notEqual(driven.advanceTime(deadlineMs, [other]).openOf(other)?.id, id)
  })

  it('gets its assignment again if its pulse does not list it one heartbeat later', () => {
    const driven = leading({}, [other])
    const open = driven.openOf(other) ?? assert.fail()
    const at = (phase: 'idle' | 'offering' | 'training', ...assignments: AssignmentId[]) =>
      driven.clear().from(other, pulse(driven, other, { phase, assignments }))
    driven.at = 250
    at('idle')
    assert.deepEqual(driven.sent(other, 'entries'), [])
    driven.at = 1_500
    at('idle')
    const [entry] = driven.sent(other, 'entries')[0].entries
    assert.ok(entry.kind === 'assign' && entry.assignment.id === open.id)
    at('offering', assignmentId(1))
    assert.equal(driven.sent(other, 'entries').length, 1, 'nor may it be working on an older one')
    at('training', open.id)
    assert.deepEqual(driven.sent(other, 'entries'), [])
  })

  it('that rejoins with its round in progress keeps it', () => {
    const driven = leading({}, [other]).clear()
    join(driven, other, { holding: [driven.openOf(other)?.id ?? assert.fail()] })
    assert.deepEqual(driven.entries(), [])
    assert.deepEqual(driven.sent(other, 'entries'), [])
    assert.equal(driven.sent(other, 'welcome').length, 1)
  })

  it('is not welcomed before its admission is committed', () => {
    const driven = leading().clear()
    driven.completesAtOnce = false
    join(driven, other)
    join(driven, other)
    assert.deepEqual(driven.sent(other, 'welcome'), [])
    assert.deepEqual(driven.kinds(), ['admit', 'assign'])
    driven.flush()
    assert.equal(driven.sent(other, 'welcome').length, 1)
  })

  it('may take the name of a peer that is no longer connected, which is evicted', () => {
    const driven = leading({}, [other])
    join(driven, third, { name: 'other' })
    assert.match(
      driven.sent(third, 'turned-away')[0].reason,
      /another peer in this run is already named 'other'/,
    )
    driven.event({ type: 'disconnected', peer: other }).clear()
    join(driven, third, { name: 'other' })
    assert.deepEqual(driven.kinds(), ['expire', 'evict', 'admit', 'assign'])
  })

  it('that was revoked is not admitted again', () => {
    const driven = leading({ localSteps: 10_000 }, [other])
    for (let i = 0; i < 8; i++) {
      driven.advanceTime(70_000, [other])
      arrive(driven, other, { steps: 9 })
    }
    assert.ok(driven.kinds().includes('revoke'))
    driven.clear()
    join(driven, other)
    assert.match(driven.sent(other, 'turned-away')[0].reason, /it was revoked: 8 contributions/)
  })

  it("whose log ends before the leader's begins gets a snapshot", () => {
    const driven = leading({ replicas: 2 }, [other])
    const { replica } = driven
    const base = { index: 3, term: 1 }
    driven.state = { ...driven.state, replica: { ...replica, base, log: replica.log.slice(3) } }
    driven.clear()
    join(driven, other, { log: { index: 2, term: 1 } })
    assert.deepEqual(driven.sent(other, 'welcome')[0].snapshot, { version: 0, stateDigest: digestOf(0) })
    driven.clear()
    join(driven, other, { log: base })
    assert.equal(driven.sent(other, 'welcome')[0].snapshot, null)
  })

  it('that votes gets its snapshot before it is readmitted, as it may be needed to commit that very entry', () => {
    const driven = elected([founder, other, third])
    // It is evicted after a long silence.
    acknowledge(driven.advanceTime(10_500, [other]), other)
    const { replica } = driven
    const base = { index: 6, term: 2 }
    driven.state = { ...driven.state, replica: { ...replica, base, log: replica.log.slice(1) } }
    driven.clear()
    for (let i = 0; i < 2; i++) join(driven, third, { log: { index: 5, term: 1 } })
    assert.equal(driven.replica.ledger.members.get(third)?.present, false)
    assert.deepEqual(driven.sent(third, 'welcome').at(-1)?.snapshot, { version: 0, stateDigest: digestOf(0) })
  })

  it('with the worker role does not become a replica, unless it is the validator', () => {
    const driven = leading({ replicas: 3 })
    join(driven, other, { role: 'worker' })
    join(driven, third)
    assert.deepEqual(
      [other, third].map((peer) => driven.sent(peer, 'welcome')[0].replica),
      [false, true],
    )
    const validating = leading({
      replicas: 3,
      validation: { by: other.slice(3), everyVersions: 6, batches: 1 },
    })
    join(validating, other, { role: 'worker' })
    assert.equal(validating.sent(other, 'welcome')[0].replica, true)
  })

  it('that joined by a ticket for workers does not hold the outer state, whatever role or name it asks for', () => {
    const validation = { by: other.slice(3), everyVersions: 6, batches: 1 }
    const driven = leading({ replicas: 3, validation })
    const through = { invitation: peerId('id-ticket'), by: founder, limits: { role: 'worker' } } as const
    for (const _ of [1, 2]) join(driven, other, { role: 'replica', through })
    assert.deepEqual(
      driven.sent(other, 'welcome').map(({ replica }) => replica),
      [false, false],
    )
    assert.equal(driven.kinds().filter((kind) => kind === 'admit').length, 2, "its own and the leader's")
  })

  it('cannot join by a used-up ticket, but can rejoin by the ticket that admitted it', () => {
    const driven = leading({ replicas: 3 })
    const through = { invitation: peerId('id-ticket'), by: founder, limits: { uses: 1 } }
    for (const peer of [other, third, other]) join(driven, peer, { through })
    assert.equal(driven.sent(other, 'welcome').length, 2)
    const [{ reason }] = driven.sent(third, 'turned-away')
    assert.equal(reason, 'its ticket admits only 1 machine and has been used up')
  })

  it('is told the replicas and their addresses', () => {
    const driven = leading({ replicas: 2 })
    driven.event({ type: 'connected', peer: other })
    join(driven, other, { addresses: ['/ip4/10.0.0.7/tcp/1'] })
    assert.deepEqual(driven.sent(other, 'welcome')[0].replicas, [
      { peer: founder, addresses: [] },
      { peer: other, addresses: ['/ip4/10.0.0.7/tcp/1'] },
    ])
  })

  it("from another cluster leaves most replica slots to the leader's cluster until the run begins", () => {
    const late = peerId('id-late')
    const withRemoteJoiners = () => {
      const driven = leading({ replicas: 3, startPeers: 4 })
      for (const peer of [other, third]) {
        driven.event({ type: 'connected', peer })
        join(driven, peer, { cluster: 'meadow' })
      }
      return driven
    }
    const isReplica = (driven: Driven, peer: PeerId) => driven.lead.proposed.members.get(peer)?.replica
    const near = withRemoteJoiners()
    join(near, late, { cluster: 'lake' })
    assert.deepEqual(
      [other, third, late].map((peer) => isReplica(near, peer)),
      [true, false, true],
    )
    const alone = withRemoteJoiners().advanceTime(2_000, [other, third])
    assert.ok(!isReplica(alone, third))
    alone.timer('gather').advanceTime(1_000, [other, third])
    assert.ok(isReplica(alone, third), 'no closer peer joined')
  })

  it('is awaited without a timeout if `startPeers` requires it, and the user is told how many are present', () => {
    const driven = leading({ startPeers: 3, replicas: 1 })
    driven.advanceTime(gatherMs).timer('gather').advanceTime(2_000)
    join(driven, other)
    assert.equal(driven.advanceTime(2_000, [other]).openOf(founder), undefined)
    assert.deepEqual(JSON.stringify(driven.of('report')).match(/\d of \d \w+ here/g), [
      '1 of 3 is here',
      '2 of 3 are here',
    ])
    join(driven, third)
    assert.notEqual(driven.openOf(founder), undefined)
  })

  it('that is connected but still starting delays an unattended run only up to a limit', () => {
    const driven = leading({ startPeers: 2 })
    driven.state = { ...driven.state, setup: { ...driven.state.setup, isUnattended: true } }
    driven.event({ type: 'connected', peer: peerId('id-loading') })
    assert.equal(driven.advanceTime(gatherMs).timer('gather').openOf(founder), undefined)
    assert.notEqual(driven.advanceTime(maxGatherMs).timer('gather').openOf(founder), undefined)
  })
})
