// A replica's log: the ledger's entries after a base covered by snapshots, in order and without gaps.

import type { Index, Term } from '../../../base/ids.js'
import type { LogPoint } from '../messages.js'
import type { Entry } from './entries.js'
import type { Configuration, LedgerState } from './ledger.js'

export interface Log {
  /** Everything up to this point is covered by snapshots. */
  readonly base: LogPoint
  readonly log: readonly Entry[]
}

export function lastPoint({ base, log }: Log): LogPoint {
  const last = log.at(-1)
  return last === undefined ? base : { index: last.index, term: last.term }
}

/** Term of the entry at `index`; null if the log does not have it, or no longer does. */
export function termAt({ base, log }: Log, index: Index): Term | null {
  if (index === base.index) return base.term
  return log[index - base.index - 1]?.term ?? null
}

export function entryAt({ base, log }: Log, index: Index): Entry | undefined {
  return log[index - base.index - 1]
}

/**
 * Up to `maxEntries` entries starting at `first`, or none if `maxEntries` is negative. `first` must not be earlier than
 * the first entry the log still has.
 */
export function entriesFrom(
  { base, log }: Log,
  first: Index,
  maxEntries = Number.POSITIVE_INFINITY,
): readonly Entry[] {
  const start = first - base.index - 1
  return log.slice(start, start + Math.max(0, maxEntries))
}

/** Replaces everything from the first of these entries on. */
export function withEntries<L extends Log>(log: L, entries: readonly Entry[]): L {
  if (entries.length === 0) return log
  const kept = entries[0].index - log.base.index - 1
  const before = kept === log.log.length ? log.log : log.log.slice(0, kept)
  return { ...log, log: [...before, ...entries] }
}

/** Drops the entries up to `base`. If `base` is beyond the end, the log is empty afterwards. */
export function compacted<L extends Log>(log: L, base: LogPoint): L {
  if (base.index <= log.base.index) return log
  return { ...log, base, log: log.log.slice(base.index - log.base.index) }
}

/** Whether a log that ends at `a` is at least as up to date as a log that ends at `b` (Raft, section 5.4.1). */
export function isAtLeastAsUpToDate(a: LogPoint, b: LogPoint): boolean {
  return a.term > b.term || (a.term === b.term && a.index >= b.index)
}

/** The voters according to the newest `configure` entry in the log, committed or not, or else to the ledger state. */
export function configurationOf({ log }: Log, { configuration }: LedgerState): Configuration {
  const entry = log.findLast((candidate) => candidate.kind === 'configure')
  if (entry?.kind !== 'configure' || entry.index <= configuration.index) return configuration
  const { voters, next, epoch, index } = entry
  return { voters, next, epoch, index }
}
