// Each leader dates its records by its own clock. The ledger has their true order, so it shows when a clock is behind.

import { indexOf } from '../../base/ids.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { timeOf } from '../../protocol/records.js'
import { maximum } from '../experiments/statistics.js'

type Records = readonly EventRecord[]

/**
 * Merges the sessions of a history. If a leader's term seems to begin before an earlier ledger entry, all its records
 * are moved to follow those of the previous leaders. A clock that is ahead cannot be told from a pause of the run.
 */
export function withoutClockSkew(sessions: readonly Records[]): Records {
  return inLedgerOrder(sessions.flatMap(splitIntoTerms))
}

function splitIntoTerms(session: Records): Records[] {
  const starts = session.flatMap(({ type }, at) => (at === 0 || type === 'leader' ? at : []))
  return starts.map((start, at) => session.slice(start, starts[at + 1]))
}

/** The ledger entries that the records report, each with its time. */
const entriesIn = (records: Records): { readonly index: number; readonly ms: number }[] =>
  records.flatMap((record) => {
    if (record.type === 'applied') return { index: record.index, ms: timeOf(record) }
    return record.type === 'assigned' ? { index: indexOf(record.assignment), ms: timeOf(record) } : []
  })

function inLedgerOrder(terms: readonly Records[]): Records {
  /** The corrected time of each entry. If several leaders have reported it, the earliest. */
  const times = new Map<number, number>()
  return terms
    .map((records) => ({ records, entries: entriesIn(records) }))
    .sort((a, b) => (a.entries[0]?.index ?? 0) - (b.entries[0]?.index ?? 0))
    .flatMap(({ records, entries }) => {
      if (entries.length === 0) return records
      const [first] = entries
      const isBehind = [...times].some(([index, ms]) => index < first.index && ms > first.ms)
      const shiftMs = isBehind ? maximum([...times.values()]) + 1 - timeOf(records[0]) : 0
      for (const { index, ms } of entries)
        times.set(index, Math.min(ms + shiftMs, times.get(index) ?? Infinity))
      return isBehind
        ? records.map((one) => ({ ...one, time: new Date(timeOf(one) + shiftMs).toISOString() }))
        : records
    })
}
