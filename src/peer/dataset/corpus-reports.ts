// Reports a peer's progress in preparing its corpus about once a second, so that it does not appear to hang.

import type { CorpusListener } from '../../data/corpus/source.js'
import type { Report } from '../../protocol/core/reports.js'
import { waitNotice } from '../notices.js'
import type { Reporter } from '../reporter.js'

const EVERY_MS = 1_000

/**
 * Reports downloads from a server in the same way as those from members.
 *
 * @param stop aborts the preparation of a text by throwing an error
 */
export function corpusReports(
  reporter: Pick<Reporter, 'report' | 'warn'>,
  stop: AbortSignal,
  nowMs = () => performance.now(),
): CorpusListener & Readonly<Record<'rounding' | 'replay', (share: number) => void>> {
  let next = nowMs() + EVERY_MS
  /** @param isDue reports it even if the last report was less than a second ago */
  const tell = (report: Report, isDue = false) => {
    if (!isDue && nowMs() < next) return
    next = nowMs() + EVERY_MS
    reporter.report(report)
  }
  const preparing = (doing: 'reading' | 'tokenizing' | 'rounding' | 'replay') => {
    let first: { readonly ms: number; readonly share: number } | null = null
    let before = 0
    return (share: number) => {
      stop.throwIfAborted()
      // A lower share means that the next shard has begun, so timing starts again.
      if (first === null || share < before) {
        first = { ms: nowMs(), share }
        next = first.ms + EVERY_MS
      }
      before = share
      const pace = (share - first.share) / (nowMs() - first.ms)
      if (pace > 0) tell({ type: 'preparing', doing, share, leftMs: (1 - share) / pace })
    }
  }
  return {
    stop,
    warn: (message) => reporter.warn(message),
    waiting: (message) => reporter.report(waitNotice(message)),
    found: (look) => reporter.report({ type: 'text', ...look }),
    reading: preparing('reading'),
    tokenizing: preparing('tokenizing'),
    rounding: preparing('rounding'),
    replay: preparing('replay'),
    fetching: (what, bytes, total) =>
      tell({ type: 'transfer', what, bytes, total, donors: 0 }, bytes === total),
  }
}
