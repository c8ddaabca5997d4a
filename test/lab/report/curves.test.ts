import assert from 'node:assert/strict'
import { measuresOf } from '../../../src/lab/experiments/measures.js'
import { curvesOf } from '../../../src/lab/report/curves.js'
import { endRecords, runRecords } from '../../views/records.js'

describe('The exported curves of a fine-tune', () => {
  it('have its exact match as the accuracy', () => {
    const records = [...runRecords(12), ...endRecords()].map((record) =>
      record.type === 'validated' ? { ...record, exact: { right: 3, of: 4 } } : record,
    )
    assert.equal(curvesOf(records, measuresOf(records)).points[0].metrics.accuracy, 0.75)
  })
})
