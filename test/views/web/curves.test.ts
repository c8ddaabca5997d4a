// The curves of the live page.

import assert from 'node:assert/strict'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { applyRecord } from '../../../src/views/web/apply-record.js'
import { allCurves, curvesAsCsv, maxCurves, smoothed } from '../../../src/views/web/curves.js'
import { emptyHistory } from '../../../src/views/web/history.js'
import { applied, at, runRecords, sites } from '../records.js'

function curvesAfter(...records: readonly EventRecord[]) {
  const history = emptyHistory()
  for (const record of records) applyRecord(history, record)
  return allCurves(history).slice(2)
}

describe('The curves of the live page', () => {
  it("have the learning rate and each cluster's loss, once per version", () => {
    const curves = curvesAfter(...runRecords(3), applied(13, 3, 'cygnus', 'branta'))
    assert.deepEqual(
      curves.map(({ metric, name, points }) => [metric, name, ...points.map(({ value }) => value)]),
      [
        ['learning rate', '', 0.001],
        ['training loss', 'north', 4.9, 4.8],
        ['training loss', 'south', 4.7],
      ],
    )
  })

  it("put an accuracy at its version's validation, however late it comes", () => {
    const late = at(30, 'anser', { type: 'answers', version: 0, answers: [], exact: { right: 1, of: 4 } })
    assert.deepEqual(curvesAfter(...runRecords(6), late).at(-1)?.points, [
      { ms: 0, steps: 0, version: 0, value: 0.25, exact: { right: 1, of: 4 } },
    ])
  })

  it('are bounded in number and length, and keep namesakes apart', () => {
    const records = Array.from({ length: 600 }, (_, i) => [
      applied(i, i + 1, 'anser'),
      sites(i, ['a', 'a', `b${i}`], i),
    ])
    const curves = curvesAfter(...records.flat())
    assert.equal(curves.length, maxCurves)
    assert.deepEqual(
      curves.slice(0, 2).map(({ name }) => name),
      ['a', 'a (2)'],
    )
    assert.ok(curves[0].points.length <= 500 && curves[0].points.at(-1)?.value === 599)
  })

  it('are smoothed without a pull towards zero', () => {
    assert.deepEqual(smoothed([4, 1], 0.5), [4, 2])
    assert.deepEqual(smoothed([4, 1], 0), [4, 1])
  })

  it('keep names as text in a CSV', () => {
    assert.equal(
      curvesAsCsv(curvesAfter(sites(0, ['=A1,"b"'], 2))).split('\n')[1],
      'validation loss,"site =A1,""b""",0,0,0,2',
    )
  })
})
