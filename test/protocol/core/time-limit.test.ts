// Tests time limits, which are a duration (`minutes`) or a date and time (`until`).
import assert from 'node:assert/strict'
import { timeLimitOf } from '../../../src/protocol/core/leading/stop.js'
import { arrive, Driven, founder, heldAfter, leading, other, setupOf } from './driven.js'

const until = '2027-03-01T07:00:00+01:00'
const limitOf = ({ state, at, date }: Driven) => timeLimitOf({ state, at, date: date + at, effects: [] })

function resumed({ replica, state }: Driven, changes: Record<string, unknown>): Driven {
  const again = new Driven(setupOf(founder, changes, heldAfter(replica.ledger, { hard: state.hard })))
  again.at = 9_000_000
  return again.start()
}

describe('A time limit', () => {
  it('is the earlier of `minutes` and `until`, and absent if neither is set', () => {
    assert.equal(limitOf(leading()), null)
    const driven = leading({ stop: { minutes: 2, until } }).advanceTime(10_000)
    assert.deepEqual(limitOf(driven), { elapsedMs: 10_000, leftMs: 110_000 })
    driven.date = Date.parse(until) - 40_000
    assert.deepEqual(limitOf(driven), { elapsedMs: 10_000, leftMs: 30_000 })
  })

  it('continues from the time of the last version when the run is resumed', () => {
    const changes = { stop: { minutes: 2 }, replicas: 1 }
    const driven = leading(changes, [other]).advanceTime(50_000, [other])
    arrive(driven, other)
    const again = resumed(driven, changes)
    assert.deepEqual(limitOf(again), { elapsedMs: 50_000, leftMs: 70_000 })
  })

  it('that has already passed ends a resumed run, with advice on how to continue', () => {
    const changes = { stop: { minutes: 0.25 }, replicas: 1 }
    const driven = leading(changes).advanceTime(15_000)
    const warnings = (of: Driven) =>
      of.of('report').flatMap(({ report }) => (report.type === 'warning' ? report.message : []))
    assert.deepEqual(warnings(driven), [])
    const again = resumed(driven, changes)
    assert.deepEqual(
      again.kinds().filter((kind) => ['assign', 'finish'].includes(kind)),
      ['finish'],
    )
    assert.equal(again.lead.proposed.finished?.reason, '15 seconds have passed')
    assert.match(warnings(again).join(), /time is already up.*--for 2h/)
  })

  it('ends the run at `until`, even if the machine slept until then', () => {
    const driven = leading({ stop: { until } }).advanceTime(1_000)
    assert.equal(driven.lead.proposed.finished, null)
    driven.date = Date.parse(until)
    assert.deepEqual(driven.advanceTime(500).lead.proposed.finished, {
      reason: 'the time set for its end has come',
      ok: true,
    })
  })
})
