// Reads the event file of a run, and appends records that do not come from peers.
import { createReadStream, existsSync } from 'node:fs'
import { appendFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import type { FaultRecord, RecoveredRecord, RunRecord } from '../../protocol/records.js'
import { completeRecord, isOfClusterSwarm } from '../upgrade/records.js'

/**
 * Reads all records; empty if there is no file. Skips lines that a crash cut short.
 *
 * @throws Error if the file is unreadable
 */
export async function readRecords(path: string): Promise<RunRecord[]> {
  const records: RunRecord[] = []
  if (!existsSync(path)) return records
  for await (const line of createInterface({ input: createReadStream(path) })) {
    try {
      if (!isOfClusterSwarm(line)) records.push(completeRecord(JSON.parse(line)))
    } catch {
      // Cut short by a crash.
    }
  }
  return records
}

/** Appends a line with a single write, so that it stays whole even if peers write at the same time. */
export async function addRecord(path: string, record: FaultRecord | RecoveredRecord): Promise<void> {
  await appendFile(path, `${JSON.stringify(record)}\n`)
}
