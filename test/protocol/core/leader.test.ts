// What a leader may do and when, and which replicas it makes voters.

import assert from 'node:assert/strict'
import { propose } from '../../../src/protocol/core/leading/raft/proposals.js'
import type { Heartbeat } from '../../../src/protocol/core/messages.js'
import {
  acknowledge,
  arrive,
  Driven,
  digestOf,
  elect,
  elected,
  founder,
  heldAfter,
  join,
  leading,
  other,
  pulse,
  setupOf,
  third,
  voter,
} from './driven.js'

describe('A leader', () => {
  it('assigns rounds to idle members after a restart, as their pulses arrive', () => {
    const driven = leading({ grace: 2 }, [other])
    driven.at = 1_000
    arrive(driven, other)
    const held = heldAfter(driven.replica.ledger, { hard: { term: 1, vote: founder, epoch: 0 } })
    const again = new Driven(setupOf(founder, { startPeers: 2, grace: 2, replicas: 1 }, held))
    again.at = 50_000
    again.start(other)
    assert.equal(again.openOf(other), undefined)
    again.clear().from(other, pulse(again, other, { phase: 'idle' }))
    assert.equal(again.openOf(other)?.base, 1)
  })

  it('persists all entries of one event in a single write', () => {
    const driven = leading({ grace: 2 }, [other, third])
    driven.at = 1_000
    for (const worker of [founder, other]) arrive(driven, worker)
    driven.clear()
    driven.completesAtOnce = false
    arrive(driven, third)
    driven.flush()
    driven.event({ type: 'outer-applied', version: 3, digest: digestOf(3), stateDigest: digestOf(3) })
    assert.deepEqual(
      driven.of('persist').map(({ entries }) => entries.length),
      [1, 3],
    )
  })

  it('does not end the run if a worker on standby fails a round while no worker is active', () => {
    const driven = leading({}, [other, third])
    const { id: assignment } = driven.openOf(other) ?? assert.fail('it has no round')
    const ctx = { state: driven.state, effects: [], at: 0, date: 0 }
    for (const worker of [founder, other])
      propose(ctx, { kind: 'split', worker, batch: { share: 0, cost: 1 } })
    driven.state = ctx.state
    driven.from(third, { type: 'leave', reason: '' }).clear()
    driven.from(other, { type: 'give-up', assignment, reason: 'the engine failed' })
    assert.deepEqual(driven.kinds(), ['expire'])
  })

  it('deletes the timestamps of members that have left', () => {
    const driven = leading({}, [other, third])
    driven.from(other, { type: 'leave', reason: '' }).from(third, { type: 'leave', reason: '' })
    driven.advanceTime(1_000)
    assert.deepEqual([...driven.lead.heardAt.keys()], [founder])
    assert.deepEqual([...driven.lead.times.assignedAt.keys()], [...driven.lead.proposed.open.keys()])
  })

  it('assigns no round until its own no-op is committed (section 8)', () => {
    const driven = elect(voter(founder, [founder, other, third]), other)
    driven.from(other, pulse(driven, other, { phase: 'idle' }))
    join(driven, third, { log: { index: 5, term: 1 } })
    assert.deepEqual(driven.kinds(), ['no-op'])
    acknowledge(driven, other)
    driven.from(other, pulse(driven, other, { phase: 'idle' }))
    assert.deepEqual(driven.kinds(), ['no-op', 'assign', 'assign'])
  })

  it('assigns a round to its own worker, which was idle at the election', () => {
    const driven = voter(founder, [founder, other, third])
    driven.from(other, {
      type: 'welcome',
      epoch: 0,
      term: 1,
      replica: true,
      replicas: [],
      replicasAt: 0,
      revoked: [],
      snapshot: null,
    })
    driven.at = 10_000
    elect(driven, other)
    acknowledge(driven, other)
    assert.equal(driven.openOf(founder)?.base, 0)
  })

  it('reports how long the run has been in progress, including time without a leader', () => {
    const driven = elected(three)
    driven.advanceTime(60_000, [other, third]).advanceTime(5_000)
    assert.equal(driven.state.lead, null, 'the others are silent')
    driven.at += 60_000
    const [noop] = elect(driven.clear(), other).entries()
    assert.ok(noop.kind === 'no-op')
    assert.equal(noop.elapsedMs, 125_000)
    const successor = voter(other, three)
    successor.at = 5_000
    successor.from(founder, heartbeatAfter(300_000))
    successor.at = 65_000
    const [next] = elect(successor.clear(), third).entries()
    assert.ok(next.kind === 'no-op')
    assert.equal(next.elapsedMs, 360_000)
  })

  it('adds voters when replicas have been reliable for ten heartbeats', () => {
    const driven = withLearners()
    driven.clear().advanceTime(4_500, [other, third])
    assert.deepEqual(configurations(driven), [])
    driven.advanceTime(1_000, [other, third])
    // From here on, both sets have to agree. A majority of the new one is two of three.
    const joint = [[founder], [founder, other, third]]
    assert.deepEqual(configurations(driven), [joint])
    driven.advanceTime(1_000, [other, third])
    assert.deepEqual(configurations(driven), [joint], 'one change is committed before the next')
    acknowledge(driven, other)
    assert.deepEqual(configurations(driven), [joint, [[founder, other, third], null]])
  })

  it('gives no vote to a replica that lags several versions or has recently missed heartbeats', () => {
    const behind = withLearners()
    behind.clear().advanceTime(7_000, [other, third], { held: { version: -5, stateDigest: digestOf(0) } })
    assert.deepEqual(configurations(behind), [])
    const silent = withLearners()
    silent.advanceTime(1_500, [other, third]).clear().advanceTime(5_000, [other])
    assert.deepEqual(configurations(silent), [])
    silent.advanceTime(4_500, [other, third])
    assert.deepEqual(configurations(silent), [], 'its ten heartbeats start over')
    silent.advanceTime(1_500, [other, third])
    assert.equal(configurations(silent).length, 1)
  })

  it('gives no vote to a replica that has not stored the latest change of replicas', () => {
    const driven = withLearners()
    join(driven, third, { addresses: ['/moved'] })
    driven.clear().advanceTime(7_000, [other, third])
    assert.deepEqual(configurations(driven), [])
    acknowledge(driven, other, third).advanceTime(500, [other, third])
    assert.equal(configurations(driven).length, 1)
  })
})

const three = [founder, other, third]

const heartbeatAfter = (elapsedMs: number): Heartbeat => {
  return { type: 'heartbeat', epoch: 0, term: 2, index: 0, version: 0, beat: 0, elapsedMs, replicasAt: 0 }
}

/** A leader that is the only voter, and two more replicas that have everything it has. */
const withLearners = () => acknowledge(elected([founder], { learners: [other, third] }), other, third)

const configurations = (driven: Driven) =>
  driven.entries().flatMap((entry) => (entry.kind === 'configure' ? [[entry.voters, entry.next]] : []))
