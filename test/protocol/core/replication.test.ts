// How a leader's log reaches the replicas and is committed (Raft, sections 5.3 and 5.4.2), and the leader's
// lease (9.6, 6.4).
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import { lastPoint } from '../../../src/protocol/core/ledger/log.js'
import type { Append } from '../../../src/protocol/core/messages.js'
import {
  acknowledge,
  arrive,
  type Driven,
  elect,
  elected,
  founder,
  join,
  ledgerOf,
  manifestFor,
  other,
  pulse,
  third,
  voter,
} from './driven.js'

const three = [founder, other, third]
const start = ledgerOf(three).index
const validate = (index: number, term: number): Entry => ({
  kind: 'validate',
  version: 0,
  loss: 1,
  index,
  term,
})
const committed = (driven: Driven) => driven.replica.ledger.index
const acknowledged = (driven: Driven, peer: typeof other, index: number, ok = true) =>
  driven.from(peer, { type: 'appended', epoch: 0, term: driven.state.term, ok, index })
const indices = ({ entries }: Append) => entries.map(({ index }) => index)
/** A validation is the simplest entry that a leader can add to the ledger. */
const addEntry = (driven: Driven): Driven => {
  const version = driven.replica.applied
  const loss = 1
  const { last } = driven.lead.proposed.validation
  assert.ok(last === null || last.version < version, 'there is a newer version to validate')
  return driven.event({ type: 'validated', version, loss })
}

describe('An entry', () => {
  it('is committed once it is durable on a majority, whether or not that includes the leader (5.3)', () => {
    const driven = elected(three).clear()
    driven.completesAtOnce = false
    addEntry(driven)
    const { index } = driven.lead.proposed
    acknowledged(driven, other, index)
    assert.equal(committed(driven), index - 1, "only one of three, as the leader's own disk is slow")
    acknowledged(driven, third, index)
    assert.equal(committed(driven), index)
    const prompt = addEntry(elected(three))
    assert.equal(committed(prompt), index - 1)
    acknowledged(prompt, other, index)
    assert.equal(committed(prompt), index)
  })

  it('from an earlier term is only committed together with one of the current term, however many voters have it (5.4.2)', () => {
    const left = [validate(start + 1, 1), validate(start + 2, 1)]
    const driven = elect(voter(founder, three, { log: left }), other)
    for (const peer of [other, third]) acknowledged(driven, peer, start + 2)
    assert.equal(committed(driven), start)
    acknowledged(driven, third, start + 3)
    assert.equal(committed(driven), start + 3)
  })

  it('that replicas acknowledge twice or late is counted once', () => {
    const driven = addEntry(elected([...three, peerId('id-d'), peerId('id-e')]))
    const { index } = driven.lead.proposed
    for (let i = 0; i < 3; i++) acknowledged(driven, other, index)
    acknowledged(driven, other, 1)
    assert.equal(committed(driven), index - 1)
    acknowledged(driven, third, index)
    assert.equal(committed(driven), index)
  })

  it('is not skipped because of progress that a peer claimed before it became a replica', () => {
    const driven = elected([founder])
    const { index } = driven.lead.proposed
    acknowledged(driven, other, index)
    assert.equal(driven.lead.progress[other], undefined)
  })

  it('is not committed by answers to an earlier term, or by replicas that do not vote', () => {
    const learner = peerId('id-learner')
    const driven = addEntry(elected(three, { learners: [learner] }))
    const { index } = driven.lead.proposed
    acknowledged(driven, learner, index)
    driven.from(other, { type: 'appended', epoch: 0, term: 1, ok: true, index })
    assert.equal(committed(driven), index - 1)
  })
})

describe('A replica', () => {
  it("is sent a new leader's no-op, which follows the last entry that the leader had before", () => {
    const driven = elect(voter(founder, three), other)
    for (const peer of [other, third]) {
      const [append] = driven.sent(peer, 'append')
      assert.deepEqual(append.prev, { index: start, term: 1 })
      assert.deepEqual(indices(append), [start + 1])
    }
  })

  it('that lacks earlier entries gets them from the end of its log', () => {
    const log = Array.from({ length: 5 }, (_, i) => validate(start + 1 + i, 1))
    const driven = elect(voter(founder, three, { log }), other).clear()
    acknowledged(driven, third, start + 2, false)
    const [append] = driven.sent(third, 'append')
    assert.deepEqual(append.prev, { index: start + 2, term: 1 })
    assert.deepEqual(
      indices(append),
      [3, 4, 5, 6].map((i) => start + i),
    )
  })

  it('is not sent acknowledged entries again when an old rejection arrives late', () => {
    const log = Array.from({ length: 5 }, (_, i) => validate(start + 1 + i, 1))
    const driven = elect(voter(founder, three, { log }), other)
    acknowledged(driven, third, start + 4).clear()
    acknowledged(driven, third, 0, false)
    assert.deepEqual(indices(driven.sent(third, 'append')[0]), [start + 5, start + 6])
  })

  it('that rejects several messages in transit is sent its backlog once per heartbeat', () => {
    const log = Array.from({ length: 5 }, (_, i) => validate(start + 1 + i, 1))
    const driven = elect(voter(founder, three, { log }), other).clear()
    const resentAfter = () => driven.sent(third, 'append').map(({ prev }) => prev.index - start)
    for (const end of [2, 2, 2, 3]) acknowledged(driven, third, start + end, false)
    assert.deepEqual(resentAfter(), [2])
    acknowledged(driven, third, start + 1, false)
    assert.deepEqual(resentAfter(), [2, 1], 'a conflict moves further back at once')
    driven.at += 500
    driven.timer('heartbeat').from(third, pulse(driven, third)).clear()
    acknowledged(driven, third, start + 1, false)
    assert.deepEqual(resentAfter(), [1])
  })

  it('that waits for a snapshot is not sent the log again with every heartbeat, unless it votes', () => {
    const learner = peerId('id-learner')
    const driven = elected(three, { learners: [learner] })
    const { index } = driven.lead.proposed
    addEntry(driven).at += 500
    driven.timer('heartbeat').clear()
    for (const peer of [learner, third]) driven.from(peer, pulse(driven, peer, { index, held: null }))
    assert.deepEqual(driven.sent(learner, 'append'), [])
    assert.deepEqual(driven.sent(third, 'append').map(indices), [[index + 1]])
  })

  it('is sent new entries while earlier answers are still in transit', () => {
    const driven = elect(voter(founder, three), other)
    acknowledge(driven, other).clear()
    addEntry(driven)
    assert.deepEqual(indices(driven.sent(third, 'append')[0]), [driven.lead.proposed.index])
  })

  it('that is far behind is sent a hundred entries at a time, with up to ten messages in transit', () => {
    const log = Array.from({ length: 2_500 }, (_, i) => validate(start + 1 + i, 1))
    const driven = elect(voter(founder, three, { log }), other).clear()
    acknowledged(driven, third, start, false)
    const appends = driven.sent(third, 'append')
    assert.deepEqual(
      appends.map(({ entries }) => entries.length),
      Array.from({ length: 10 }, () => 100),
    )
    driven.clear()
    acknowledged(driven, third, start + 100)
    assert.deepEqual(indices(driven.sent(third, 'append')[0])[0], start + 1_001)
  })

  it('is sent nothing while disconnected, and then what it lacks', () => {
    const driven = elected(three).event({ type: 'disconnected', peer: third })
    addEntry(driven.clear())
    assert.deepEqual(driven.sent(third, 'append'), [])
    driven.event({ type: 'connected', peer: third })
    assert.deepEqual(indices(driven.sent(third, 'append')[0]), [driven.lead.proposed.index])
  })

  it('whose pulse shows that entries sent before the heartbeat are missing is sent them again', () => {
    const driven = addEntry(elected(three))
    const { index } = driven.lead.proposed
    driven.clear().from(third, pulse(driven, third, { index: index - 1 }))
    assert.deepEqual(driven.sent(third, 'append'), [], 'it may have crossed the answer')
    driven.at += 500
    driven
      .timer('heartbeat')
      .clear()
      .from(third, pulse(driven, third, { index: index - 1 }))
    assert.deepEqual(indices(driven.sent(third, 'append')[0]), [index])
  })

  it('that has all entries is asked to acknowledge them again if its acknowledgement was lost', () => {
    const driven = addEntry(elected(three))
    driven.at += 500
    driven.timer('heartbeat').clear().from(third, pulse(driven, third))
    const [append] = driven.sent(third, 'append')
    assert.deepEqual([append.prev, append.entries], [lastPoint(driven.replica), []])
    acknowledge(driven, third)
    driven.at += 500
    driven.timer('heartbeat').clear().from(third, pulse(driven, third))
    assert.deepEqual(driven.sent(third, 'append'), [])
  })
})

describe('The lease of a leader', () => {
  const afterSilence = (driven: Driven, ms: number): Driven => {
    driven.at += ms
    return driven.clear()
  }

  it('counts from when the heartbeat answered by a majority was sent, not from the answer', () => {
    const driven = elected(three)
    driven.at = 1_000
    driven.timer('heartbeat')
    driven.at = 2_900
    driven.from(other, pulse(driven, other, { beat: 1_000 })).clear()
    driven.at = 3_000
    addEntry(driven)
    assert.deepEqual(driven.kinds(), ['validate'])
    driven.at = 3_001
    driven.clear().from(other, { type: 'leave', reason: '' })
    assert.deepEqual(driven.kinds(), [])
  })

  it('starts with the votes, counted from when they were requested', () => {
    const driven = voter(founder, three).timer('election')
    driven.at = 1_500
    elect(driven, other)
    acknowledge(driven, other)
    assert.deepEqual(addEntry(afterSilence(driven, 1_999)).kinds(), ['validate'])
    assert.deepEqual(entriesAfterJoin(afterSilence(driven, 2)), [])
  })

  const entriesAfterJoin = (driven: Driven): string[] => {
    const late = peerId('id-late')
    driven.event({ type: 'connected', peer: late })
    join(driven, late)
    return driven.kinds()
  }

  it('prevents any new ledger entry once it has expired, whatever happens', () => {
    const driven = elected(three)
    driven.advanceTime(500, [other, third], { phase: 'idle', assignments: [] })
    assert.ok(driven.openOf(other) !== undefined && driven.openOf(third) !== undefined)
    acknowledge(driven, other, third)
    const [contribution, wrong] = [manifestFor(driven, other), manifestFor(driven, third, { steps: 3 })]
    afterSilence(driven, 2_001)
    assert.deepEqual(entriesAfterJoin(driven), [])
    driven.event({ type: 'contribution', from: other, manifest: contribution, problem: null })
    driven.event({ type: 'contribution', from: third, manifest: wrong, problem: null })
    driven.event({ type: 'validated', version: 0, loss: 1 })
    driven.from(third, { type: 'give-up', assignment: wrong.assignment, reason: '' })
    driven.from(third, { type: 'leave', reason: '' })
    for (const name of ['grace', 'gather', 'time-limit'] as const) driven.timer(name)
    assert.deepEqual(driven.kinds(), [])
  })

  it('lets pending work proceed once it is valid again', () => {
    const driven = elected(three)
    driven.advanceTime(500, [other, third], { phase: 'idle', assignments: [] })
    acknowledge(driven, other, third)
    afterSilence(driven, 2_001)
    arrive(driven, other)
    assert.deepEqual(driven.kinds(), [])
    driven.timer('heartbeat').from(third, pulse(driven, third))
    assert.deepEqual(driven.kinds().slice(0, 1), ['apply'])
  })

  it('is not extended by answers to heartbeats that were never sent', () => {
    const driven = elected(three)
    driven.from(other, pulse(driven, other, { beat: 1e9 }))
    driven.at = 2_001
    assert.deepEqual(entriesAfterJoin(driven.clear()), [])
  })

  it('needs a majority: of five voters, one other is not enough, but two are', () => {
    const five = [...three, peerId('id-d'), peerId('id-e')]
    const one = elected(five).advanceTime(2_500, [other])
    assert.deepEqual(entriesAfterJoin(one.clear()), [])
    const two = elected(five).advanceTime(2_500, [other, third])
    assert.ok(entriesAfterJoin(two.clear()).includes('admit'))
  })

  it('is always valid if the leader is the only voter', () => {
    const driven = elected([founder])
    driven.at = 1e6
    assert.ok(entriesAfterJoin(driven.clear()).includes('admit'))
  })

  it('makes the leader step down if it is not renewed within the election timeout', () => {
    const driven = elected(three).advanceTime(2_000)
    assert.notEqual(driven.state.lead, null)
    driven.clear().advanceTime(1_000)
    assert.equal(driven.state.lead, null)
    const deposed = driven.of('report').find(({ report }) => report.type === 'deposed')
    assert.deepEqual(deposed?.report, {
      type: 'deposed',
      term: 2,
      reason: 'no answer from a majority of the voters for 2.5 s',
    })
  })
})
