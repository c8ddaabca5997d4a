// Runs that end at a time: after some minutes, or at an instant.
import assert from 'node:assert/strict'
import { timeLimitOf } from '../../src/core/leading/stop.js'
import { type Driven, leading } from './driven.js'

const until = '2027-03-01T07:00:00+01:00'
const limitOf = ({ state, at, date }: Driven) => timeLimitOf({ state, at, date: date + at, effects: [] })

describe('A time limit', () => {
  it('is the earlier of the minutes and the instant, and absent without both', () => {
    assert.equal(limitOf(leading()), null)
    const driven = leading({ stop: { minutes: 2, until } }).pass(10_000)
    assert.deepEqual(limitOf(driven), { elapsedMs: 10_000, leftMs: 110_000 })
    driven.date = Date.parse(until) - 40_000
    assert.deepEqual(limitOf(driven), { elapsedMs: 10_000, leftMs: 30_000 })
  })

  it('ends the run at its instant, even if the machine slept until then', () => {
    const driven = leading({ stop: { until } }).pass(1_000)
    assert.equal(driven.lead.head.finished, null)
    driven.date = Date.parse(until)
    assert.deepEqual(driven.pass(500).lead.head.finished, {
      reason: 'the time set for its end has come',
      ok: true,
    })
  })
})
