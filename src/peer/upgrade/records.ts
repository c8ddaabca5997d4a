// Completes the records of earlier releases with the fields that they lack.

import type { RunRecord } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { tokensPerStep } from '../../protocol/swarmfile/schedule.js'
import { predictionsOf } from '../../training/model/config.js'

export function completeRecord(record: RunRecord): RunRecord {
  if (record.type === 'run-finished') return { ...record, sentBy: record.sentBy ?? {} }
  if (record.type !== 'run-started' || record.tokensPerStep !== undefined) return record
  const { inner, model } = (record.config ?? {}) as Partial<RunConfig>
  return { ...record, tokensPerStep: inner && model ? tokensPerStep(inner, predictionsOf(model)) : 0 }
}
