// How a voter decides on its vote (Raft, sections 5.2, 5.4.1 and 6; stickiness: dissertation, section 9.6).
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import type { Entry, EntryBody } from '../../../src/protocol/core/ledger/entries.js'
import { lastPoint } from '../../../src/protocol/core/ledger/log.js'
import { answer, ask, end, hardOf, heartbeat, three } from './ballots.js'
import { admission, elected, founder, ledgerOf, other, third, voter } from './driven.js'

describe('A voter asked for its vote', () => {
  it('gives one vote per term, to the first candidate that asks (5.2)', () => {
    const driven = voter(other, three).from(founder, ask(2)).from(third, ask(2))
    assert.deepEqual(answer(driven, founder), [true, 'its ledger is complete, and there is no leader'])
    assert.deepEqual(answer(driven, third), [false, 'the vote of term 2 went to founder'])
    driven.clear().from(founder, ask(2))
    assert.equal(answer(driven, founder)[0], true, 'the same answer to the same candidate')
    driven.from(third, ask(3))
    assert.equal(answer(driven, third)[0], true, 'a new vote in a new term')
  })

  it('keeps its vote after a restart', () => {
    const hard = { term: 2, vote: founder, epoch: 0 }
    const driven = voter(other, three, { hard }).from(third, ask(2))
    assert.equal(answer(driven, third)[0], false)
  })

  it('answers once its vote is durable, and not before', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    driven.from(founder, ask(2))
    assert.deepEqual(driven.outbox, [])
    assert.deepEqual(driven.of('persist')[0].hard, { term: 2, vote: founder, epoch: 0 })
    driven.flush()
    assert.equal(answer(driven, founder)[0], true)
  })

  it('refuses a candidate with a less complete ledger than its own, comparing terms first and then length (5.4.1)', () => {
    const entry: Entry = { kind: 'validate', version: 0, loss: 1, index: end.index + 1, term: 1 }
    const driven = voter(other, three, { log: [entry] })
    const asked = (index: number, term: number) =>
      answer(driven.clear().from(founder, ask(driven.state.term + 1, { last: { index, term } })), founder)
    assert.deepEqual(asked(end.index, 1), [
      false,
      `its ledger ends at entry ${end.index} of term 1, but this one at entry ${end.index + 1} of term 1`,
    ])
    assert.equal(asked(end.index + 9, 0)[0], false)
    assert.equal(asked(end.index + 1, 1)[0], true)
    assert.equal(asked(1, 2)[0], true)
  })

  it('moves to the term of a candidate refused for its ledger, so that it ignores older leaders (5.1)', () => {
    const driven = voter(other, three).from(founder, ask(7, { last: { index: 0, term: 0 } }))
    assert.equal(answer(driven, founder)[0], false)
    assert.deepEqual(hardOf(driven), [7, null])
    driven.from(third, ask(6))
    assert.deepEqual(answer(driven, third), [false, 'term 6 is over; term 7 has begun'])
  })

  it('votes for a replica that became a voter by entries missing in its own log', () => {
    const newcomer = peerId('id-newcomer')
    const driven = voter(other, three, { learners: [newcomer] })
    const end = lastPoint(driven.state.replica ?? assert.fail())
    driven.from(newcomer, ask(2, { last: { index: end.index + 1, term: 1 } }))
    assert.equal(answer(driven, newcomer)[0], true)
  })

  const inLog = (...bodies: EntryBody[]): Entry[] =>
    bodies.map((body, i) => ({ ...body, index: ledgerOf([founder]).index + i + 1, term: 1 }))

  it('votes for a replica that only its log names, and follows it, as a restart forgets what is committed', () => {
    const log = inLog(admission(other), admission(third))
    const driven = voter(other, [founder], { log }).from(third, ask(2, { last: { index: 9, term: 1 } }))
    assert.equal(answer(driven, third)[0], true)
    assert.equal(driven.from(third, heartbeat(2)).state.leader, third)
  })

  it('refuses a peer that its log shows to be evicted since, or a plain worker', () => {
    const evict = { kind: 'evict', peer: third, left: false, reason: 'it was silent' } as const
    const revoke = { kind: 'revoke', who: third, reason: 'its key was lost' } as const
    for (const since of [[evict], [revoke], [evict, admission(third, false)], [admission(third, false)]]) {
      const driven = voter(other, [founder], { log: inLog(admission(third), ...since) })
      driven.from(third, ask(2, { last: { index: 9, term: 1 } })).from(third, heartbeat(2))
      const reason = 'it is not a voter'
      assert.deepEqual(driven.refused(), [
        { what: 'candidate', reason },
        { what: 'heartbeat', reason },
      ])
    }
  })

  it('refuses peers that hold no state, whatever term they name', () => {
    const stranger = peerId('id-stranger')
    const driven = voter(other, three).from(stranger, ask(99))
    assert.deepEqual(driven.refused(), [{ what: 'candidate', reason: 'it is not a voter' }])
    assert.deepEqual([hardOf(driven), driven.outbox], [[1, null], []])
  })

  it('refuses a candidate from another recovery generation', () => {
    const driven = voter(other, three).from(founder, ask(99, { epoch: 1 }))
    assert.match(
      driven.refused()[0].reason,
      /it belongs to recovery generation 1, but this run is in generation 0; each forced recovery starts a new one/,
    )
    assert.equal(driven.state.term, 1)
  })

  it('refuses while it hears a leader, and does not even adopt the newer term (9.6)', () => {
    const driven = voter(other, three).from(founder, heartbeat(2))
    driven.at += 2_000
    for (const pre of [true, false]) {
      driven.from(third, ask(9, { pre }))
      assert.deepEqual(answer(driven, third), [false, 'founder is leading and responsive'])
    }
    assert.deepEqual(hardOf(driven), [2, null])
    driven.at += 600
    driven.from(third, ask(9))
    assert.equal(answer(driven, third)[0], true, 'once the leader has been silent for too long')
  })

  it('refuses if it leads, and does not step down for a candidate cut off by a bad link', () => {
    const driven = elected(three).clear().from(third, ask(9))
    assert.deepEqual(answer(driven, third), [false, 'founder is leading and responsive'])
    assert.equal(driven.lead.term, 2)
  })

  it('gives its vote if the leader itself asked for the election (3.10)', () => {
    const driven = voter(other, three).from(founder, heartbeat(2))
    driven.from(third, ask(3, { transfer: true }))
    assert.equal(answer(driven, third)[0], true)
  })

  it('restarts its election timer when it grants the vote', () => {
    const driven = voter(other, three).from(founder, ask(2))
    assert.deepEqual(driven.timers(), [['election', 2_500]])
  })
})

describe('A peer that is not a voter', () => {
  it('never runs for leader', () => {
    const learner = peerId('id-learner')
    const driven = voter(learner, three, { learners: [learner] }).timer('election')
    driven.from(founder, heartbeat(2)).from(founder, { type: 'take-over', epoch: 0, term: 2 })
    assert.deepEqual([driven.sent(other, 'ask-vote'), hardOf(driven)], [[], [2, null]])
    assert.deepEqual(
      driven.timers().filter(([name]) => name === 'election'),
      [],
    )
  })

  it('still votes, as the candidate may know a newer configuration (section 6)', () => {
    const learner = peerId('id-learner')
    const driven = voter(learner, three, { learners: [learner] })
    driven.from(founder, ask(2, { last: { index: end.index + 1, term: 1 } }))
    assert.equal(answer(driven, founder)[0], true)
  })
})
