// Records of a run that do not come from its peers, but say what was done to them.

import type { Generation, Index } from '../base/ids.js'
import { sum } from '../base/statistics.js'
import type { EventRecord } from './core/reports.js'

/**
 * kill: killed with SIGKILL and restarted later. pause: paused with SIGSTOP until SIGCONT. isolate: nothing gets to or
 * from the peer. split: its cluster is cut off from the others. mute: the peer still receives, but nothing it sends
 * arrives.
 */
export const faultKinds = ['kill', 'pause', 'isolate', 'split', 'mute'] as const
export type FaultKind = (typeof faultKinds)[number]

/** Fields that every record has. */
interface Recorded {
  readonly time: string
  readonly peer: string
}

/** A fault made on purpose; `peers` are the affected ones or, in a split, those of the cluster that was cut off. */
export interface FaultRecord extends Recorded {
  readonly type: 'fault'
  readonly what: FaultKind
  readonly peers: readonly string[]
  readonly forSeconds: number
}

/** A run that had lost the majority of its voters was recovered by force: from now on, `peer` is its only voter. */
export interface RecoveredRecord extends Recorded {
  readonly type: 'recovered'
  readonly epoch: Generation
  /** The last ledger entry that the voter held; later entries that only others had are lost. */
  readonly index: Index
  readonly voters: readonly string[]
  readonly reason: string
}

/** A line of events.jsonl. */
export type RunRecord = EventRecord | FaultRecord | RecoveredRecord

export type RecordOf<Type extends RunRecord['type']> = Extract<RunRecord, { type: Type }>

/** The records of one type, in their original order. */
export function recordsOf<Type extends RunRecord['type']>(
  records: readonly RunRecord[],
  type: Type,
): RecordOf<Type>[] {
  return records.filter((record): record is RecordOf<Type> => record.type === type)
}

/** What the founder has changed, once for each stage. */
export const changesIn = (records: readonly RunRecord[]): RecordOf<'changed'>[] => [
  ...new Map(recordsOf(records, 'changed').map((change) => [change.stage, change])).values(),
]

/** ms since 1970 */
export const timeOf = ({ time }: RunRecord): number => Date.parse(time)

type Applied = RecordOf<'applied'>

/** A record for each round in a contribution. The average of a cluster has several, that of its head first. */
export function roundsIn({ parts = [], totalSteps: _total, ...own }: Applied): Applied[] {
  const { batchShare: _, ...common } = own
  return [own, ...parts.map((part) => ({ ...common, ...part }))]
}

export const appliedRounds = (records: readonly RunRecord[]): Applied[] =>
  recordsOf(records, 'applied').flatMap(roundsIn)

export const localStepsIn = (record: Applied): number => sum(roundsIn(record).map(({ steps }) => steps))

/** Steps on a part of a batch count by their share. */
export const batchesIn = (record: Pick<Applied, 'steps' | 'batchShare' | 'parts'>): number =>
  sum([record, ...(record.parts ?? [])].map(({ steps, batchShare = 1 }) => steps * batchShare))

/** The mean over all that a contribution was trained on. */
export const trainingLossOf = (record: Applied): number =>
  record.parts === undefined
    ? record.loss
    : sum(roundsIn(record).map((round) => round.loss * batchesIn(round))) / batchesIn(record)
