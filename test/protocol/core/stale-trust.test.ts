// Tests that outdated or unconfirmed information does not make a peer trust a worker as a replica, since workers may
// lie.

import assert from 'node:assert/strict'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import { inheritedFrom } from '../../../src/peer/stages/succession.js'
import { noBranch } from '../../../src/protocol/core/apart/state.js'
import { silenceMs } from '../../../src/protocol/core/deadlines.js'
import { applyEntry } from '../../../src/protocol/core/ledger/apply-entry.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import { type LedgerState, type Member, revocationOf } from '../../../src/protocol/core/ledger/ledger.js'
import { revocationsIn } from '../../../src/protocol/core/ledger/tickets.js'
import type { Redirect } from '../../../src/protocol/core/messages.js'
import { sitesIn } from '../../../src/protocol/core/sites/progress.js'
import { end, three } from './ballots.js'
import {
  admission,
  Driven,
  founder,
  heldAfter,
  join,
  ledgerOf,
  other,
  setupOf,
  third,
  voter,
} from './driven.js'
import { entries, heartbeat, member, start, welcome } from './joined.js'

const worker = peerId('id-worker')
const promotion: Entry = { ...admission(worker), index: end.index + 1, term: 1 }

const redirect = (leader: PeerId | null, replicas: readonly PeerId[]): Redirect => ({
  ...{ type: 'redirect', epoch: 0, term: 1, leader },
  replicas: replicas.map((peer) => ({ peer, addresses: [] })),
})

describe('A worker that is being promoted', () => {
  it('is not followed until its promotion is committed', () => {
    const driven = voter(other, three)
    driven.from(founder, {
      type: 'append',
      epoch: 0,
      term: 1,
      prev: end,
      entries: [promotion],
      commit: end.index,
    })
    assert.equal(driven.from(worker, heartbeat({ term: 2 })).state.leader, founder)
    driven.from(founder, heartbeat({ index: promotion.index }))
    assert.equal(driven.from(worker, heartbeat({ term: 2 })).state.leader, worker)
  })

  it('is followed by a voter that finds the promotion on its disk', () => {
    assert.equal(
      voter(other, three, { log: [promotion] }).from(worker, heartbeat({ term: 2 })).state.leader,
      worker,
    )
  })
})

describe('A voter that has just restarted', () => {
  const changes = {
    'as a worker': admission(worker, false),
    'as evicted': { kind: 'evict', peer: worker, left: true, reason: 'stopped' },
  } as const
  for (const [state, body] of Object.entries(changes))
    it(`omits a replica from its redirects if its log has since recorded it ${state}`, () => {
      const index = ledgerOf([...three, worker], three).index + 1
      const driven = voter(other, three, { learners: [worker], log: [{ ...body, index, term: 1 }] })
      join(driven, third)
      assert.deepEqual(
        driven.sent(third, 'redirect')[0].replicas.map(({ peer }) => peer),
        three,
      )
    })

  it('follows only the leader that its log names for a term', () => {
    const driven = voter(other, three)
    assert.equal(driven.from(third, heartbeat({ term: 1 })).state.leader, null)
    assert.equal(driven.from(founder, heartbeat({ term: 1 })).state.leader, founder)
  })

  it('stops trusting an unconfirmed replica once a peer that knows the leader omits it', () => {
    const rumored = () => voter(other, three).from(third, redirect(null, [...three, worker]))
    assert.equal(rumored().from(worker, heartbeat({ term: 2 })).state.leader, worker)
    const corrected = rumored().from(third, redirect(founder, three))
    assert.equal(corrected.from(worker, heartbeat({ term: 2 })).state.leader, null)
  })
})

describe('A voter that was replaced while it was in a term without a leader', () => {
  const welcomed = (afterMs: number, replica: boolean) => {
    const driven = voter(other, three, { hard: { term: 1_000, vote: null, epoch: 0 } })
    driven.at += afterMs
    return driven.from(founder, welcome({ replica })).state
  }

  it("rejoins as a worker in the leader's earlier term, and keeps its own term on disk", () => {
    const { joined, term, replica, hard } = welcomed(silenceMs + 1, false)
    assert.deepEqual([joined, term, replica, hard.term], [true, 1, null, 1_000])
  })

  it('learns that it was revoked meanwhile', () => {
    const driven = voter(other, three, { hard: { term: 1_000, vote: null, epoch: 0 } })
    driven.at += silenceMs + 1
    driven.from(founder, { type: 'turned-away', epoch: 0, term: 1, reason: 'revoked' })
    assert.deepEqual(driven.of('end'), [{ type: 'end', outcome: 'turned-away', reason: 'revoked' }])
    assert.ok(!JSON.stringify(driven.of('report')).includes('continues as a worker'))
  })

  it('never returns to an earlier term as a replica, or before the silence timeout', () => {
    assert.deepEqual([welcomed(silenceMs + 1, true).term, welcomed(silenceMs, false).term], [1_000, 1_000])
  })
})

describe('A revoked peer whose certificates stay valid', () => {
  const claimant = peerId('id-claimant')
  const admitted = [worker, claimant].reduce(
    (ledger, peer) => applyEntry(ledger, { ...admission(peer, false), index: ledger.index + 1, term: 1 }),
    ledgerOf(three),
  )
  const revoking = (who: PeerId) =>
    applyEntry(admitted, {
      kind: 'revoke',
      who,
      reason: 'faulty',
      alone: true,
      index: admitted.index + 1,
      term: 1,
    })
  const voterWith = (ledger: LedgerState) =>
    new Driven(setupOf(other, {}, heldAfter(ledger))).start(worker, claimant)

  it('can neither vouch for a leader nor be vouched for', () => {
    const leaders = [admitted, revoking(worker), revoking(claimant)].map((ledger) => {
      const driven = voterWith(ledger)
      driven.at += silenceMs + 1
      driven.from(claimant, welcome({ term: 2, replica: true })).from(worker, redirect(claimant, [claimant]))
      return driven.from(claimant, heartbeat({ term: 2 })).state.leader
    })
    assert.deepEqual(leaders, [claimant, null, null])
  })

  it('is no companion for a replica or a worker that trains without a leader', () => {
    const entry = {
      kind: 'revoke',
      who: worker,
      reason: 'faulty',
      alone: true,
      index: start + 1,
      term: 1,
    } as const
    const trained = { since: 0, ran: 0, steps: 12, rounds: 2 }
    const apart = { trained, phase: 'training', failures: 0, branch: noBranch } as const
    const revoked = revocationsIn(revoking(worker))
    const joinedLater = member(false).from(founder, welcome({ replica: false, revoked }))
    const restarted = new Driven({ ...setupOf(other), revokedBefore: revoked }).start()
    for (const driven of [
      voterWith(revoking(worker)),
      entries(member(false), entry),
      joinedLater,
      restarted,
    ]) {
      driven.state = { ...driven.state, worker: { ...driven.state.worker, apart } }
      for (const peer of [worker, claimant])
        driven.from(peer, { type: 'branching', copies: [], through: null })
      assert.deepEqual(Object.keys(driven.state.worker.apart?.branch.companions ?? {}), [claimant])
    }
  })

  it('no longer decides which dataset its site trains on', () => {
    const inSite = (one: Member) => {
      const home = { text: { revision: one.id }, changedAt: one.id === worker ? 2 : 1 }
      return { ...one, home, through: { limits: { site: worker } } } as unknown as Member
    }
    const training = [admitted, revoking(worker)].map((ledger) => {
      const members = ledger.members.filter(({ id }) => id === worker || id === claimant).map(inSite)
      return sitesIn({ ...ledger, members })[0].machines.map(({ id }) => id)
    })
    assert.deepEqual(training, [[worker], [claimant]])
  })

  it('stays revoked in the next stage of the run', () => {
    const next = { ...admitted, ...inheritedFrom(revoking(worker)) }
    assert.deepEqual([revocationOf(next, worker, null), next.revoked], ['faulty', {}])
  })
})

describe('A member that is refused as revoked', () => {
  const endings = (driven: Driven, by: PeerId) =>
    driven.event({ type: 'refused-as-revoked', by, reason: 'stolen' }).of('end')
  const ended = [{ type: 'end', outcome: 'turned-away', reason: 'stolen' }]
  const cutOff = (isReplica: boolean) => member(isReplica).event({ type: 'disconnected', peer: founder })

  it('ends if its leader says so, or another replica while it has no leader', () => {
    for (const isReplica of [false, true]) {
      assert.deepEqual(endings(member(isReplica), founder), ended)
      assert.deepEqual(endings(cutOff(isReplica), third), ended)
    }
  })

  it('believes no worker, and no other replica while its leader keeps it', () => {
    for (const isReplica of [false, true]) {
      assert.deepEqual(endings(cutOff(isReplica), worker), [])
      assert.deepEqual(endings(member(isReplica), third), [])
    }
  })

  it('does not believe a replica that was revoked itself', () => {
    const driven = member(false)
    entries(driven, { kind: 'revoke', who: third, reason: 'faulty', index: start + 1, term: 1 })
    assert.deepEqual(endings(driven.event({ type: 'disconnected', peer: founder }), third), [])
  })
})
