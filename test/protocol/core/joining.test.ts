// How a peer joins a run: it starts, finds the leader, asks for admission, and again when its addresses change.
import assert from 'node:assert/strict'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import type { Join, Redirect } from '../../../src/protocol/core/messages.js'
import { Driven, founder, heldAfter, ledgerOf, other, setupOf, third } from './driven.js'
import { asReplica, assign, fenced, ledger, member, round, start, welcome } from './joined.js'

describe('A peer that starts', () => {
  it('asks for admission only when its local setup is complete, and repeats this until admitted', () => {
    const driven = new Driven(setupOf(other))
    driven.event({ type: 'connected', peer: founder })
    assert.deepEqual(driven.sent(founder, 'join'), [])
    driven.event({ type: 'started', speed: 10, holding: [] })
    assert.equal(driven.sent(founder, 'join').length, 1)
    driven.at = 1_000
    driven.timer('rejoin')
    assert.equal(driven.sent(founder, 'join').length, 2)
  })

  it('subscribes to its assignments before it joins', () => {
    const driven = new Driven(setupOf(other)).event({ type: 'started', speed: 10, holding: [] })
    assert.deepEqual(
      driven.of('subscribe').map(({ topic }) => topic),
      [{ kind: 'assignments', cluster: 'lake' }],
    )
  })

  it('as a replica with data on disk reports where its log ends, and dials the others', () => {
    const log = [assign({ ...round, worker: founder }, start + 1)]
    const driven = new Driven(setupOf(other, {}, heldAfter(ledger, { log }))).start(founder)
    assert.deepEqual(driven.sent(founder, 'join')[0].log, { index: start + 1, term: 1 })
    assert.deepEqual(
      driven.of('call').map(({ peer }) => peer),
      [founder, third],
    )
    assert.deepEqual(
      driven.of('subscribe').map(({ topic }) => topic.kind),
      ['assignments', 'ledger', 'gradients', 'gradients'],
    )
  })

  it('never votes or leads if it holds no data: new peers alone do not form a quorum', () => {
    const driven = new Driven(setupOf(other)).start(founder, third).timer('election')
    const ask = {
      type: 'ask-vote',
      epoch: 0,
      pre: false,
      transfer: false,
      last: { index: 9, term: 9 },
    } as const
    driven.from(third, { ...ask, term: 1 })
    assert.deepEqual(
      [driven.sent(third, 'vote'), driven.sent(third, 'ask-vote'), driven.state.term],
      [[], [], 0],
    )
  })
})

describe('A peer looking for the leader', () => {
  const redirect = (changes: Partial<Redirect> = {}): Redirect => {
    return { type: 'redirect', ...fenced, leader: third, replicas: [], ...changes }
  }
  const joins = (driven: Driven, peer = third): Join[] => driven.sent(peer, 'join')

  it("asks the leader named by another peer, but believes only the leader's own answer", () => {
    const driven = new Driven(setupOf(other)).start(founder, third).clear().from(founder, redirect())
    assert.equal(joins(driven).length, 1)
    assert.deepEqual([driven.state.leader, driven.state.joined], [null, false])
  })

  it('asks the leader once however many redirects name it, and again after the retry timer', () => {
    const driven = new Driven(setupOf(other)).start(founder, third).clear()
    for (let i = 0; i < 3; i++) driven.from(founder, redirect())
    assert.equal(joins(driven).length, 1)
    driven.timer('rejoin').clear().from(founder, redirect())
    assert.equal(joins(driven).length, 1)
  })

  it('dials the replicas it hears of if it is not connected to them yet', () => {
    const replicas = [founder, third, other].map((peer) => ({ peer, addresses: ['/ip4/10.0.0.1/tcp/1'] }))
    const driven = new Driven(setupOf(other)).start(founder).clear().from(founder, redirect({ replicas }))
    assert.deepEqual(driven.of('call'), [{ type: 'call', peer: third, addresses: ['/ip4/10.0.0.1/tcp/1'] }])
    assert.deepEqual(joins(driven), [], 'it asks once they are connected')
    assert.equal(joins(driven.event({ type: 'connected', peer: third })).length, 1)
  })

  it('ignores a redirect to itself, to no leader, or to its sender', () => {
    const driven = new Driven(setupOf(other)).start(founder, third).clear()
    for (const leader of [null, other, founder]) driven.from(founder, redirect({ leader }))
    assert.deepEqual(driven.outbox, [])
  })

  it('ignores redirects once admitted', () => {
    assert.deepEqual(member(true).from(third, redirect({ term: 9 })).outbox, [])
  })

  it('is told the current leader, as far as known, by a peer that does not lead', () => {
    const join: Join = {
      type: 'join',
      name: 'late',
      cluster: 'lake',
      role: 'replica',
      speed: 1,
      holding: [],
      log: null,
      addresses: [],
      through: null,
    }
    const late = peerId('id-late')
    const [answer] = member(true).from(late, join).sent(late, 'redirect')
    assert.equal(answer.leader, founder)
    assert.deepEqual(
      answer.replicas.map(({ peer }) => peer),
      [founder, third, other],
    )
  })
})

describe('A member whose addresses changed', () => {
  it('asks its leader to admit it with the new addresses, and repeats this until admitted', () => {
    const driven = member(true)
    const before = driven.sent(founder, 'join').length
    driven.event({ type: 'moved', addresses: ['/ip4/45.0.0.7/tcp/1'] })
    const joins = driven.sent(founder, 'join').slice(before)
    assert.deepEqual(
      joins.map(({ addresses }) => addresses),
      [['/ip4/45.0.0.7/tcp/1']],
    )
    driven.timer('rejoin')
    assert.equal(driven.sent(founder, 'join').length, before + 2)
    driven.from(founder, welcome({ replica: true }))
    driven.timer('rejoin')
    assert.equal(driven.sent(founder, 'join').length, before + 2)
  })
})

describe('A peer that was away until all known replicas were replaced', () => {
  const stranger = peerId('id-stranger')
  const replicas = [{ peer: stranger, addresses: [] }]
  const greeting = welcome({ term: 7, replicas, ...asReplica })
  /**
   * A peer that restarts with a ledger of these voters, which may include itself. It reaches only an unknown leader.
   */
  function returningPeer(voters: readonly PeerId[]): Driven {
    const held = heldAfter(ledgerOf([founder, third, other], voters))
    return new Driven(setupOf(other, {}, held)).start(stranger).from(stranger, greeting)
  }

  it('rejects an unknown leader until the known replicas have been silent for ten seconds', () => {
    const driven = returningPeer([founder])
    driven.at = 9_000
    driven.timer('rejoin').from(stranger, greeting)
    assert.equal(driven.state.joined, false)
    assert.deepEqual(driven.refused().at(-1), { what: 'welcome', reason: 'it is not a voter' })
  })

  it('warns after that time, and joins again like a new peer', () => {
    const driven = returningPeer([founder])
    driven.at = 11_000
    driven.clear().timer('rejoin')
    const warnings = driven
      .of('report')
      .flatMap(({ report }) => (report.type === 'warning' ? [report.message] : []))
    assert.match(
      warnings.join(),
      /^None of the known leaders of this run .* id-stranger says that it leads now/,
    )
    assert.equal(driven.refused().at(-1)?.what, 'own ledger')
    assert.ok(driven.of('report').some(({ report }) => report.type === 'refused' && report.isSuperseded))
    assert.equal(driven.sent(stranger, 'join')[0].log, null)
    assert.deepEqual(driven.of('forget-replica'), [], 'its data stays on disk')
    driven.from(stranger, greeting)
    assert.deepEqual([driven.state.joined, driven.state.leader], [true, stranger])
  })

  it('also accepts the unknown leader after that time if it is a plain worker', () => {
    const driven = member(false)
    driven.at = 11_000
    driven.timer('rejoin').from(stranger, greeting)
    assert.equal(driven.state.joined, false)
    driven.timer('rejoin').from(stranger, greeting)
    assert.equal(driven.state.joined, true)
  })

  it('keeps its state if it is a voter, as the run may need its data', () => {
    const driven = returningPeer([founder, third, other])
    for (driven.at = 11_000; driven.at < 60_000; driven.at += 1_000)
      driven.timer('rejoin').from(stranger, greeting)
    assert.equal(driven.state.joined, false)
    assert.notEqual(driven.state.replica, null)
  })

  it('keeps its state while no other peer claims to lead, as the network may be down', () => {
    const held = heldAfter(ledgerOf([founder, third, other], [founder]))
    const driven = new Driven(setupOf(other, {}, held)).start(stranger)
    driven.at = 60_000
    driven.timer('rejoin')
    assert.notEqual(driven.state.replica, null)
  })
})
