// The records of earlier releases get the fields that they lack.
import assert from 'node:assert/strict'
import { completeRecord } from '../../../src/peer/upgrade/records.js'
import type { RunRecord } from '../../../src/protocol/records.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

describe('A stored record', () => {
  const added = (record: object, fields: object) =>
    assert.deepEqual(completeRecord(record as RunRecord), { ...record, ...fields })

  it('gets the tokens of a step from its configuration, unless it has them', () => {
    const config = runSchema.parse({ model: { context: 64 }, inner: { batch: 3 } })
    added({ type: 'run-started', config }, { tokensPerStep: 192 })
    added({ type: 'run-started', config, tokensPerStep: 7 }, {})
  })

  it('names no senders, unless it has them', () => {
    added({ type: 'run-finished' }, { sentBy: {} })
    added({ type: 'run-finished', sentBy: { anser: 1 } }, {})
  })
})
