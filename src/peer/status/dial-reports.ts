// Reports attempts to dial addresses: only those with a new outcome, and no more than a log can take.
import { LRUCache } from 'lru-cache'
import type { Report } from '../../protocol/core/reports.js'
import type { Attempt } from '../../protocol/ports/paths.js'

/** The most attempts reported in a burst, and the interval at which further ones are allowed. */
const MAX_BURST = 32
const EVERY_MS = 10_000
/** The number of addresses whose last outcome is remembered. */
const MAX_ADDRESSES = 256

export class DialReports {
  readonly #last = new LRUCache<string, string>({ max: MAX_ADDRESSES })
  #room = MAX_BURST
  #sinceMs: number

  constructor(
    private readonly report: (report: Report) => void,
    private readonly nowMs: () => number,
  ) {
    this.#sinceMs = nowMs()
  }

  heard({ peer, ...attempt }: Attempt): void {
    const { address, outcome, reason } = attempt
    const ending = `${outcome} ${reason}`
    if (this.#last.get(address) === ending || !this.#hasRoom()) return
    this.#last.set(address, ending)
    this.report({ type: 'called', of: peer, ...attempt })
  }

  #hasRoom(): boolean {
    const regained = Math.floor((this.nowMs() - this.#sinceMs) / EVERY_MS)
    this.#sinceMs += regained * EVERY_MS
    this.#room = Math.min(MAX_BURST, this.#room + regained)
    if (this.#room === 0) return false
    this.#room--
    return true
  }
}
