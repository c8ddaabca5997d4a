// How views say when a run ends.
import assert from 'node:assert/strict'
import { dayAndTime, span } from '../../../src/views/format/clock.js'
import { EndNotices } from '../../../src/views/terminal/end-notices.js'
import { inZone } from '../format/zone.js'
import { outlook } from '../records.js'

describe('The end of a run', () => {
  inZone('America/New_York')
  const hour = 3_600_000

  it('is given in local time, with the day unless it is today', () => {
    const now = Date.parse('2027-01-10T22:00-05:00')
    const times = [hour, 9 * hour - 40, 33 * hour].map((ms) => dayAndTime(now + ms, now))
    assert.deepEqual(times, ['23:00', '07:00 tomorrow', '07:00 on 2027-01-12'])
    const spans = [45_000, 68_000, hour / 2, 8 * hour - 2_000, 51 * hour].map(span)
    assert.deepEqual(spans, ['45 s', '1 min 8 s', '30 min', '8 h', '2 d 3 h'])
  })

  it('is told once, and again if the rule changes or the estimate moves far', () => {
    const notices = new EndNotices()
    const lines = [
      outlook(0, { leftMs: hour }),
      outlook(60, { leftMs: 1.1 * hour }),
      outlook(120, { leftMs: hour / 2 }),
      outlook(180, { stop: { minutes: 483, loss: 2 }, leftMs: 8 * hour, isEstimate: false }),
      outlook(240, { stop: { loss: 2 }, leftMs: null }),
      outlook(300, { stop: { loss: 2 }, leftMs: null }),
    ].map((record) => record.type === 'outlook' && notices.next(record))
    assert.deepEqual(lines, [
      'the run will end at about 20:00, in 1 h',
      null,
      'the run will now end at about 19:32, in 30 min',
      'the run will now end at 03:03 tomorrow, in 8 h, or sooner at a validation loss of 2',
      'the run ends at a validation loss of 2; the time cannot be estimated',
      null,
    ])
  })
})
