// Completes the records of earlier releases with the fields that they lack, and recognizes those to ignore.

import type { RunRecord } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { tokensPerStep } from '../../protocol/swarmfile/schedule.js'
import { predictionsOf } from '../../training/model/config.js'

/** Whether a line of a log is from a cluster of a hierarchy, whose versions and terms are not those of the run. */
export const isOfClusterSwarm = (line: string): boolean =>
  /^\{"time":"[^"]*","peer":"[^"]*","swarm":/.test(line)

/** The status of a peer in a hierarchy had the version of its cluster, and that of the run in `above`. */
export const withRunVersion = (status: { readonly above?: { readonly version: number } | null }): object =>
  status.above == null ? status : { ...status, version: status.above.version }

export function completeRecord(record: RunRecord): RunRecord {
  if (record.type === 'run-finished') return { ...record, sentBy: record.sentBy ?? {} }
  if (record.type !== 'run-started' || record.tokensPerStep !== undefined) return record
  const { inner, model } = (record.config ?? {}) as Partial<RunConfig>
  return { ...record, tokensPerStep: inner && model ? tokensPerStep(inner, predictionsOf(model)) : 0 }
}
