// Revocation: who may request it, what it adds to the ledger, and who is told.

import assert from 'node:assert/strict'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import { memberOf, openAssignmentsOf } from '../../../src/protocol/core/ledger/ledger.js'
import { lastPoint } from '../../../src/protocol/core/ledger/log.js'
import {
  acknowledge,
  arrive,
  elect,
  elected,
  founder,
  join,
  ledgerOf,
  other,
  third,
  voter,
} from './driven.js'
import { heartbeat, member, start, welcome } from './joined.js'

const three = [founder, other, third]
const late = peerId('id-late')
const later = peerId('id-later')
const ticket = peerId('id-ticket')
const reason = 'its key was stolen'
const revokeRequest = (who: PeerId) => ({ type: 'shut-out', who, reason }) as const

/** A leader of three voters, with two workers that joined by the same ticket. */
function leaderWithWorkers(self = founder, changes = {}) {
  const driven = elected([self, ...three.filter((peer) => peer !== self)], { changes })
  const voters = three.filter((peer) => peer !== self)
  for (const peer of [late, later]) join(driven, peer, { through: { invitation: ticket, by: other } })
  acknowledge(driven, ...voters)
  driven.advanceTime(500, voters).clear()
  return { driven, self, voter: voters.find((peer) => peer !== founder) ?? third, voters }
}

describe('A leader', () => {
  it('revokes a peer when a voter asks: it is evicted, recorded as revoked, and everyone is told', () => {
    const { driven, voter, voters } = leaderWithWorkers()
    driven.from(voter, revokeRequest(late))
    acknowledge(driven, ...voters)
    const kinds = driven.entries().filter((entry) => entry.kind === 'revoke' || entry.kind === 'evict')
    assert.deepEqual(
      kinds.map((entry) => (entry.kind === 'revoke' ? entry.who : entry.peer)),
      [late, late],
    )
    assert.deepEqual(driven.of('shut-out'), [{ type: 'shut-out', who: late }])
    const topics = driven
      .of('publish')
      .filter(
        ({ message }) => message.type === 'entries' && message.entries.some(({ kind }) => kind === 'revoke'),
      )
    assert.deepEqual(
      topics.map(({ topic }) => topic),
      [
        { kind: 'assignments', cluster: 'lake' },
        { kind: 'assignments', cluster: 'meadow' },
      ],
    )
    assert.equal(driven.lead.proposed.members.get(late)?.present, false)
    assert.equal(driven.lead.proposed.members.get(later)?.present, true)
    driven.clear()
    join(driven, late)
    assert.match(driven.sent(late, 'turned-away')[0].reason, /revoked: its key was stolen/)
  })

  it('revokes an invitation together with everyone who joined by it, or tries to later', () => {
    const { driven, voter, voters } = leaderWithWorkers()
    driven.from(voter, revokeRequest(ticket))
    acknowledge(driven, ...voters)
    assert.deepEqual(
      driven.of('shut-out').map(({ who }) => who),
      [ticket, late, later],
    )
    join(driven.clear(), peerId('id-new'), { name: 'new', through: { invitation: ticket, by: other } })
    assert.match(driven.sent(peerId('id-new'), 'turned-away')[0].reason, /its key was stolen/)
  })

  it('revokes everyone whom a peer has invited, also through others', () => {
    const { driven, voter, voters } = leaderWithWorkers()
    const [child, grandchild] = [peerId('id-child'), peerId('id-grandchild')]
    join(driven, child, { through: { invitation: peerId('id-second'), by: late } })
    join(driven, grandchild, { through: { invitation: peerId('id-next'), by: child } })
    acknowledge(driven.from(voter, revokeRequest(late)), ...voters)
    assert.deepEqual(Object.keys(driven.replica.ledger.revoked), [late, child, grandchild])
  })

  it('neither admits a peer nor turns it away while its revocation is uncommitted', () => {
    const { driven, voter, voters } = leaderWithWorkers()
    join(driven.from(voter, revokeRequest(late)).clear(), late)
    assert.deepEqual([driven.sent(late, 'turned-away'), driven.entries()], [[], []])
    acknowledge(driven, ...voters)
    join(driven, late)
    assert.equal(driven.sent(late, 'turned-away').length, 1)
  })

  it('records the same revocation only once', () => {
    const { driven, voter } = leaderWithWorkers()
    driven.from(voter, revokeRequest(ticket)).clear().from(voter, revokeRequest(ticket))
    assert.deepEqual(driven.entries(), [])
  })

  it("revokes no one at a worker's request", () => {
    const { driven } = leaderWithWorkers()
    driven.from(later, revokeRequest(late))
    assert.deepEqual(driven.entries(), [])
    assert.deepEqual(driven.refused(), [{ what: 'shut-out', reason: 'it is not a voter' }])
  })

  it('hands over to a remaining voter before its own revocation', () => {
    const { driven, self, voter } = leaderWithWorkers(other)
    driven.from(voter, revokeRequest(self))
    assert.deepEqual(driven.entries(), [])
    assert.equal(driven.sent(founder, 'take-over').length, 1)
    const deposed = driven.of('report').find(({ report }) => report.type === 'deposed')?.report
    assert.ok(deposed?.type === 'deposed')
    assert.equal(deposed.reason, 'it is being revoked: its key was stolen; handing over to founder')
  })

  it('keeps leading if its own revocation was never committed, as no one else may be able to', () => {
    const index = ledgerOf(three).index + 1
    const log: Entry[] = [{ kind: 'revoke', who: other, reason, index, term: 1 }]
    const driven = elect(voter(other, three, { log }), founder)
    assert.deepEqual(driven.of('end'), [])
    assert.notEqual(driven.state.lead, null)
  })

  it('does not revoke the founder', () => {
    const { driven, voter } = leaderWithWorkers(other)
    driven.from(voter, revokeRequest(founder))
    assert.deepEqual(driven.entries(), [])
  })

  it('does not revoke a voter that the others need for a majority', () => {
    const { driven, voter, self } = leaderWithWorkers()
    driven.advanceTime(11_000, [voter])
    assert.equal(driven.lead.proposed.members.get(voter === other ? third : other)?.present, false)
    for (const who of [voter, self]) driven.clear().from(voter, revokeRequest(who))
    assert.ok(!driven.kinds().includes('revoke'))
    assert.notEqual(driven.state.lead, null)
  })

  it('does not count on a voter that has stopped answering, even before it is evicted', () => {
    const { driven } = leaderWithWorkers()
    driven.advanceTime(4_000, [other]).from(other, revokeRequest(other))
    assert.equal(driven.lead.proposed.members.get(third)?.present, true)
    assert.deepEqual(Object.keys(driven.lead.proposed.revoked), [late, later], 'only those that it invited')
    driven.advanceTime(500, [other, third]).from(other, revokeRequest(other))
    assert.deepEqual(Object.keys(driven.lead.proposed.revoked), [late, later, other])
  })

  it('tells a new peer in its welcome who was revoked before', () => {
    const { driven, voter, voters } = leaderWithWorkers()
    driven.from(voter, revokeRequest(late))
    acknowledge(driven, ...voters)
    const newcomer = peerId('id-new')
    join(driven, newcomer, { name: 'new' })
    acknowledge(driven, ...voters)
    assert.deepEqual(driven.sent(newcomer, 'welcome')[0].revoked, [{ who: late }])
  })
})

describe('A member', () => {
  it('asks its leader to revoke the peer named by its user', () => {
    const driven = voter(other, three).from(founder, heartbeat())
    driven.clear().event({ type: 'shut-out-requested', who: late, reason })
    assert.deepEqual(driven.sent(founder, 'shut-out'), [revokeRequest(late)])
  })

  it('repeats the request with every heartbeat, whoever leads, until the revocation is committed', () => {
    const driven = voter(other, three).from(founder, heartbeat())
    driven.event({ type: 'shut-out-requested', who: founder, reason })
    driven.event({ type: 'shut-out-requested', who: late, reason })
    driven.clear().from(founder, heartbeat())
    assert.deepEqual(driven.sent(founder, 'shut-out'), [revokeRequest(late)])
    driven.clear().from(third, heartbeat({ term: 2 }))
    assert.deepEqual(driven.sent(third, 'shut-out'), [revokeRequest(late)])
    const { index, term } = driven.replica.log.at(-1) ?? { index: start, term: 1 }
    const entries = [{ kind: 'revoke', who: late, reason, index: index + 1, term: 2 }] as const
    const prev = { index, term }
    driven.from(third, { type: 'append', epoch: 0, term: 2, prev, entries, commit: index + 1 })
    driven.clear().from(third, heartbeat({ term: 2 }))
    assert.deepEqual(driven.sent(third, 'shut-out'), [])
  })

  it('cannot request a revocation unless it is a voter, and never that of the founder', () => {
    const worker = member(false).event({ type: 'shut-out-requested', who: late, reason })
    assert.deepEqual(worker.refused(), [{ what: 'shut-out', reason: 'this peer is not a voter' }])
    const driven = voter(other, three).event({ type: 'shut-out-requested', who: founder, reason })
    assert.match(driven.refused()[0].reason, /founder/)
  })

  it('that is the only voter postpones its own revocation and keeps leading', () => {
    const driven = elected([other])
    driven.clear().event({ type: 'shut-out-requested', who: other, reason })
    const [warning] = driven.of('report').map(({ report }) => report)
    assert.ok(warning.type === 'warning')
    assert.match(
      warning.message,
      /^other will be revoked once a majority of the voters is available without it/,
    )
    driven.advanceTime(1_000)
    assert.deepEqual(driven.kinds(), [])
    assert.notEqual(driven.state.lead, null)
  })

  it('rejects peers that the welcome names as revoked, and after a restart those in its ledger', () => {
    const driven = voter(other, three).from(founder, welcome({ replica: true, revoked: [{ who: late }] }))
    assert.deepEqual(driven.of('shut-out'), [{ type: 'shut-out', who: late }])
    const ledger = { ...ledgerOf(three), revoked: { [later]: reason } }
    const held = voter(other, three)
    const replica = held.state.replica ?? assert.fail('it is not a replica')
    held.state = { ...held.state, replica: { ...replica, ledger } }
    held.clear().start()
    assert.deepEqual(held.of('shut-out'), [{ type: 'shut-out', who: later }])
  })
})

describe('A peer whose contributions are always refused', () => {
  /** Returns whether the leader revokes it. */
  function revokes(self: PeerId, peer: PeerId, silent: readonly PeerId[] = []): boolean {
    // The rounds are so long that those of the other workers do not expire during the test.
    const { driven, voters } = leaderWithWorkers(self, { localSteps: 10_000 })
    const answering = voters.filter((one) => !silent.includes(one))
    for (const one of voters) join(driven, one, { log: lastPoint(driven.replica) })
    while (memberOf(driven.lead.proposed, peer).refusals < 8) {
      assert.ok(driven.at < 600_000, 'it gets no more rounds')
      acknowledge(driven, ...answering)
      driven.advanceTime(500, [...answering, late, later])
      if (openAssignmentsOf(driven.replica.ledger, peer).length > 0) arrive(driven, peer, { steps: 9_999 })
    }
    assert.equal(driven.lead.proposed.finished, null)
    return peer in driven.lead.proposed.revoked
  }

  it('is revoked, even if it votes', () => assert.ok(revokes(founder, late) && revokes(founder, third)))

  it('stays if it is the founder, on whom all certificates depend', () => assert.ok(!revokes(third, founder)))

  it('keeps its certificate if others have joined through it', () => assert.ok(!revokes(founder, other)))

  it('stays while there would be no majority without it', () => assert.ok(!revokes(founder, third, [other])))
})
