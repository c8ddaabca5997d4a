// Durations and times of day, as `--for` and `--until` take them.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { durationMs, instantOf } from '../../../src/peer/options/times.js'
import { stopSchema } from '../../../src/protocol/swarmfile/stop-schema.js'
import { inZone } from '../../views/format/zone.js'

const upTo = (max: number) => fc.integer({ min: 0, max })

describe('A duration', () => {
  it('is read as people write it', () => {
    const seconds = {
      '8h': 28_800,
      '90m': 5_400,
      '1.5h': 5_400,
      '1h 30min': 5_400,
      '2 days': 172_800,
      '45S': 45,
    }
    for (const [text, expected] of Object.entries(seconds)) assert.equal(durationMs(text), 1_000 * expected)
  })

  it('is the sum of its parts', async () => {
    await fc.assert(
      fc.property(upTo(999), upTo(99), upTo(99), upTo(99), (d, h, m, s) => {
        assert.equal(durationMs(`${d}d${h}h${m}m${s + 1}s`), 1_000 * (((24 * d + h) * 60 + m) * 60 + s + 1))
      }),
    )
  })

  it('is refused without a unit, and if it is anything else', () => {
    assert.throws(() => durationMs('8'), /as in 8h for hours or 8m for minutes/)
    for (const text of ['', 'h', '1h30', '30m1h', '1h1h', '-1h', '5ms', '1,5h', '8:00', '0s', '9999d'])
      assert.throws(() => durationMs(text), RangeError, text)
  })
})

describe('A time of day', () => {
  inZone('Europe/Berlin')
  const from = (now: string, text: string) => instantOf(text, Date.parse(now)).replace(':00.000Z', '')

  it('is the next one on the local clock', () => {
    const instants = {
      '07:00': '2027-01-11T06:00',
      '7am': '2027-01-11T06:00',
      '11:30 PM': '2027-01-10T22:30',
      '12am': '2027-01-10T23:00',
      '12pm': '2027-01-11T11:00',
      '22:00': '2027-01-11T21:00',
      '2027-07-01 07:00': '2027-07-01T05:00',
      '2027-07-01T07:00:00-04:00': '2027-07-01T11:00',
    }
    for (const [text, expected] of Object.entries(instants))
      assert.equal(from('2027-01-10T22:00+01:00', text), expected, text)
  })

  it('follows daylight saving', () => {
    assert.equal(from('2027-03-27T22:00+01:00', '07:00'), '2027-03-28T05:00')
    assert.equal(from('2027-10-30T22:00+02:00', '07:00'), '2027-10-31T06:00')
    assert.equal(from('2027-03-27T22:00+01:00', '02:30'), '2027-03-28T01:30', 'a time that is skipped')
    assert.equal(from('2027-10-31T02:45+02:00', '02:30'), '2027-10-31T01:30', 'a time that comes twice')
  })

  it('lies within the next 25 hours, and is an instant that a run can keep and pass on', async () => {
    const nows = fc.integer({ min: Date.UTC(2026, 0), max: Date.UTC(2030, 0) })
    await fc.assert(
      fc.property(nows, upTo(23), upTo(59), (now, hour, minute) => {
        const until = instantOf(`${hour}:${String(minute).padStart(2, '0')}`, now)
        const aheadMs = Date.parse(until) - now
        assert.ok(aheadMs > 0 && aheadMs <= 25 * 3_600_000)
        assert.equal(new Date(until).getMinutes(), minute)
        assert.equal(instantOf(until, 0), stopSchema.parse({ until }).until)
      }),
    )
  })

  it('is refused if it is unclear or does not exist', () => {
    for (const text of [
      '7',
      '24:00',
      '7:60',
      '13pm',
      '0am',
      '2027-03-01',
      '2027-02-30T07:00',
      '2027-13-01T07:00',
    ])
      assert.throws(() => instantOf(text, 0), /Expected a time such as 07:00/, text)
  })
})
