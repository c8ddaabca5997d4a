// Extracts the rounds of a run from its records: who trained what, and when.
import { appliedRounds, type RunRecord, recordsOf, timeOf } from '../../protocol/records.js'
import { maximum, minimum } from '../experiments/statistics.js'

export interface TrainedRound {
  readonly worker: string
  /** Null if only a leader on another machine knows it. */
  readonly shard: number | null
  readonly steps: number
  /** Seconds since the first assignment of the run. */
  readonly from: number
  readonly to: number
  /** Number of versions applied in the meantime; null if the round was not applied. */
  readonly staleness: number | null
}

/** The rounds that ended, in the order of their assignments. */
export function roundsOf(records: readonly RunRecord[]): readonly TrainedRound[] {
  const given = recordsOf(records, 'assigned')
  const began = minimum(given.map(timeOf))
  const applied = new Map(appliedRounds(records).map((record) => [record.assignment, record]))
  // Later records replace earlier ones, so the end is the time of the contribution rather than that of its application.
  const ended = [...applied.values(), ...recordsOf(records, 'contributed'), ...recordsOf(records, 'expired')]
  const ends = new Map(ended.map((record) => [record.assignment, timeOf(record)]))
  // A new leader may report an assignment again.
  const rounds = new Map<string, TrainedRound>()
  for (const record of given) {
    const id = record.assignment
    const end = ends.get(id)
    if (end === undefined || rounds.has(id)) continue
    const { worker, shard, steps } = record
    const staleness = applied.get(id)?.staleness ?? null
    const [from, to] = [timeOf(record), end].map((at) => (at - began) / 1000)
    rounds.set(id, { worker, shard, steps, from, to, staleness })
  }
  return [...rounds.values()]
}

/** The share of applied rounds with each staleness, from 0 to the maximum. */
export function stalenessShares(rounds: readonly TrainedRound[]): readonly number[] {
  const applied = rounds.flatMap(({ staleness }) => staleness ?? [])
  const shares = new Array<number>(Math.max(0, maximum(applied) + 1)).fill(0)
  for (const staleness of applied) shares[staleness] += 1 / applied.length
  return shares
}
