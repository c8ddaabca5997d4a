// Gives the views what the history of a run has from other peers and from earlier sessions.

import { setImmediate } from 'node:timers/promises'
import { HistoryReader } from '../../peer/history/history-reader.js'
import { reasonOf } from '../../peer/runtime/reason.js'
import { runPaths } from '../../peer/store/run-paths.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { type RunRecord, timeOf } from '../../protocol/records.js'
import type { View } from '../../views/view.js'

const EVERY_MS = 500

/** A record that arrives this late is out of order, so the page has to be redrawn. */
const LATE_MS = 10_000

/** The time budget for redraws: a fixed amount plus a share. A slow clock makes all of a peer's records look late. */
const redrawing = { ms: 30_000, share: 0.02 }

export class HistoryFeed {
  readonly #reader: HistoryReader
  readonly #beganMs = Date.now()
  #timer: NodeJS.Timeout | undefined
  #isClosed = false
  #hasLate = false
  #redrawnMs = 0

  constructor(
    private readonly folder: string,
    private readonly show: (record: RunRecord) => void,
    private readonly page: Pick<View, 'redraw'> | null,
    private readonly note: (text: string) => void,
  ) {
    this.#reader = new HistoryReader(runPaths(folder).history)
  }

  /** Takes the records of the command's own peers, before they are shown. */
  heard(record: RunRecord): void {
    if (record.type === 'run-finished') this.#readAll()
    if (record.type !== 'run-started' || record.session === undefined) return
    this.#reader.skip(record.session)
    this.#timer ??= setTimeout(() => void this.#look().catch(this.#fail), EVERY_MS).unref()
  }

  include(session: string): void {
    this.#reader.include(session)
  }

  /** Shows what has arrived until now, for the summary. */
  close(): void {
    this.#readAll()
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  #readAll(): void {
    // Until a peer has started, the folder may hold another run.
    if (this.#timer === undefined || this.#isClosed) return
    try {
      for (const batch of this.#reader.batches()) this.#show(batch)
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Reports that the history cannot be read. This does not stop training. */
  readonly #fail = (error: unknown): void =>
    this.note(
      `cannot read the run's history, so figures of other machines may be missing: ${reasonOf(error)}`,
    )

  async #look(): Promise<void> {
    for (const batch of this.#reader.batches()) {
      this.#show(batch)
      await setImmediate()
    }
    const began = performance.now()
    if (this.#hasLate && this.#redrawnMs < redrawing.ms + redrawing.share * began) {
      this.#hasLate = false
      await this.page?.redraw?.(async () =>
        (await import('../../lab/report/run-records.js')).recordsOfRun(this.folder),
      )
      this.#redrawnMs += performance.now() - began
    }
    if (!this.#isClosed) this.#timer?.refresh()
  }

  #show(records: readonly EventRecord[]): void {
    for (const record of records) {
      this.#hasLate ||= timeOf(record) < Math.max(this.#beganMs, Date.now() - LATE_MS)
      this.show({ ...record, fromHistory: true })
    }
  }
}
