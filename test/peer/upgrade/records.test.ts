// The records of earlier releases get the fields that they lack, or are ignored.
import assert from 'node:assert/strict'
import { readRecords } from '../../../src/peer/history/event-file.js'
import { completeRecord } from '../../../src/peer/upgrade/records.js'
import { type RunRecord, recordsOf } from '../../../src/protocol/records.js'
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

  it('is ignored if it is about a cluster of a hierarchy, which had versions of its own', async () => {
    const records = await readRecords('test/e2e/compat/features/hierarchy/events.jsonl')
    assert.deepEqual(
      recordsOf(records, 'applied').map(({ version }) => version),
      Array.from({ length: 17 }, (_, at) => at + 1),
    )
  })
})
