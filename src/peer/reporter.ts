// Adds the time and the peer's name to its reports, and passes them to the event log and any other listeners.
import type { EventRecord, Report } from '../protocol/core/reports.js'

export class Reporter {
  constructor(
    private readonly peer: string,
    private sinks: readonly ((record: EventRecord) => void)[],
  ) {}

  readonly report = (report: Report): void => this.#write(report, {})

  listen(sink: (record: EventRecord) => void): void {
    this.sinks = [...this.sinks, sink]
  }

  /** Returns a function for reports about a cluster's own swarm. */
  of(swarm: string): (report: Report) => void {
    return (report) => this.#write(report, { swarm })
  }

  /** For anything that may quote or name the data of a federated run. */
  readonly privately: Pick<Reporter, 'report' | 'warn'> = {
    report: (report) => this.#write(report, { isPrivate: true }),
    warn: (message) => this.privately.report({ type: 'warning', message }),
  }

  #write(report: Report, about: Pick<EventRecord, 'swarm' | 'isPrivate'>): void {
    // The leader writes these records, but they are about the peer that joined or left.
    const peer = report.type === 'joined' || report.type === 'left' ? report.name : this.peer
    const record: EventRecord = { time: new Date().toISOString(), peer, ...about, ...report }
    for (const sink of this.sinks) sink(record)
  }

  /** Tells the user about something normal. */
  note(message: string): void {
    this.report({ type: 'warning', message, isNote: true })
  }

  warn(message: string): void {
    this.report({ type: 'warning', message })
  }
}
