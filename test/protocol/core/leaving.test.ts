// A peer stopped by its user hands over its duties, and waits a limited time for that.
import assert from 'node:assert/strict'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import {
  acknowledge,
  admission,
  arrive,
  type Driven,
  elect,
  elected,
  founder,
  leading,
  ledgerOf,
  other,
  pulse,
  third,
  voter,
} from './driven.js'
import { assign, heartbeat, round } from './joined.js'

const three = [founder, other, third]
const start = ledgerOf(three).index
const stop = (driven: Driven) => driven.clear().event({ type: 'stop-requested', together: false })
const stopTogether = (driven: Driven) => driven.clear().event({ type: 'stop-requested', together: true })
const ended = (driven: Driven) => driven.of('end').map(({ outcome }) => outcome)
const waits = (driven: Driven) => driven.timers().filter(([name]) => name === 'leaving')

describe('A leader that is stopped', () => {
  it('hands over to the voter with the most complete log and steps down', () => {
    const driven = elected(three)
    driven.event({ type: 'validated', version: 0, loss: 1 })
    acknowledge(driven, third)
    stop(driven)
    assert.deepEqual(driven.sent(third, 'take-over'), [{ type: 'take-over', epoch: 0, term: 2 }])
    assert.deepEqual(driven.sent(other, 'take-over'), [])
    assert.equal(driven.state.lead, null)
    const deposed = driven.of('report').find(({ report }) => report.type === 'deposed')?.report
    assert.ok(deposed?.type === 'deposed')
    assert.equal(deposed.reason, 'stopped by its user; handing over to third')
  })

  it('asks the new leader to evict it, and exits once that is committed', () => {
    const driven = stop(elected(three))
    assert.deepEqual(waits(driven), [['leaving', 1_000]])
    assert.deepEqual(ended(driven), [])
    driven.clear().from(third, {
      type: 'heartbeat',
      epoch: 0,
      term: 3,
      index: 0,
      version: 0,
      beat: 0,
      elapsedMs: 0,
      replicasAt: 0,
    })
    assert.deepEqual(driven.sent(third, 'leave'), [{ type: 'leave', reason: 'stopped by its user' }])
    const { index, term } = driven.replica.log.at(-1) ?? assert.fail()
    const evict: Entry = { kind: 'evict', peer: founder, left: true, reason: '', index: index + 1, term: 3 }
    driven.from(third, {
      type: 'append',
      epoch: 0,
      term: 3,
      prev: { index, term },
      entries: [evict],
      commit: index + 1,
    })
    assert.deepEqual(ended(driven), ['stopped'])
  })

  it('exits after a second if no new leader evicts it', () => {
    assert.deepEqual(ended(stop(elected(three)).timer('leaving')), ['stopped'])
  })

  it('exits at once if no one can take over, because it is alone or no one is reachable', () => {
    assert.deepEqual(ended(stop(elected([founder]))), ['stopped'])
    const driven = elected(three)
    for (const peer of [other, third]) driven.event({ type: 'disconnected', peer })
    assert.deepEqual(ended(stop(driven)), ['stopped'])
  })

  it('does not hand over to a replica without a vote, or to a voter that is being removed', () => {
    const learner = peerId('id-learner')
    const alone = stop(elected([founder], { learners: [learner] }))
    assert.deepEqual(alone.sent(learner, 'take-over'), [])
    const joint: Entry = {
      kind: 'configure',
      voters: three,
      next: [founder, third, learner],
      epoch: 0,
      reason: '',
      index: start + 2,
      term: 1,
    }
    const changing = stop(elected(three, { learners: [learner], log: [joint] }))
    assert.deepEqual(
      [changing.sent(other, 'take-over').length, changing.sent(third, 'take-over').length],
      [0, 1],
    )
  })

  it('does not run for leader again', () => {
    const driven = stop(elected(three)).clear().timer('election')
    assert.deepEqual([driven.sent(other, 'ask-vote'), driven.state.lead], [[], null])
  })

  it('exits at once without handing over if all voters stop together', () => {
    const driven = stopTogether(elected(three))
    assert.deepEqual(ended(driven), ['stopped'])
    assert.deepEqual(
      [other, third].flatMap((voter) => driven.sent(voter, 'take-over')),
      [],
    )
  })

  it('exits at once when it is stopped a second time', () => {
    assert.deepEqual(ended(stop(elected(three)).event({ type: 'stop-requested', together: false })), [
      'stopped',
    ])
  })
})

describe('The only voter, when it is stopped', () => {
  const withReplica = () => elected([founder], { learners: [other] })
  const catchUp = (driven: Driven) => acknowledge(driven, other).advanceTime(1_000, [other])

  it('gives its vote to a replica that has caught up, even if that has just missed heartbeats', () => {
    const driven = stop(catchUp(catchUp(withReplica()).advanceTime(2_500, [])))
    acknowledge(acknowledge(driven, other), other)
    assert.deepEqual(driven.replica.ledger.configuration.voters, [other])
    assert.equal(driven.sent(other, 'take-over').length, 1)
  })

  it('waits for a replica that is still catching up', () => {
    const driven = stop(withReplica())
    assert.deepEqual([ended(driven), driven.replica.configuration.next], [[], null])
    assert.deepEqual(catchUp(driven).replica.configuration.next, [other])
  })

  it('keeps its vote and exits if that replica goes away or takes too long', () => {
    const gone = stop(withReplica()).event({ type: 'disconnected', peer: other })
    for (const driven of [gone, stop(withReplica()).timer('leaving')])
      assert.deepEqual([ended(driven), driven.replica.configuration.next], [['stopped'], null])
  })

  it('completes a change to three voters, and then hands over', () => {
    const joint: Entry = {
      kind: 'configure',
      voters: [founder],
      next: three,
      epoch: 0,
      reason: '',
      index: start + 1,
      term: 1,
    }
    const driven = stop(elect(voter(founder, [founder], { learners: [other, third], log: [joint] }), other))
    for (let round = 0; round < 3 && driven.state.lead !== null; round++)
      acknowledge(driven.advanceTime(500, [other]), other)
    assert.deepEqual(driven.replica.ledger.configuration.voters, three)
    assert.equal(driven.sent(other, 'take-over').length, 1)
  })
})

describe('A member that is stopped', () => {
  const heard = (driven: Driven) => driven.from(founder, heartbeat({ term: 2, index: start }))

  it('tells the leader and stops training at once', () => {
    const driven = heard(voter(other, three))
    const entry: Entry = { ...assign({ ...round, id: assignmentId(start + 1) }, start + 1), term: 2 }
    driven.from(founder, { type: 'entries', epoch: 0, term: 2, entries: [entry] })
    assert.equal(driven.of('train').length, 1)
    stop(driven)
    assert.equal(driven.of('abort-training').length, 1)
    assert.equal(driven.sent(founder, 'leave').length, 1)
  })

  it('remains a voter if all voters stop together: it exits at once without asking to be evicted', () => {
    const driven = stopTogether(heard(voter(other, three)))
    assert.deepEqual([ended(driven), driven.sent(founder, 'leave')], [['stopped'], []])
  })

  it('waits to be replaced if it is a voter, as that change may need its vote', () => {
    const driven = stop(heard(voter(other, three)))
    assert.deepEqual([ended(driven), waits(driven)], [[], [['leaving', 1_000]]])
    const learner = peerId('id-learner')
    const worker = voter(learner, three, { learners: [learner] })
    assert.deepEqual(ended(stop(heard(worker))), ['stopped'])
  })

  it('exits at once if no leader is reachable', () => {
    assert.deepEqual(ended(stop(voter(other, three))), ['stopped'])
    const cut = heard(voter(other, three)).event({ type: 'disconnected', peer: founder })
    assert.deepEqual(ended(stop(cut)), ['stopped'])
  })

  it('exits if the connection to the leader closes while it waits', () => {
    const driven = stop(heard(voter(other, three))).event({ type: 'disconnected', peer: founder })
    assert.deepEqual(ended(driven), ['stopped'])
  })
})

describe('A leader told that a member is leaving', () => {
  it('evicts it, and reduces the set of voters if no one can replace it', () => {
    const driven = elected(three).advanceTime(1_000, [other, third])
    driven.clear().from(third, { type: 'leave', reason: 'stopped by its user' })
    const [evict, joint] = driven.entries()
    assert.ok(evict.kind === 'evict' && evict.left)
    assert.ok(joint.kind === 'configure')
    assert.deepEqual([joint.voters, joint.next], [three, [founder]])
    assert.match(joint.reason, /a voter left, and there is no replica to replace it/)
  })

  it("gives the member's vote to a reliable replica", () => {
    const learner = peerId('id-learner')
    const driven = elected(three, { learners: [learner] }).advanceTime(6_000, [other, third, learner])
    acknowledge(driven, other, third, learner)
    driven.advanceTime(500, [other, third, learner])
    driven.clear().from(third, { type: 'leave', reason: 'stopped by its user' })
    const joint = driven.entries().find(({ kind }) => kind === 'configure')
    assert.ok(joint?.kind === 'configure')
    assert.deepEqual(joint.next, [founder, other, learner])
    assert.equal(joint.reason, 'a replica replaces a voter that left')
  })

  it('announces the newest version it has to a worker, even while it computes another', () => {
    const driven = leading({ grace: 0 }, [other])
    arrive(driven, other)
    driven.completesAtOnce = false
    const { payload } = arrive(driven, other)
    driven.event({ type: 'payload-held', payload }).flush()
    assert.deepEqual([driven.replica.applied, driven.replica.ledger.version], [1, 2])
    driven.clear().from(other, { type: 'leave', reason: '' })
    assert.deepEqual(
      driven.sent(other, 'version').map(({ version }) => version),
      [1],
    )
  })

  it("restores the member's records when it comes back", () => {
    const driven = elected(three).advanceTime(1_000, [other, third])
    driven.from(third, { type: 'leave', reason: '' })
    driven.clear().from(third, {
      type: 'join',
      name: 'third',
      cluster: 'lake',
      role: 'replica',
      speed: 10,
      holding: [],
      log: { index: start, term: 1 },
      addresses: [],
      through: null,
    })
    const admit = driven.entries().find(({ kind }) => kind === 'admit')
    assert.deepEqual(admit, { ...admission(third), index: admit?.index, term: 2 })
    assert.equal(driven.lead.proposed.members.get(third)?.left, false)
    driven.from(third, pulse(driven, third))
  })
})
