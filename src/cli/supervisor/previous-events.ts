// Reads the events of earlier sessions, so that a resumed run is shown with its whole loss curve.

import { createReadStream, existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { HistoryReader } from '../../peer/history/history-reader.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { isOfClusterSwarm } from '../../peer/upgrade/records.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { afterRecord, beforeResuming } from '../../views/state/fold.js'
import { stretchesAfter, timedTypes } from '../../views/state/run-time.js'
import { type SwarmState, unseenSwarm } from '../../views/state/swarm-state.js'

// The record types that matter across sessions. Matching them as text avoids parsing every step of a long run.
const lastingTypes = ['applied', 'validated', 'best', 'answers', 'changed', 'time-spent']
const lasting = new RegExp(`"type":"(${[...lastingTypes, ...timedTypes].join('|')})"`)

const afterEarlier = (state: SwarmState, record: EventRecord): SwarmState =>
  lastingTypes.includes(record.type)
    ? afterRecord(state, record)
    : { ...state, stretches: stretchesAfter(state.stretches, record) }

/** The lines of a run folder's events; none if it has no such file. */
function linesIn(folder: string): AsyncIterable<string> | string[] {
  const { events } = runPaths(folder)
  return existsSync(events) ? createInterface({ input: createReadStream(events) }) : []
}

/** The state after the earlier records in a run folder; `state` itself if there are none. */
export async function withPreviousEvents(state: SwarmState, folder: string): Promise<SwarmState> {
  const { events, history } = runPaths(folder)
  if (!existsSync(events)) return state
  const shared = [...new HistoryReader(history).batches()].flat()
  // The events lack the starts in which another machine led.
  let reached = { ...state, stretches: shared.reduce(stretchesAfter, state.stretches) }
  for await (const line of linesIn(folder)) {
    const record = lasting.test(line) ? parsed(line) : null
    if (record !== null) reached = afterEarlier(reached, record)
  }
  for (const record of shared) reached = afterEarlier(reached, { ...record, fromHistory: true })
  return beforeResuming(reached)
}

/** The state of the whole run according to its history, which is much shorter than the events. */
export function stateInHistory(folder: string): SwarmState {
  let state = unseenSwarm()
  for (const batch of new HistoryReader(runPaths(folder).history).batches())
    for (const record of batch) state = afterRecord(state, { ...record, fromHistory: true })
  return state
}

/** Why the run in a folder is finished, according to its events; null if it is not, or was resumed since. */
export async function endOfRun(folder: string): Promise<string | null> {
  let end: string | null = null
  for await (const line of linesIn(folder)) {
    if (!/"type":"run-(started|finished)"/.test(line)) continue
    const record = parsed(line)
    end = record?.type === 'run-finished' ? record.reason : null
  }
  return end
}

/** The error that ended the latest start in a run folder; null if none did. */
export const failureIn = (folder: string): Promise<string | null> =>
  readFile(runPaths(folder).failure, 'utf8').catch(() => null)

/** The text that the run in a folder first read, as it was named then; null if its events do not say. */
export async function firstText(folder: string): Promise<string | null> {
  for await (const line of linesIn(folder)) {
    const record = parsed(line)
    if (record?.type === 'text') return record.source
    if (record?.type === 'run-started') break
  }
  return null
}

/** Time since the first record in a run folder; 0 if there is none. */
export async function ageMs(folder: string): Promise<number> {
  for await (const line of linesIn(folder)) {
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
