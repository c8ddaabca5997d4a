// Reads the events of earlier sessions, so that a resumed run is shown with its whole loss curve.

import { createReadStream, existsSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { HistoryReader } from '../../peer/history/history-reader.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { isOfClusterSwarm } from '../../peer/upgrade/records.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { afterRecord, beforeResuming } from '../../views/state/fold.js'
import type { SwarmState } from '../../views/state/swarm-state.js'

// The record types that matter across sessions. Matching them as text avoids parsing every step of a long run.
const lastingTypes = ['applied', 'validated', 'best', 'answers', 'changed']
const lasting = new RegExp(`"type":"(${lastingTypes.join('|')})"`)

/** The state after the earlier records in a run folder; `state` itself if there are none. */
export async function withPreviousEvents(state: SwarmState, folder: string): Promise<SwarmState> {
  const { events, history } = runPaths(folder)
  if (!existsSync(events)) return state
  let reached = state
  for await (const line of createInterface({ input: createReadStream(events) })) {
    const record = lasting.test(line) ? parsed(line) : null
    if (record !== null) reached = afterRecord(reached, record)
  }
  for (const batch of new HistoryReader(history).batches())
    for (const record of batch)
      if (lastingTypes.includes(record.type)) reached = afterRecord(reached, { ...record, fromHistory: true })
  return beforeResuming(reached)
}

/** Why the run in a folder is finished, according to its events; null if it is not, or was resumed since. */
export async function endOfRun(folder: string): Promise<string | null> {
  const { events } = runPaths(folder)
  if (!existsSync(events)) return null
  let end: string | null = null
  for await (const line of createInterface({ input: createReadStream(events) })) {
    if (!/"type":"run-(started|finished)"/.test(line)) continue
    const record = parsed(line)
    end = record?.type === 'run-finished' ? record.reason : null
  }
  return end
}

/** The text that the run in a folder first read, as it was named then; null if its events do not say. */
export async function firstText(folder: string): Promise<string | null> {
  const { events } = runPaths(folder)
  if (!existsSync(events)) return null
  for await (const line of createInterface({ input: createReadStream(events) })) {
    const record = parsed(line)
    if (record?.type === 'text') return record.source
    if (record?.type === 'run-started') break
  }
  return null
}

/** Time since the first record in a run folder; 0 if there is none. */
export async function ageMs(folder: string): Promise<number> {
  const { events } = runPaths(folder)
  if (!existsSync(events)) return 0
  for await (const line of createInterface({ input: createReadStream(events) })) {
    const record = parsed(line)
    if (record !== null) return Date.now() - Date.parse(record.time)
  }
  return 0
}

/** Parses a line of the event log; null if a crash cut it short, or if it is to be ignored. */
function parsed(line: string): EventRecord | null {
  try {
    return isOfClusterSwarm(line) ? null : (JSON.parse(line) as EventRecord)
  } catch {
    return null
  }
}
