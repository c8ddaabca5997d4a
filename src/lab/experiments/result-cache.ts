// Lets runs of a lab reuse the results of others. Each run records its schedule in its folder.
import { existsSync } from 'node:fs'
import { cp, readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Hash } from '../../base/ids.js'
import { readRecords } from '../../peer/history/event-file.js'
import { writeFileAtomically } from '../../peer/store/atomic.js'
import { runPaths } from '../../peer/store/run-paths.js'
import type { RunRecord } from '../../protocol/records.js'

const fingerprintIn = (folder: string): string => join(folder, 'course')

/**
 * Finds a run in the same lab that has a given schedule. Copies its checkpoints to `folder` and returns its
 * records; null if there is none.
 */
export async function lookUpResult(folder: string, fingerprint: Hash): Promise<readonly RunRecord[] | null> {
  const trials = dirname(folder)
  for (const name of await readdir(trials)) {
    const cached = join(trials, name)
    if ((await readFile(fingerprintIn(cached), 'utf8').catch(() => null)) !== fingerprint) continue
    const { checkpoints, events } = runPaths(cached)
    if (existsSync(checkpoints)) await cp(checkpoints, runPaths(folder).checkpoints, { recursive: true })
    return readRecords(events)
  }
  return null
}

/** Makes a run available to others. Call this only when its records are complete. */
export const storeResult = (folder: string, fingerprint: Hash): Promise<void> =>
  writeFileAtomically(fingerprintIn(folder), [new TextEncoder().encode(fingerprint)])
