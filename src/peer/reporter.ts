// Adds the time and the peer's name to its reports, and passes them to the event log and any other listeners.
import type { EventRecord, Report } from '../protocol/core/reports.js'

/** Messages that a peer repeats several times a second for as long as it disagrees about who leads or votes. */
const repeatedMessages = new Set([
  'candidate',
  'vote',
  'term',
  'heartbeat',
  'welcome',
  'append',
  'entries',
  'version',
])
const maxRemembered = 1_000

export class Reporter {
  readonly #refusals = new Set<string>()

  constructor(
    private readonly peer: string,
    private sinks: readonly ((record: EventRecord) => void)[],
  ) {}

  readonly report = (report: Report): void => this.#write(report, {})

  listen(sink: (record: EventRecord) => void): void {
    this.sinks = [...this.sinks, sink]
  }

  /** Reports anything that may quote or name the data of a federated run. */
  readonly privately: Pick<Reporter, 'report' | 'warn'> = {
    report: (report) => this.#write(report, { isPrivate: true }),
    warn: (message) => this.privately.report({ type: 'warning', message }),
  }

  #write(report: Report, about: Pick<EventRecord, 'isPrivate'>): void {
    if (this.#isRepeatedRefusal(report)) return
    // The leader writes these records, but they are about the peer that joined or left.
    const peer = report.type === 'joined' || report.type === 'left' ? report.name : this.peer
    const record: EventRecord = { time: new Date().toISOString(), peer, ...about, ...report }
    for (const sink of this.sinks) sink(record)
  }

  /** Tells the user about something normal. */
  note(message: string): void {
    this.report({ type: 'warning', message, isNote: true })
  }

  /** Whether the same refusal of a repeated message has been reported before. The peer's status still counts every one. */
  #isRepeatedRefusal(report: Report): boolean {
    if (report.type !== 'refused' || !repeatedMessages.has(report.what)) return false
    const key = JSON.stringify(report)
    if (this.#refusals.has(key)) return true
    if (this.#refusals.size === maxRemembered) this.#refusals.clear()
    this.#refusals.add(key)
    return false
  }

  warn(message: string): void {
    this.report({ type: 'warning', message })
  }
}
