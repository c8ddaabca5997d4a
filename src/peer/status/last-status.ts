// Reads the status that a peer last wrote to its folder.

import { readFileSync } from 'node:fs'
import type { RunId } from '../../base/ids.js'
import type { RunEnd } from '../../protocol/core/state.js'
import type { PeerStatus } from '../../protocol/ports/status.js'
import { peerStatusSchema } from '../../protocol/wire/status.js'
import { withRunVersion } from '../upgrade/records.js'

/** Reads a peer's status file; null if there is none, or if it is unreadable. Unknown fields are left out. */
export function readStatus(path: string): PeerStatus | null {
  try {
    return peerStatusSchema.strip().parse(withRunVersion(JSON.parse(readFileSync(path, 'utf8'))))
  } catch {
    return null
  }
}

/** How the run ended, according to the status file; undefined unless the peer saw this run finish. */
export function lastEnd(path: string, run: RunId): RunEnd | undefined {
  const status = readStatus(path)
  if (status?.run !== run || status.failed) return undefined
  const { version, finished } = status
  return finished === undefined ? undefined : { version, reason: finished }
}
