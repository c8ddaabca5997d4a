// Equal versions must have equal digests: replicas that differ from the majority of the voters recover, and
// without a majority the run ends.
import assert from 'node:assert/strict'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import type { DigestOf } from '../../../src/protocol/core/messages.js'
import { type Driven, digestOf, elected, founder, ledgerOf, other, pulse, third, voter } from './driven.js'
import { assign, round } from './joined.js'

const three = [founder, other, third]
const [right, wrong] = [digestOf(0), digestOf(99)]

const pulseWithDigest = (driven: Driven, peer: typeof other, stateDigest = right) =>
  driven.from(peer, pulse(driven, peer, { held: { version: 0, stateDigest } }))
const digestReply = (stateDigest: DigestOf['stateDigest'], version = 0): DigestOf => {
  return { type: 'digest-of', epoch: 0, term: 2, version, stateDigest }
}
const digestRequests = (driven: Driven, peer: typeof other) => driven.sent(peer, 'want-digest').length

describe('A leader that receives a different digest from a voter', () => {
  it('asks all voters for their digest and reports the difference', () => {
    const driven = pulseWithDigest(elected(three).clear(), other, wrong)
    assert.deepEqual(
      [digestRequests(driven, founder), digestRequests(driven, other), digestRequests(driven, third)],
      [0, 0, 1],
    )
    const [{ what, reason }] = driven.refused()
    assert.equal(what, 'outer state')
    assert.equal(reason, 'its version 0 has digest 000000000099 instead of 000000000000')
  })

  it('tells the voter in the minority to recover', () => {
    const driven = pulseWithDigest(elected(three), other, wrong).clear().from(third, digestReply(right))
    assert.deepEqual(driven.sent(other, 'heal'), [
      { type: 'heal', epoch: 0, term: 2, version: 0, stateDigest: right },
    ])
    assert.deepEqual([driven.sent(third, 'heal'), driven.lead.inquiry], [[], null])
  })

  it('steps down and recovers if it is in the minority itself', () => {
    const driven = pulseWithDigest(elected(three), other, wrong).clear().from(third, digestReply(wrong))
    assert.equal(driven.state.lead, null)
    assert.match(
      driven.replica.healing ?? '',
      /^version 0 differs from that of the majority \(other and third\)$/,
    )
    driven.timer('election')
    assert.equal(driven.state.campaign, null, 'nor does it run for leader again')
    assert.deepEqual(driven.sent(other, 'ask-vote'), [])
  })

  it('accepts the digest in a pulse as a reply', () => {
    const driven = pulseWithDigest(elected(three), other, wrong).clear()
    pulseWithDigest(driven, third, wrong)
    assert.equal(driven.state.lead, null)
  })

  it('ends the run as failed and names the digests held if there is no majority', () => {
    const driven = pulseWithDigest(elected(three), other, wrong)
      .clear()
      .from(third, digestReply(digestOf(98)))
    const finish = driven.entries().find(({ kind }) => kind === 'finish')
    assert.ok(finish?.kind === 'finish' && !finish.ok)
    assert.match(finish.reason, /^no majority of the voters agrees on version 0: \w{12} on founder, /)
  })

  it('ignores voters that never computed the version or no longer remember it', () => {
    const five = [...three, peerId('id-d'), peerId('id-e')]
    const driven = pulseWithDigest(elected(five), other, wrong).clear()
    driven.from(third, digestReply(wrong)).from(five[3], digestReply(null))
    assert.notEqual(driven.lead.inquiry, null, 'two of five are not a majority')
    driven.from(five[4], digestReply(wrong))
    assert.equal(driven.state.lead, null)
  })

  it('assigns no rounds until a majority agrees on the digest', () => {
    const driven = pulseWithDigest(elected(three), other, wrong).clear()
    driven.from(third, pulse(driven, third, { phase: 'idle', assignments: [], held: null }))
    assert.deepEqual(driven.kinds(), [])
    driven.from(third, digestReply(right))
    assert.deepEqual(driven.kinds(), ['assign'])
  })

  it('does not compact its log during the inquiry, so that a lagging voter can compute the state itself', () => {
    const compactions = (digest: typeof right) => {
      const driven = pulseWithDigest(elected(three), other, digest).clear()
      const { index } = driven.replica.ledger
      for (const saved of [index, index + 1]) driven.event({ type: 'snapshot-saved', index: saved, term: 2 })
      return driven.of('compact').length
    }
    assert.deepEqual([compactions(right), compactions(wrong)], [1, 0])
  })

  it('has its rounds expired by the next leader if their base digest was wrong', () => {
    const index = ledgerOf(three).index + 1
    const [mine, sound] = [other, third].map((worker, i) => {
      const baseDigest = worker === other ? wrong : right
      return assign({ ...round, id: assignmentId(index + i), worker, baseDigest }, index + i)
    })
    const expired = elected(three, { log: [mine, sound] })
      .entries()
      .filter(({ kind }) => kind === 'expire')
    assert.deepEqual(
      expired.map((entry) => entry.kind === 'expire' && [entry.assignment, entry.reason]),
      [[assignmentId(index), 'most voters have a different version 0 from the one it was to start from']],
    )
  })

  it('ignores replies from peers that do not vote, and replies about other versions', () => {
    const learner = peerId('id-learner')
    const driven = pulseWithDigest(elected(three, { learners: [learner] }), other, wrong).clear()
    driven.from(learner, digestReply(wrong)).from(third, digestReply(wrong, 7))
    assert.notEqual(driven.state.lead, null)
    assert.deepEqual(driven.sent(other, 'heal'), [])
  })

  it('tells no replica to recover until a majority has confirmed its own digest', () => {
    const learner = peerId('id-learner')
    const driven = pulseWithDigest(elected(three, { learners: [learner] }), other, wrong).clear()
    pulseWithDigest(driven, learner, wrong)
    assert.deepEqual(driven.sent(learner, 'heal'), [])
    driven.from(third, digestReply(right))
    pulseWithDigest(driven, learner, wrong)
    assert.equal(driven.sent(learner, 'heal').length, 1)
  })

  it('also asks the voters if a replica without a vote differs, as the leader itself may be wrong', () => {
    const learner = peerId('id-learner')
    const driven = pulseWithDigest(elected(three, { learners: [learner] }), learner, wrong)
    assert.equal(digestRequests(driven, other), 1)
    assert.deepEqual(driven.sent(learner, 'heal'), [])
    for (const voter of [other, third]) driven.from(voter, digestReply(wrong))
    assert.equal(driven.state.lead, null, 'the leader is the one that recovers')
  })

  it('asks no one if a plain worker differs', () => {
    const driven = elected(three).clear()
    pulseWithDigest(driven, peerId('id-worker'), wrong)
    assert.deepEqual([digestRequests(driven, other), driven.state.lead?.inquiry], [0, null])
  })

  it('ignores equal digests, and versions that it does not know', () => {
    const driven = pulseWithDigest(elected(three).clear(), other)
    driven.from(third, pulse(driven, third, { held: { version: 7, stateDigest: wrong } }))
    assert.deepEqual([driven.refused(), digestRequests(driven, third)], [[], 0])
  })
})

describe('A replica', () => {
  const following = () => {
    const driven = voter(other, three)
    const { index } = ledgerOf(three)
    return driven.from(founder, {
      type: 'heartbeat',
      epoch: 0,
      term: 2,
      index,
      version: 0,
      beat: 0,
      elapsedMs: 0,
      replicasAt: 0,
    })
  }
  const announced = { type: 'version', epoch: 0, term: 2, version: 0, digest: right } as const

  it('tells the leader at once if its own state differs from the one announced', () => {
    const driven = following()
      .clear()
      .from(founder, { ...announced, stateDigest: wrong })
    const [shown] = driven.sent(founder, 'pulse')
    assert.deepEqual(shown.held, { version: 0, stateDigest: right })
    assert.equal(driven.replica.healing, null, 'the voters decide who is right')
    driven.clear().from(founder, { ...announced, stateDigest: right })
    assert.deepEqual(driven.outbox, [])
  })

  it('reports the digest it computed, or that it never computed that version', () => {
    const driven = following().clear()
    for (const version of [0, 5]) driven.from(founder, { type: 'want-digest', epoch: 0, term: 2, version })
    assert.deepEqual(
      driven.sent(founder, 'digest-of').map(({ stateDigest }) => stateDigest),
      [right, null],
    )
  })

  it('in the minority keeps its ledger, fetches the vectors of the leader and does not train meanwhile', () => {
    const driven = following().clear()
    const { log, ledger } = driven.replica
    driven.from(founder, { type: 'heal', epoch: 0, term: 2, version: 0, stateDigest: wrong })
    assert.ok(driven.replica.healing !== null)
    assert.deepEqual(
      [driven.replica.log, driven.replica.ledger],
      [log, ledger],
      'a majority may depend on it',
    )
    driven.clear().timer('rejoin')
    assert.equal(driven.sent(founder, 'join')[0].log, null)
    const answer = { type: 'welcome', epoch: 0, term: 2, replica: true } as const
    const welcome = { ...answer, replicas: [], replicasAt: 0, revoked: [] }
    // This welcome answers an earlier request.
    driven.from(founder, { ...welcome, snapshot: null }).timer('rejoin')
    assert.equal(driven.sent(founder, 'join').length, 2)
    driven.from(founder, { ...welcome, snapshot: { version: 0, stateDigest: wrong } })
    assert.equal(driven.of('fetch-snapshot').length, 1)
    driven.event({ type: 'snapshot-installed', ledger, digest: wrong, stateDigest: wrong })
    assert.deepEqual([driven.replica.healing, driven.replica.stateDigest], [null, wrong])
  })

  it('that agrees with the majority ignores a request to recover', () => {
    const driven = following().from(founder, {
      type: 'heal',
      epoch: 0,
      term: 2,
      version: 0,
      stateDigest: right,
    })
    assert.equal(driven.replica.healing, null)
  })
})
