// Reads the history in a run folder as it grows.

import { closeSync, openSync, readSync, statSync } from 'node:fs'
import type { EventRecord } from '../../protocol/core/reports.js'
import { historyRecordOf } from '../../protocol/wire/history.js'
import { isOfClusterSwarm } from '../upgrade/records.js'
import { sessionPath, sessionsIn } from './history-files.js'

/** Parsing more at once would delay the heartbeats of a peer in this process. A longer line is skipped. */
const BATCH_BYTES = 256 * 1024

export class HistoryReader {
  readonly #positions = new Map<string, number>()

  constructor(private readonly folder: string) {}

  /** Leaves out a session whose records the caller gets from its peer. */
  skip(session: string): void {
    this.#positions.set(session, Number.POSITIVE_INFINITY)
  }

  /** Undoes `skip`: the session is read from its beginning. */
  include(session: string): void {
    if (this.#positions.get(session) === Number.POSITIVE_INFINITY) this.#positions.delete(session)
  }

  /** The records that were added since the last call, session by session. */
  *batches(): Generator<readonly EventRecord[]> {
    for (const session of sessionsIn(this.folder)) yield* this.batchesOf(session)
  }

  *batchesOf(session: string): Generator<readonly EventRecord[]> {
    for (let text = this.#lines(session); text !== ''; text = this.#lines(session))
      yield text
        .trimEnd()
        .split('\n')
        .filter((line) => !isOfClusterSwarm(line))
        .flatMap((line) => historyRecordOf(line) ?? [])
  }

  #lines(session: string): string {
    const [path, position] = [sessionPath(this.folder, session), this.#positions.get(session) ?? 0]
    const added = (statSync(path, { throwIfNoEntry: false })?.size ?? 0) - position
    if (added <= 0) return ''
    const bytes = Buffer.alloc(Math.min(added, BATCH_BYTES))
    const file = openSync(path, 'r')
    const read = readSync(file, bytes, 0, bytes.length, position)
    closeSync(file)
    const end = bytes.lastIndexOf('\n') + 1 || (read === BATCH_BYTES ? read : 0)
    this.#positions.set(session, position + end)
    return bytes.toString('utf8', 0, end)
  }
}
