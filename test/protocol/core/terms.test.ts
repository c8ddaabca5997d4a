// Whose messages count as those of a leader, and what survives a change of leader.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import type { LeaderMessage } from '../../../src/protocol/core/messages.js'
import { admission, digestOf, elected, founder, join, manifestOf, other, third } from './driven.js'
import { append, assign, entries, fenced, heartbeat, member, round, start, welcome } from './joined.js'

describe('A message from a leader', () => {
  it('only counts from a voter, or a replica that may have become one', () => {
    for (const replica of [true, false]) {
      const driven = member(replica).from(peerId('id-stranger'), heartbeat({ term: 9 }))
      assert.deepEqual(driven.refused(), [{ what: 'heartbeat', reason: 'it is not a voter' }])
      assert.deepEqual([driven.state.term, driven.state.leader], [1, founder])
    }
  })

  it('does not unseat a leader that has only proposed to make its sender a replica', () => {
    const late = peerId('id-late')
    const driven = elected([founder, other, third], { changes: { replicas: 5 } })
    join(driven, late)
    assert.equal(driven.lead.proposed.members.get(late)?.replica, true)
    driven.clear().from(late, heartbeat({ term: 1000 }))
    assert.deepEqual(driven.refused(), [{ what: 'heartbeat', reason: 'it is not a voter' }])
    assert.notEqual(driven.state.lead, null)
  })

  it('no longer counts from an evicted replica, which may be back as a plain worker', () => {
    const evict: Entry = {
      kind: 'evict',
      peer: third,
      reason: 'it left',
      left: true,
      index: start + 1,
      term: 1,
    }
    const driven = append(member(true), [evict]).from(third, heartbeat({ term: 9 }))
    assert.deepEqual(driven.refused(), [{ what: 'heartbeat', reason: 'it is not a voter' }])
  })

  it('no longer counts from a replica that became a worker, even if others became replicas since', () => {
    const demoted: Entry = { ...admission(third, false), index: start + 1, term: 1 }
    const driven = append(member(true), [demoted])
    driven.at += 60_000
    driven.timer('rejoin')
    const replicas = [founder].map((peer) => ({ peer, addresses: [] }))
    driven.from(founder, { type: 'redirect', ...fenced, leader: founder, replicas })
    driven.from(third, heartbeat({ term: 9 }))
    assert.deepEqual(driven.refused(), [{ what: 'heartbeat', reason: 'it is not a voter' }])
  })

  it('no longer binds a worker to its term after a long silence, as that term may never have begun', () => {
    const driven = member(false).from(third, heartbeat({ term: 99 }))
    driven.from(founder, heartbeat())
    assert.deepEqual([driven.state.term, driven.state.leader], [99, third])
    driven.at += 60_000
    driven.timer('rejoin').from(founder, welcome())
    assert.deepEqual([driven.state.term, driven.state.leader, driven.state.joined], [1, founder, true])
  })

  it('only counts from the one leader of a term (5.2)', () => {
    const driven = member(true).from(third, heartbeat())
    assert.deepEqual(driven.refused(), [{ what: 'heartbeat', reason: 'it is not the leader' }])
    assert.equal(driven.state.leader, founder)
  })

  it('no longer counts once a later term has begun (5.1)', () => {
    const driven = member(true)
      .from(third, heartbeat({ term: 2 }))
      .clear()
    const late: LeaderMessage[] = [
      heartbeat(),
      welcome(),
      { type: 'turned-away', ...fenced, reason: '' },
      { type: 'entries', ...fenced, entries: [{ kind: 'finish', ok: true, reason: '', index: 9, term: 1 }] },
      { type: 'take-over', ...fenced },
      { type: 'heal', ...fenced, version: 0, stateDigest: digestOf(9) },
    ]
    for (const message of late) driven.from(founder, message)
    assert.deepEqual(
      driven.refused().map(({ reason }) => reason),
      late.map(() => 'term 1 is over; term 2 has begun'),
    )
    assert.deepEqual([driven.state.leader, driven.state.ended, driven.state.finishing], [third, false, null])
  })

  it('in a later term makes its sender the leader, and the new term is persisted', () => {
    const driven = member(true)
    driven.completesAtOnce = false
    driven.from(third, heartbeat({ term: 2 }))
    assert.deepEqual([driven.state.term, driven.state.leader], [2, third])
    assert.deepEqual(driven.of('persist')[0].hard, { term: 2, vote: null, epoch: 0 })
  })

  it('from an earlier recovery generation is rejected, whatever its term', () => {
    const driven = member(true)
      .from(third, heartbeat({ epoch: 1, term: 1 }))
      .clear()
    driven.from(founder, heartbeat({ term: 99 }))
    assert.match(driven.refused()[0].reason, /generation 0 ended with a forced recovery/)
  })

  it("from a later recovery generation makes a replica drop its state, which may contradict the run's", () => {
    const driven = member(true).from(third, heartbeat({ epoch: 1, term: 1 }))
    assert.equal(driven.state.replica, null)
    assert.equal(driven.refused()[0].what, 'own ledger')
    assert.ok(driven.of('report').some(({ report }) => report.type === 'refused' && report.isSuperseded))
    driven.clear().timer('rejoin')
    assert.equal(driven.sent(third, 'join')[0].log, null)
  })
})

describe('A member whose leader changes', () => {
  it('offers the new leader the contributions that have no verdict yet', () => {
    const driven = member(false)
    entries(driven, assign(round, start + 1)).event({ type: 'theta-ready', version: 0 })
    driven.event({ type: 'trained', manifest: manifestOf(round) })
    driven.clear().from(third, heartbeat({ term: 2 }))
    assert.deepEqual(driven.of('set-timer').find(({ name }) => name === 'reoffer')?.afterMs, 0)
    driven.timer('reoffer')
    assert.deepEqual(driven.sent(third, 'offer')[0].manifest.assignment, round.id)
  })

  it('continues its round, which outlives the leader that assigned it', () => {
    const driven = member(false)
    entries(driven, assign(round, start + 1)).event({ type: 'theta-ready', version: 0 })
    driven.clear().from(third, heartbeat({ term: 2 }))
    assert.deepEqual(driven.of('abort-training'), [])
    assert.deepEqual(driven.sent(third, 'pulse')[0].assignments, [round.id])
  })

  it('echoes the timestamp of each heartbeat in its pulse', () => {
    const driven = member(true)
      .from(founder, heartbeat({ beat: 41 }))
      .from(third, heartbeat({ term: 2, beat: 7 }))
    assert.deepEqual([driven.sent(founder, 'pulse')[0].beat, driven.sent(third, 'pulse')[0].beat], [41, 7])
  })
})
