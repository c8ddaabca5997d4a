// Run folders with made-up records.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { type MadeRun, madeRun } from '../experiments/records.js'

/** @param run keys of the swarm file @returns the folder */
export function writeRun(folder: string, made: MadeRun, run: object = {}): string {
  const records = madeRun(made).map((record) => {
    if (record.type === 'validated') return { ...record, accuracy: record.version / 4 }
    return record.type === 'run-started' ? { ...record, config: runSchema.parse(run) } : record
  })
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'events.jsonl'), records.map((record) => `${JSON.stringify(record)}\n`).join(''))
  return folder
}
