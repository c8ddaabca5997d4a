// Tests how a returning voter comes to trust a leader that became a voter during its absence.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { apartMs, silenceMs } from '../../../src/protocol/core/deadlines.js'
import { unwitnessedMs } from '../../../src/protocol/core/following/member.js'
import type { Entry, Role } from '../../../src/protocol/core/ledger/entries.js'
import type { Welcome } from '../../../src/protocol/core/messages.js'
import { admission, Driven, founder, heldAfter, ledgerOf, other, setupOf, third, voter } from './driven.js'
import { heartbeat, welcome } from './joined.js'

const newcomer = peerId('id-newcomer')

const admitted = (changes = {}): Driven =>
  voter(other, [founder, other, third], { changes })
    .event({ type: 'connected', peer: newcomer })
    .from(founder, welcome({ replica: true }))
    .clear()

const inNewTerm = (driven: Driven): Driven =>
  driven
    .from(third, { type: 'vote', epoch: 0, term: 5, pre: true, granted: false, reason: 'too late' })
    .clear()

describe('An admitted voter in a term whose leader it does not know', () => {
  it('asks the other peers who leads after the silence timeout', () => {
    const driven = inNewTerm(admitted())
    driven.at += silenceMs + 1
    assert.equal(driven.timer('rejoin').sent(third, 'join').length, 1)
  })

  it('trains without a leader if nobody answers', () => {
    const driven = inNewTerm(admitted({ apart: 'train' }))
    driven.at += apartMs
    assert.equal(driven.timer('rejoin').of('train-apart').length, 1)
  })

  it('asks at once if an unknown peer claims to lead, and follows it once a replica has vouched for it', () => {
    const driven = inNewTerm(admitted()).from(newcomer, heartbeat({ term: 5 }))
    assert.equal(driven.state.leader, null)
    assert.equal(driven.sent(third, 'join').length, 1)
    const replicas = [{ peer: newcomer, addresses: [] }]
    driven.from(third, { type: 'redirect', epoch: 0, term: 5, leader: newcomer, replicas })
    assert.equal(driven.from(newcomer, heartbeat({ term: 5 })).state.leader, newcomer)
  })
})

describe('A voter that hears its leader', () => {
  it('ignores an unknown peer that claims to lead', () => {
    const driven = admitted().from(newcomer, heartbeat({ term: 5 }))
    assert.deepEqual([driven.state.joined, driven.outbox], [true, []])
  })
})

describe('A voter that returns after all replicas it knew were replaced', () => {
  const witness = peerId('id-witness')

  /**
   * Returns the voter's leader after a peer has claimed to lead and `by` has confirmed it. The voter's log lists the
   * claimant and the witness as plain workers.
   */
  function followed({
    roles = ['replica', 'replica'] as Role[],
    by = witness,
    afterMs = silenceMs + 1,
  } = {}) {
    const ledger = ledgerOf([founder, other, third])
    const log = [newcomer, witness].map(
      (peer, i): Entry => ({
        ...admission(peer, false),
        role: roles[i],
        index: ledger.index + 1 + i,
        term: 1,
      }),
    )
    const driven = new Driven({ ...setupOf(other), held: heldAfter(ledger, { log }) }).start(
      newcomer,
      witness,
    )
    driven.at += afterMs
    const replicas = [{ peer: newcomer, addresses: [] }]
    driven.from(newcomer, welcome({ term: 5 }))
    driven.from(by, { type: 'redirect', epoch: 0, term: 5, leader: newcomer, replicas })
    return driven.from(newcomer, welcome({ term: 5 })).state.leader
  }

  it('follows a former worker that another member confirms as the leader', () =>
    assert.equal(followed(), newcomer))

  it('waits for the replicas that it knows first', () => assert.equal(followed({ afterMs: silenceMs }), null))

  it('accepts neither the claimant itself nor an unknown peer as the witness', () => {
    for (const by of [newcomer, peerId('id-unknown')]) assert.equal(followed({ by }), null)
  })

  it('rejects a claimant or a witness whose role is worker', () => {
    assert.equal(followed({ roles: ['worker', 'replica'] }), null)
    assert.equal(followed({ roles: ['replica', 'worker'] }), null)
  })
})

describe('A voter that knows nobody who is still in the run', () => {
  const through = { invitation: peerId('ticket'), by: founder }

  function followed(
    claim: Partial<Welcome>,
    { afterMs = unwitnessedMs + 1, gone = [founder, third], log = [] as Entry[] } = {},
  ) {
    const driven = voter(other, [founder, other, third], { log }).event({ type: 'connected', peer: newcomer })
    for (const peer of gone) driven.event({ type: 'disconnected', peer })
    driven.at += afterMs
    const replicas = [{ peer: newcomer, addresses: [] }]
    return driven.from(newcomer, welcome({ term: 5, replicas, through, ...claim })).state.leader
  }

  it('follows a leader whose ticket allows it to be a replica', () => assert.equal(followed({}), newcomer))

  it('first waits for the voters that it knows, and relies on them if they are a majority', () => {
    assert.equal(followed({}, { afterMs: unwitnessedMs }), null)
    assert.equal(followed({}, { gone: [founder] }), null)
  })

  it('rejects a claimant that is restricted to the worker role, or shows no ticket', () => {
    assert.equal(followed({ through: { ...through, limits: { role: 'worker' } } }), null)
    assert.equal(followed({ through: undefined }), null)
    const index = ledgerOf([founder, other, third]).index + 1
    assert.equal(
      followed({}, { log: [{ ...admission(newcomer, false), role: 'worker', index, term: 1 }] }),
      null,
    )
  })
})
