// A member's decisions: staying in the run, working and ending.

import assert from 'node:assert/strict'
import { assignmentId } from '../../../src/base/ids.js'
import { applyEntry } from '../../../src/protocol/core/ledger/apply-entry.js'
import type { Assignment, Entry } from '../../../src/protocol/core/ledger/entries.js'
import { memberOf } from '../../../src/protocol/core/ledger/ledger.js'
import { Driven, digestOf, founder, heldAfter, manifestOf, other, setupOf, third } from './driven.js'
import {
  append,
  apply,
  asReplica,
  assign,
  dismiss,
  entries,
  heartbeat,
  installed,
  ledger,
  member,
  round,
  start,
  welcome,
} from './joined.js'

describe('A member', () => {
  it('asks to rejoin if a snapshot shows that it was evicted', () => {
    const driven = new Driven(setupOf(other)).start(founder, third)
    driven.from(founder, welcome(asReplica)).clear()
    const members = ledger.members.set(other, { ...memberOf(ledger, other), present: false })
    driven.event({ ...installed, ledger: { ...ledger, members } }).timer('rejoin')
    assert.equal(driven.sent(founder, 'join').length, 1)
    assert.ok(driven.of('report').every(({ report }) => report.type !== 'warning'))
  })

  it('asks to rejoin after twenty silent heartbeats, naming its current round', () => {
    const driven = member(false)
    entries(driven, assign(round, start + 1)).event({ type: 'theta-ready', version: 0 })
    driven.at = 20_000
    driven.clear().timer('rejoin')
    assert.deepEqual(driven.sent(founder, 'join')[0].holding, [round.id])
  })

  it('also asks other peers if the leader it knows never answers', () => {
    const driven = new Driven(setupOf(other)).start(founder, third)
    driven.from(founder, heartbeat()).clear()
    driven.timer('rejoin')
    assert.equal(driven.sent(third, 'join').length, 0)
    driven.at += 60_000
    driven.timer('rejoin')
    assert.equal(driven.sent(third, 'join').length, 1)
  })

  it('fetches a base version once, however often it hears of the round or is welcomed', () => {
    const driven = member(false)
    entries(driven, assign(round, start + 1))
    entries(driven, assign(round, start + 1))
    driven.from(founder, welcome())
    assert.equal(driven.of('fetch-theta').length, 1)
  })

  it('fetches the base version of a round assigned in advance before that version is too old to be available', () => {
    const driven = member(false)
    entries(driven, assign(round, start + 1))
      .event({ type: 'theta-ready', version: 0 })
      .clear()
    const next = { ...round, id: assignmentId(start + 2), after: round.id, base: 1, baseDigest: digestOf(1) }
    entries(driven, assign(next, start + 2))
    assert.deepEqual(
      driven.of('fetch-theta').map(({ version }) => version),
      [1],
    )
    assert.deepEqual([driven.of('train'), driven.state.worker.now.phase], [[], 'training'])
  })

  it('does not fetch a version that its snapshot will contain', () => {
    const driven = new Driven(setupOf(other)).start(founder)
    entries(driven, assign(round, start + 1))
    for (let i = 0; i < 2; i++) driven.from(founder, welcome(asReplica))
    assert.deepEqual(driven.of('fetch-theta'), [])
    assert.equal(driven.of('fetch-snapshot').length, 1)
    driven.event(installed)
    assert.equal(driven.of('train').length, 1)
  })

  it('asks to rejoin if a heartbeat shows that its list of replicas is outdated', () => {
    const driven = member(false).from(founder, heartbeat())
    assert.deepEqual(driven.sent(founder, 'join'), [])
    driven.from(founder, heartbeat({ replicasAt: start + 7 }))
    assert.equal(driven.sent(founder, 'join').length, 1)
  })

  it('gives up a round whose base version is unavailable, and repeats this if the leader did not hear it', () => {
    const driven = member(false)
    entries(driven, assign(round, start + 1)).event({ type: 'theta-failed', version: 0, reason: 'gone' })
    assert.equal(driven.sent(founder, 'give-up').length, 1)
    entries(driven, assign(round, start + 1))
    assert.equal(driven.sent(founder, 'give-up').length, 2)
    assert.equal(driven.of('fetch-theta').length, 1)
  })

  it('repeats its give-up message for each of several rounds', () => {
    const driven = member(false)
    const rounds = [round, { ...round, id: assignmentId(start + 2), after: round.id }]
    const assignAll = () => entries(driven, ...rounds.map((one, at) => assign(one, start + 1 + at)))
    assignAll()
    for (const _ of rounds) driven.event({ type: 'theta-failed', version: 0, reason: 'gone' })
    driven.clear()
    assignAll()
    assert.deepEqual(
      driven.sent(founder, 'give-up').map(({ assignment }) => assignment),
      rounds.map(({ id }) => id),
    )
  })

  it('gives up a round interrupted by a restart if its base version is out of date by now', () => {
    const others: Assignment = { ...round, id: assignmentId(start + 2), worker: founder, position: 10 }
    const log = [assign(round, start + 1), assign(others, start + 2), apply(start + 3, others.id)]
    const restarted = (kept: readonly Entry[]) => {
      const held = heldAfter(kept.reduce(applyEntry, ledger))
      const driven = new Driven(setupOf(other, {}, held)).start(founder, third)
      driven.from(founder, welcome({ replica: true }))
      return entries(driven, assign(round, start + 1))
    }
    const late = restarted(log)
    assert.deepEqual([late.of('fetch-theta'), late.of('train')], [[], []])
    const [{ reason }] = late.sent(founder, 'give-up')
    assert.equal(reason, 'the worker was stopped before it finished')
    const inTime = restarted(log.slice(0, 2))
    assert.equal(inTime.of('train').length, 1)
  })

  it('that is not a replica reports the digest of each version it fetches', () => {
    const driven = member(false)
    entries(driven, assign(round, start + 1)).event({ type: 'theta-ready', version: 0 })
    const digests = driven.of('report').filter(({ report }) => report.type === 'digest')
    assert.deepEqual(
      digests.map(({ report }) => report),
      [{ type: 'digest', version: 0, digest: digestOf(0), stateDigest: null }],
    )
  })

  it('only offers its contribution some time after it has finished publishing it', () => {
    const driven = member(false)
    const manifest = manifestOf(round)
    entries(driven, assign(round, start + 1)).event({ type: 'theta-ready', version: 0 })
    driven.clear().event({ type: 'trained', manifest })
    assert.equal(driven.of('publish-contribution').length, 1)
    assert.deepEqual(driven.of('set-timer'), [])
    driven.event({ type: 'contribution-published', assignment: assignmentId(1) })
    assert.deepEqual(driven.of('set-timer'), [])
    driven.event({ type: 'contribution-published', assignment: round.id })
    assert.deepEqual(driven.of('set-timer'), [{ type: 'set-timer', name: 'reoffer', afterMs: 3_000 }])
    driven.timer('reoffer')
    assert.equal(driven.sent(founder, 'offer').length, 1)
  })

  it("does not train on a base version that differs from the leader's", () => {
    const driven = entries(member(true), assign({ ...round, baseDigest: digestOf(99) }, start + 1))
    assert.deepEqual([driven.of('train'), driven.of('fetch-theta')], [[], []])
    assert.deepEqual(driven.state.worker.now.phase, 'fetching', 'the voters decide whose digest is right')
  })

  it('does not end because of a finish entry that a newer term has undone', () => {
    const finish: Entry = { kind: 'finish', reason: 'enough', ok: true, index: start + 1, term: 1 }
    const noop: Entry = {
      kind: 'no-op',
      leader: founder,
      reason: 'it came back',
      elapsedMs: 0,
      index: start + 2,
      term: 2,
    }
    const driven = append(member(true), [finish, noop], 2)
    assert.equal(driven.state.finishing, null)
    assert.equal(driven.replica.ledger.index, start + 2)
  })

  it('that lacks entries before the finish entry catches up before it exits', () => {
    const driven = member(true)
    const finish: Entry = { kind: 'finish', reason: 'enough', ok: true, index: start + 3, term: 1 }
    entries(driven, finish).from(founder, dismiss)
    assert.deepEqual(driven.of('end'), [])
    append(driven, [assign({ ...round, worker: founder }, start + 1), apply(start + 2, round.id), finish])
    assert.equal(driven.replica.applied, 1)
    assert.equal(driven.of('end')[0].outcome, 'finished')
  })

  it('stays after reporting its totals until it is dismissed, if necessary by a new leader', () => {
    const driven = append(member(true), [
      { kind: 'finish', reason: 'enough', ok: true, index: start + 1, term: 1 },
    ])
    assert.deepEqual(driven.of('say-farewell'), [{ type: 'say-farewell', to: founder }])
    driven.from(third, heartbeat({ term: 2 }))
    assert.deepEqual(driven.of('say-farewell').at(-1), { type: 'say-farewell', to: third })
    assert.deepEqual(driven.of('end'), [])
    driven.from(third, { ...dismiss, term: 2 })
    assert.equal(driven.of('end')[0].outcome, 'finished')
  })
})
