// How the leader handles a contribution that arrives.
import assert from 'node:assert/strict'
import { assignmentId } from '../../../src/base/ids.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import { arrive, digestOf, founder, leading, manifestFor, manifestOf, other, third } from './driven.js'
import { member } from './joined.js'

describe('A contribution', () => {
  it('is applied once, however often and by whatever path it arrives', () => {
    const driven = leading({ grace: 2 }, [other])
    driven.at = 1_000
    const manifest = manifestFor(driven, other)
    driven.clear()
    driven.from(other, { type: 'offer', manifest })
    driven.event({ type: 'contribution', from: other, manifest, problem: null })
    driven.event({ type: 'contribution', from: other, manifest, problem: null })
    driven.from(other, { type: 'offer', manifest })
    assert.deepEqual(driven.kinds(), ['apply'])
    assert.equal(driven.of('pull-contribution').length, 1)
    const verdicts = driven.sent(other, 'entries').flatMap(({ entries }) => entries)
    assert.deepEqual(
      verdicts.map((entry) => entry.kind),
      ['apply', 'apply'],
      'its verdict is sent again',
    )
    assert.equal(driven.of('report').filter(({ report }) => report.type === 'refused').length, 0)
  })

  it('no longer counts as being pulled once its round has expired', () => {
    const driven = leading({}, [other])
    const manifest = manifestFor(driven, other)
    driven.from(other, { type: 'offer', manifest })
    assert.deepEqual(driven.lead.rounds.pulling, [manifest.assignment])
    driven.from(other, { type: 'give-up', assignment: manifest.assignment, reason: 'stopped' })
    assert.deepEqual(driven.lead.rounds.pulling, [])
  })

  it('is not reported as unknown while its verdict is being written', () => {
    const driven = leading({ grace: 2 }, [other])
    driven.at = 1_000
    driven.completesAtOnce = false
    const manifest = arrive(driven, other)
    driven.clear().event({ type: 'contribution', from: other, manifest, problem: null })
    assert.deepEqual(driven.effects, [])
  })

  it('is refused if its base version or number of steps differs from the assignment', () => {
    for (const [change, reason] of [
      [{ base: 7 }, 'it starts from version 7, but version 0 was assigned'],
      [{ steps: 3 }, 'it took 3 steps, but 10 were assigned'],
    ] as const) {
      const driven = leading({}, [other])
      driven.at = 1_000
      driven.clear()
      arrive(driven, other, change)
      const [entry] = driven.entries()
      assert.ok(entry.kind === 'refuse')
      assert.equal(entry.reason, reason)
    }
  })

  it('has its reported speed limited by the time since its assignment', () => {
    const driven = leading({ grace: 2 }, [other])
    driven.at = 2_000
    driven.clear()
    arrive(driven, other, { speed: 1_000 })
    const [entry] = driven.entries()
    assert.ok(entry.kind === 'apply')
    assert.equal(entry.speed, 20)
  })

  it('that is too stale is refused without changing theta or counting against its worker', () => {
    const driven = leading({ grace: 0, outer: { staleness: 'polythres' } }, [other])
    driven.at = 1_000
    const old = manifestFor(driven, other)
    for (let i = 0; i < 11; i++) arrive(driven, founder)
    const weights = driven.entries().flatMap((entry) => (entry.kind === 'apply' ? [entry.weight] : []))
    assert.deepEqual(new Set(weights), new Set([1]))
    driven.clear().event({ type: 'contribution', from: other, manifest: old, problem: null })
    const [entry] = driven.entries()
    assert.ok(entry.kind === 'refuse')
    assert.equal(
      entry.reason,
      'it is 11 versions behind, but run.outer.staleness: polythres allows at most 10',
    )
    assert.equal(driven.lead.proposed.version, 11)
    const { failures, refusals } = driven.lead.proposed.members.get(other)!
    assert.deepEqual([failures, refusals], [0, 0])
    assert.equal(driven.openOf(other)?.base, 11, 'it continues at once')
  })

  it('that is stale is applied with the weight that the run gives it', () => {
    const driven = leading({ grace: 0, outer: { staleness: 'poly' } }, [other])
    driven.at = 1_000
    const old = manifestFor(driven, other)
    for (let i = 0; i < 3; i++) arrive(driven, founder)
    driven.clear().event({ type: 'contribution', from: other, manifest: old, problem: null })
    const [entry] = driven.entries()
    assert.ok(entry.kind === 'apply')
    assert.deepEqual([entry.staleness, entry.weight], [3, 0.5])
  })

  it('that reaches the stop limit is the last one applied', () => {
    const driven = leading({ grace: 2, stop: { versions: 1 } }, [other])
    driven.at = 1_000
    driven.clear()
    driven.completesAtOnce = false
    arrive(driven, other)
    arrive(driven, founder)
    assert.deepEqual(driven.kinds(), ['apply', 'finish'])
  })
})

describe('A worker on a slow link', () => {
  it('gets a deadline based on its own round times, however fast the others are', () => {
    const driven = leading({ grace: 0 }, [other])
    for (let round = 0; round < 6; round++) {
      driven.advanceTime(1_000, [other])
      arrive(driven, founder)
    }
    driven.clear()
    arrive(driven, other)
    arrive(driven, founder)
    const [far, near] = driven
      .entries()
      .flatMap((entry) => (entry.kind === 'assign' ? [entry.assignment.deadlineMs] : []))
    assert.ok(far > 2 * 6_000 && near < 2 * 6_000, `${far} and ${near} ms`)
  })
})

describe('A replica that does not lead', () => {
  /** Sends a replica a distinct contribution for each of these rounds, and returns how many it keeps. */
  const flood = (rounds: readonly number[], from = third) => {
    const replica = member(true)
    for (const [i, round] of rounds.entries()) {
      const assignment = { id: assignmentId(round), base: 0, steps: 10 } as Assignment
      const manifest = manifestOf(assignment, { payload: digestOf(1_000 + i) })
      replica.event({ type: 'contribution', from, manifest, problem: null })
    }
    const dropped = replica.of('drop-payloads').flatMap(({ payloads }) => payloads)
    return rounds.length - dropped.length
  }
  const hundred = Array.from({ length: 100 }, (_, i) => 1_000 + i)

  it('keeps only a few contributions per worker, however many rounds the worker claims', () => {
    assert.equal(flood(hundred), 4)
  })

  it('keeps the newest of several contributions for one round', () => {
    assert.equal(flood(hundred.map(() => 1_000)), 1)
  })

  it('drops a contribution to a round that belongs to another worker', () => {
    const replica = member(true)
    const assignment = { id: assignmentId(1_000), base: 0, steps: 10 } as Assignment
    for (const [i, from] of [founder, third].entries()) {
      const manifest = manifestOf(assignment, { payload: digestOf(1_000 + i) })
      replica.event({ type: 'contribution', from, manifest, problem: null })
    }
    assert.deepEqual(
      replica.of('drop-payloads').flatMap(({ payloads }) => payloads),
      [digestOf(1_001)],
    )
  })
})
