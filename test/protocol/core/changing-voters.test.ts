// Elections during a change of voters (Raft, section 6; section 4.2.2 of the dissertation).
import assert from 'node:assert/strict'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import { end, grant, hardOf, heartbeat, three } from './ballots.js'
import { acknowledge, elect, founder, other, third, voter } from './driven.js'

describe('During a change of voters', () => {
  const [d, e] = [peerId('id-d'), peerId('id-e')]
  const configured = (voters: readonly PeerId[], next: readonly PeerId[] | null, after: number): Entry => {
    return { kind: 'configure', voters, next, epoch: 0, reason: 'because', index: end.index + after, term: 1 }
  }
  const joint = (next: readonly PeerId[]) => configured(three, next, 3)

  it('a leader needs a majority of both sets, even though the change is not committed (section 6)', () => {
    const candidate = voter(founder, three, { learners: [d, e], log: [joint([founder, d, e])] })
    elect(candidate, other, third)
    assert.equal(candidate.state.lead, null)
    candidate.timer('election').clear()
    elect(candidate, other, d)
    assert.notEqual(candidate.state.lead, null)
  })

  const both = configured(three, [founder], 1)
  /** A voter that is being removed by an entry that may not be committed yet. */
  const outgoing = () => voter(other, three, { log: [both, configured([founder], null, 2)] })

  it('a voter being removed runs for leader until its removal is committed, without counting its own vote (4.2.2)', () => {
    const candidate = outgoing().timer('election')
    assert.deepEqual(candidate.sent(third, 'ask-vote'), [])
    assert.equal(candidate.sent(founder, 'ask-vote').length, 1)
    assert.deepEqual([candidate.state.campaign?.granted, hardOf(candidate)], [[], [1, null]])
    candidate.from(founder, grant(2, { pre: true }))
    assert.deepEqual([candidate.state.lead, hardOf(candidate)], [null, [2, other]])
    candidate.from(founder, grant(2))
    assert.equal(candidate.lead.term, 2)
    assert.deepEqual(candidate.refused(), [])
  })

  it('a voter no longer runs for leader once its removal is committed', () => {
    const driven = outgoing().from(founder, heartbeat(2))
    const prev = { index: end.index + 2, term: 1 }
    driven.from(founder, { type: 'append', epoch: 0, term: 2, prev, entries: [], commit: prev.index })
    driven.at += 60_000
    driven.clear().timer('election')
    assert.deepEqual([driven.replica.ledger.index, driven.sent(founder, 'ask-vote')], [prev.index, []])
  })

  it('a leader being removed hands over once its removal is committed, and not before (4.2.2)', () => {
    const leader = elect(outgoing(), founder)
    assert.deepEqual(leader.sent(founder, 'take-over'), [])
    acknowledge(leader, founder)
    assert.equal(leader.state.lead, null)
    assert.deepEqual(leader.sent(founder, 'take-over'), [{ type: 'take-over', epoch: 0, term: 2 }])
  })

  it('a leader being removed steps down even if no other voter is reachable', () => {
    const leader = elect(outgoing(), founder).event({ type: 'disconnected', peer: founder })
    acknowledge(leader, founder)
    assert.deepEqual([leader.state.lead, leader.sent(founder, 'take-over')], [null, []])
  })

  it('a leader being removed concludes a run that ends meanwhile', () => {
    const changes = { stop: { minutes: 0.001 } }
    const leader = elect(voter(other, three, { log: [both], changes }), founder, third)
    acknowledge(leader, founder, third).timer('heartbeat')
    leader.at = 100
    acknowledge(leader.timer('time-limit'), founder, third)
    assert.deepEqual(leader.replica.ledger.configuration.voters, [founder])
    assert.notEqual(leader.replica.ledger.finished, null)
    assert.equal(leader.lead.term, 2)
  })

  it('a leader only holds its lease with answers from both sets', () => {
    const leader = voter(founder, three, { learners: [d, e], log: [joint([founder, d, e])] })
    elect(leader, other, d)
    leader.advanceTime(3_000, [other, third])
    assert.equal(leader.state.lead, null, 'no one in the new set answered')
  })
})
