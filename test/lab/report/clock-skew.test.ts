// Curves of a run whose leaders have different clocks.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { measuresOf } from '../../../src/lab/experiments/measures.js'
import { withoutClockSkew } from '../../../src/lab/report/clock-skew.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { timeOf } from '../../../src/protocol/records.js'
import { at } from '../../views/records.js'
import { madeRun } from '../experiments/records.js'

describe('The curve of a run with several leaders', () => {
  const records = madeRun({ losses: [9, 8, 7, 6, 5, 4, 3] })
  const between = (from: number, to: number) => {
    const elected = at(from, 'anser', {
      type: 'leader',
      term: from,
      leader: 'anser',
      id: peerId('a'),
      reason: '',
    })
    const since = (record: EventRecord) => (timeOf(record) - timeOf(elected)) / 1000
    return [elected, ...records.filter((record) => since(record) >= 0 && since(record) < to - from)]
  }
  /** Another machine leads for versions 3 and 4, and then the first one again. */
  function curveWith(skewSeconds: number) {
    const other = between(28, 48).map((one) => ({
      ...one,
      time: new Date(timeOf(one) + 1000 * skewSeconds).toISOString(),
    }))
    return measuresOf(withoutClockSkew([other, [...between(0, 28), ...between(48, 200)]])).curve
  }

  it('is unchanged if their clocks agree', () => assert.deepEqual(curveWith(0), measuresOf(records).curve))

  for (const [skew, seconds] of [
    [-7200, [0, 10, 20, 27, 37, 50, 60]],
    [7200, [0, 10, 20, 7230, 7240, 7247, 7257]],
  ] as const)
    it(`has time and steps that rise with the versions if a clock is off by ${skew} s`, () => {
      assert.deepEqual(
        curveWith(skew).map((point) => [Math.round(point.seconds), point.updates]),
        seconds.map((second, version) => [second, 20 * version]),
      )
    })
})
