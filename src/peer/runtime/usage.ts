// Collects a peer's usage statistics: its training time, its event-loop delay and its traffic.

import type { FinalStats } from '../../protocol/core/messages.js'
import type { Report } from '../../protocol/core/reports.js'
import type { Traffic } from '../../protocol/ports/mesh.js'
import type { Sent } from '../../protocol/ports/status.js'
import type { StepProgress } from '../../protocol/ports/trainer.js'
import type { TimeOfStart } from '../../protocol/wire/time-spent.js'
import { TimeMeter } from './time-meter.js'

/** Measures how late the event loop runs, and how long it has waited in all. */
export interface LoopDelay {
  start(): void
  stop(): void
  p99Ms(): number
  readonly idleMs: () => number
}

export type CountedTraffic = Pick<Traffic, 'sent' | 'received' | 'interClusterSent'>

/** Records how a worker spends its time. */
export type TimeTracker = Pick<UsageMeter, 'begin' | 'stepped' | 'roundDone'>

export class UsageMeter {
  readonly time: TimeMeter
  #beganAt: number | null = null
  #endedAt: number | null = null
  #trainedMs = 0
  #emulatedMs = 0
  #steps = 0

  constructor(
    private readonly now: () => number,
    private readonly delay: LoopDelay | null = null,
    /** What the peer has sent in its earlier starts. */
    readonly earlier: Sent = { bytesSent: {}, interClusterBytes: 0 },
  ) {
    this.time = new TimeMeter(now, delay?.idleMs)
  }

  /** When the last round ended; null until then. */
  get endedAt(): number | null {
    return this.#endedAt
  }

  /** Starts the clock at the first round. Later calls have no effect. */
  begin(): void {
    if (this.#beganAt !== null) return
    this.#beganAt = this.now()
    this.time.start()
    this.delay?.start()
  }

  /** Stops the clock after the last round, so that the final validation does not count as lost training time. */
  finish(): void {
    this.#endedAt ??= this.now()
    this.time.stop()
    this.delay?.stop()
  }

  stepped(step: StepProgress): void {
    this.trained(step.ms, 1)
    this.time.stepped(step)
  }

  /** Adds time spent in local steps, even if their result was lost. */
  trained(ms: number, steps: number): void {
    this.#trainedMs += ms
    this.#steps += steps
  }

  roundDone(emulatedMs: number): void {
    this.#emulatedMs += emulatedMs
  }

  /** Share of wall-clock time spent in local steps, including emulated slowdown. */
  get utilisation(): number {
    if (this.#beganAt === null) return 0
    return this.#trainedMs / Math.max(1, (this.#endedAt ?? this.now()) - this.#beganAt)
  }

  /** Share of wall-clock time spent emulating a slower device. */
  get emulated(): number {
    if (this.#beganAt === null) return 0
    return this.#emulatedMs / Math.max(1, (this.#endedAt ?? this.now()) - this.#beganAt)
  }

  get timeSpent(): TimeOfStart | undefined {
    const ms = this.time.spent
    return ms && { start: this.#beganAt ?? 0, ms }
  }

  finalStats(traffic: CountedTraffic): FinalStats {
    const { timeSpent } = this
    return {
      type: 'farewell',
      ...(timeSpent && { timeSpent }),
      utilisation: this.utilisation,
      emulated: this.emulated,
      ...this.sentInAll(traffic),
    }
  }

  sentInAll({ sent, interClusterSent }: CountedTraffic): Sent {
    const { bytesSent: before, interClusterBytes } = this.earlier
    const totals = Object.entries(sent).map(([purpose, bytes]) => [purpose, bytes + (before[purpose] ?? 0)])
    return { bytesSent: Object.fromEntries(totals), interClusterBytes: interClusterBytes + interClusterSent }
  }

  report(traffic: CountedTraffic): Extract<Report, { type: 'peer-finished' }> {
    return {
      type: 'peer-finished',
      steps: this.#steps,
      utilisation: this.utilisation,
      emulated: this.emulated,
      eventLoopP99Ms: this.delay?.p99Ms() ?? 0,
      bytesSent: { ...traffic.sent },
      bytesReceived: { ...traffic.received },
      interClusterBytes: traffic.interClusterSent,
    }
  }
}
