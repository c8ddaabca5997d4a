// Elections: who runs for leader and who wins (Raft, sections 5.1, 5.2 and 8; pre-vote: dissertation, 9.6).
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { answer, ask, grant, hardOf, heartbeat, three } from './ballots.js'
import { elect, elected, founder, other, third, voter } from './driven.js'

describe('A voter that hears no leader', () => {
  it('first holds a pre-vote, which changes no term or vote (9.6)', () => {
    const candidate = voter(founder, three).timer('election')
    assert.deepEqual(hardOf(candidate), [1, null])
    assert.deepEqual(candidate.of('persist'), [])
    for (const peer of [other, third])
      assert.deepEqual(candidate.sent(peer, 'ask-vote'), [ask(2, { pre: true })])
    const asked = voter(other, three)
    const before = asked.state
    asked.from(founder, ask(2, { pre: true }))
    assert.deepEqual(answer(asked, founder), [true, 'its ledger is complete, and there is no leader'])
    assert.equal(asked.state, before)
    assert.deepEqual(asked.of('persist'), [])
    assert.deepEqual(asked.timers(), [])
  })

  it('runs in a new term with its own vote once a majority would support it', () => {
    const candidate = voter(founder, three).timer('election').clear()
    candidate.completesAtOnce = false
    candidate.from(other, grant(2, { pre: true }))
    assert.deepEqual(hardOf(candidate), [2, founder])
    assert.deepEqual(candidate.outbox, [], 'nothing is sent before its vote is durable')
    assert.deepEqual(candidate.of('persist')[0].hard, { term: 2, vote: founder, epoch: 0 })
    candidate.flush()
    assert.deepEqual(candidate.sent(third, 'ask-vote'), [ask(2)])
  })

  it('does not raise its term while no one would support it, however often it asks (9.6)', () => {
    const candidate = voter(founder, three)
    for (let i = 0; i < 10; i++)
      candidate.timer('election').from(other, grant(1, { pre: true, granted: false }))
    assert.deepEqual(hardOf(candidate), [1, null])
  })

  it('can still win its pre-vote after the set of voters has shrunk', () => {
    const candidate = voter(other, [...three, peerId('id-d'), peerId('id-e')]).timer('election')
    candidate.from(third, grant(2, { pre: true }))
    const { index, term } = candidate.replica.ledger
    const entries = [
      { kind: 'configure', voters: three, next: null, epoch: 0, reason: 'two left', index: index + 1, term },
    ] as const
    candidate.state = { ...candidate.state, leader: founder }
    candidate.from(founder, { type: 'append', epoch: 0, term, prev: { index, term }, entries, commit: index })
    candidate.event({ type: 'disconnected', peer: founder }).timer('election')
    assert.deepEqual(hardOf(candidate), [1, null], 'the old answers alone start no election')
    candidate.from(third, grant(2, { pre: true }))
    assert.deepEqual(hardOf(candidate), [2, other])
  })

  it('leads with the votes of a majority, including its own (5.2)', () => {
    const candidate = elect(voter(founder, three), other)
    assert.equal(candidate.lead.term, 2)
    const [noop] = candidate.entries()
    assert.ok(noop.kind === 'no-op')
    assert.match(noop.reason, /^there was no leader; elected by founder, other \(2 of 3 voters\)$/)
  })

  it('does not lead with fewer votes: two of four, two of five, one of two', () => {
    for (const size of [2, 4, 5]) {
      const voters = [...three, peerId('id-d'), peerId('id-e')].slice(0, size)
      const votes = voters.slice(1, Math.floor(size / 2) + 1)
      assert.notEqual(elect(voter(founder, voters), ...votes).state.lead, null, `${size} voters`)
      const fewer = elect(voter(founder, voters), ...votes.slice(1))
      assert.equal(fewer.state.lead, null, `${size} voters`)
    }
  })

  it('leads at once if it is the only voter', () => {
    assert.equal(voter(founder, [founder]).lead.term, 2)
  })

  it('counts each voter once, and ignores peers that are not voters', () => {
    const learner = peerId('id-learner')
    const five = [...three, peerId('id-d'), peerId('id-e')]
    const candidate = voter(founder, five, { learners: [learner] }).timer('election')
    for (const peer of [other, other, learner]) candidate.from(peer, grant(2, { pre: true }))
    assert.equal(candidate.state.term, 1)
    assert.ok(
      candidate.refused().some(({ what, reason }) => what === 'vote' && reason === 'it is not a voter'),
    )
    candidate.from(third, grant(2, { pre: true }))
    assert.equal(candidate.state.term, 2)
  })

  it('accepts no vote for another term, and no pre-vote as a vote', () => {
    const candidate = voter(founder, three)
      .timer('election')
      .from(other, grant(2, { pre: true }))
    candidate.from(other, grant(1)).from(other, grant(2, { pre: true }))
    assert.equal(candidate.state.lead, null)
    candidate.from(other, grant(2))
    assert.notEqual(candidate.state.lead, null)
  })

  it('abandons its campaign when it hears of a newer term, or of a leader in its own term (5.2)', () => {
    const late = voter(founder, three).timer('election')
    late.from(other, grant(5, { granted: false }))
    assert.deepEqual([...hardOf(late), late.state.campaign], [5, null, null])
    const second = voter(founder, three)
      .timer('election')
      .from(other, grant(2, { pre: true }))
    second.from(third, heartbeat(2))
    assert.deepEqual([second.state.leader, second.state.campaign], [third, null])
    second.from(other, grant(2))
    assert.equal(second.state.lead, null)
  })

  it('runs again after a new random delay each time, as votes may have been split (5.2)', () => {
    const candidate = voter(founder, three).timer('election').clear()
    candidate.timer('election')
    const [timer] = candidate.of('set-timer').filter(({ name }) => name === 'election')
    assert.ok((timer.spreadMs ?? 0) >= timer.afterMs)
  })
})

describe('The connection to the leader', () => {
  const following = () => voter(other, three).from(founder, heartbeat(2)).clear()

  it('only triggers a pre-vote when it closes, which the other voters can refuse', () => {
    const driven = following().event({ type: 'disconnected', peer: founder })
    assert.deepEqual(driven.timers(), [['election', 50]])
    driven.timer('election').from(third, grant(2, { pre: true, granted: false }))
    assert.deepEqual(hardOf(driven), [2, null])
    assert.equal(driven.state.leader, founder)
  })

  it('leads to an election when it closes if the others hear nothing either', () => {
    const driven = following().event({ type: 'disconnected', peer: founder }).timer('election')
    driven.from(third, grant(3, { pre: true })).from(third, grant(3))
    const [noop] = driven.entries()
    assert.ok(noop.kind === 'no-op')
    assert.equal(
      noop.reason,
      'founder, the leader of term 2, was unreachable; elected by other, third (2 of 3 voters)',
    )
  })

  it('leads to an election after the timeout if it stays open but the leader is silent', () => {
    const driven = following()
    driven.at += 2_400
    driven.timer('election')
    assert.deepEqual(driven.sent(third, 'ask-vote'), [], 'a timer that fires early does not mean silence')
    driven.at += 200
    driven.timer('election')
    assert.equal(driven.sent(third, 'ask-vote').length, 1)
    assert.equal(driven.state.campaign?.reason, 'founder, the leader of term 2, had been silent for 2.6 s')
  })
})

describe('A leadership transfer', () => {
  it('lets the successor skip the pre-vote, and marks its vote requests as a transfer (3.10)', () => {
    const driven = voter(other, three).from(founder, heartbeat(2)).clear()
    driven.from(founder, { type: 'take-over', epoch: 0, term: 2 })
    assert.deepEqual(driven.sent(third, 'ask-vote'), [ask(3, { transfer: true })])
    driven.from(third, grant(3))
    const [noop] = driven.entries()
    assert.ok(noop.kind === 'no-op')
    assert.match(noop.reason, /^founder handed over to it; /)
  })
})

describe('A former leader', () => {
  it('steps down when it hears of a newer term, and keeps its data (5.1)', () => {
    const driven = elected(three).clear()
    const { log } = driven.replica
    driven.from(third, heartbeat(5))
    assert.equal(driven.state.lead, null)
    assert.deepEqual([driven.state.term, driven.state.leader], [5, third])
    assert.deepEqual(driven.of('persist')[0].hard, { term: 5, vote: null, epoch: 0 })
    assert.deepEqual(driven.replica.log, log)
  })

  it('steps down if a voter, or a replica that may have been one, answers in a newer term, but not for anyone else', () => {
    const learner = peerId('id-learner')
    const answer = { type: 'appended', epoch: 0, term: 5, ok: false, index: 0 } as const
    for (const replica of [third, learner]) {
      const driven = elected(three, { learners: [learner] }).clear()
      driven.from(peerId('id-worker'), answer)
      assert.equal(driven.lead.term, 2)
      driven.from(replica, answer)
      assert.deepEqual([driven.state.lead, driven.state.term], [null, 5])
    }
  })
})
