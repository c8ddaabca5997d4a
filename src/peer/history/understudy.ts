// A leader may be lost before anyone has copied its last records. So followers keep their own records of the latest
// entries, and the next leader adds those that the history lacks.

import { type Index, indexOf } from '../../base/ids.js'
import { applyEntry } from '../../protocol/core/ledger/apply-entry.js'
import type { Entry } from '../../protocol/core/ledger/entries.js'
import { reportEntry } from '../../protocol/core/ledger/entry-reports.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { entriesFrom } from '../../protocol/core/ledger/log.js'
import type { Report } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { StepContext } from '../../protocol/core/step-context.js'
import { lossReport } from '../../protocol/core/validation/measuring.js'
import { isOfLanguage } from '../../training/model/config.js'

/** Far more than are committed between two copies. */
const KEPT_ENTRIES = 2_048

interface Noted {
  readonly index: Index
  readonly time: string
  readonly reports: readonly Report[]
}

export class Understudy {
  #noted: Noted[] = []
  /** The latest entry that the history is known to have. */
  #covered: Index = 0

  get isEmpty(): boolean {
    return this.#noted.length === 0
  }

  /** Takes each record in the history. */
  saw(record: Report): void {
    if (record.type === 'applied') this.#covered = Math.max(this.#covered, record.index)
    if (record.type === 'assigned') this.#covered = Math.max(this.#covered, indexOf(record.assignment))
  }

  /** Takes each step of a follower. */
  follow({ replica: before }: PeerState, state: PeerState): void {
    const { replica } = state
    // Entries that a snapshot covers were never seen here.
    if (before === null || replica === null || replica.base.index > before.ledger.index) return
    let { ledger } = before
    for (const entry of entriesFrom(
      replica,
      ledger.index + 1,
      Math.max(0, replica.ledger.index - ledger.index),
    )) {
      this.#noted.push({
        index: entry.index,
        time: new Date().toISOString(),
        reports: reportsOf(state, entry, ledger),
      })
      if (this.#noted.length > KEPT_ENTRIES) this.#noted.shift()
      ledger = applyEntry(ledger, entry)
    }
  }

  takeMissing(): readonly (Report & { readonly time: string })[] {
    const missing = this.#noted.splice(0).filter(({ index }) => index > this.#covered)
    return missing.flatMap(({ time, reports }) => reports.map((report) => ({ time, ...report })))
  }
}

function reportsOf(state: PeerState, entry: Entry, before: LedgerState): readonly Report[] {
  // The ledger lacks the accuracy of a classifier.
  if (entry.kind === 'validate')
    return isOfLanguage(state.setup.run.model) ? [lossReport(state, entry.version, entry.loss)] : []
  const ctx: StepContext = { state, effects: [], at: 0, date: 0 }
  reportEntry(ctx, entry, before)
  return ctx.effects.flatMap((effect) => (effect.type === 'report' ? effect.report : []))
}
