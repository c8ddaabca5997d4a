// All records of a run folder: the events of its own peers, and the history of the whole run.

import { setImmediate } from 'node:timers/promises'
import { sum } from '../../base/statistics.js'
import { readRecords } from '../../peer/history/event-file.js'
import { sessionsIn } from '../../peer/history/history-files.js'
import { HistoryReader } from '../../peer/history/history-reader.js'
import { runPaths } from '../../peer/store/run-paths.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { type RunRecord, recordsOf, timeOf } from '../../protocol/records.js'
import { belongsInHistory } from '../../protocol/wire/history.js'
import { noStretches, stretchesAfter } from '../../views/state/run-time.js'
import { withoutClockSkew } from './clock-skew.js'

export async function recordsOfRun(folder: string): Promise<readonly RunRecord[]> {
  const paths = runPaths(folder)
  const events = await readRecords(paths.events)
  const reader = new HistoryReader(paths.history)
  const sessions: EventRecord[][] = []
  for (const session of sessionsIn(paths.history)) {
    const records: EventRecord[] = []
    for (const batch of reader.batchesOf(session)) {
      records.push(...batch.map((record) => ({ ...record, fromHistory: true as const })))
      await setImmediate()
    }
    sessions.push(records)
  }
  const history = withoutClockSkew(sessions)
  // The history begins with the first session that kept one.
  const since = events.findIndex((record) => record.type === 'run-started' && record.session !== undefined)
  if (history.length === 0 || since < 0) return events
  const own = events.filter((record, at) => at < since || !belongsInHistory(record))
  return [...own, ...history].sort((a, b) => timeOf(a) - timeOf(b))
}

/** In a run of several machines, the details of one would pass for those of all, and every report would differ. */
export function withoutLocalDetail(records: readonly EventRecord[]): readonly EventRecord[] {
  const local = new Set(recordsOf(records, 'run-started').map(({ peer }) => peer))
  const shared = records.filter((record) => record.fromHistory)
  const hasOthers = recordsOf(shared, 'joined').some(({ name }) => !local.has(name))
  return hasOthers
    ? records.filter((record) => record.type === 'run-started' || belongsInHistory(record))
    : records
}

/** Dates the records as if each start of the run had followed the one before it at once. */
export function withoutStops(records: readonly EventRecord[]): readonly EventRecord[] {
  const spans = records.reduce(stretchesAfter, noStretches).flatMap(({ rounds }) => (rounds ? [rounds] : []))
  const stops = spans.slice(1).map(([endMs], at) => ({ beganMs: spans[at][1], endMs }))
  const stoppedBy = (ms: number) =>
    sum(stops.map(({ beganMs, endMs }) => Math.max(0, Math.min(ms, endMs) - beganMs)))
  return records.map((one) => ({
    ...one,
    time: new Date(timeOf(one) - stoppedBy(timeOf(one))).toISOString(),
  }))
}
