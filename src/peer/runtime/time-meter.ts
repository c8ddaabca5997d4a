// Divides a peer's time among its uses. A step reports afterwards how long it took, and so claims the time before that
// report, whatever else the peer did meanwhile. The rest counts for what the peer was waiting for, but only while its
// event loop was idle. A busy loop delays every write and message, and neither the disk nor the link is to blame for that.

import { sum } from '../../base/statistics.js'
import { phaseOf } from '../../protocol/core/following/pulse.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { StepProgress } from '../../protocol/ports/trainer.js'
import { type TimeSpent, type TimeUse, timeUses } from '../../protocol/wire/time-spent.js'

interface Span {
  readonly use: TimeUse
  ms: number
  idleMs: number
}

/** A step outlasts no more spans than this. Older ones are counted, so that an idle peer does not collect them. */
const openSpans = 256

export class TimeMeter {
  readonly #spent = Object.fromEntries(timeUses.map((use) => [use, 0])) as Record<TimeUse, number>
  /** The time since the latest step, oldest first. */
  #spans: Span[] = []
  /** When the spans end; null while the clock stands. */
  #at: number | null = null
  #idleAt = 0
  #use: TimeUse | null = null
  #isValidating = false
  #writes = 0
  /** How long a step computes while no validation competes with it, as a moving average. */
  #usualMs: number | null = null

  /** @param idle a clock that runs only while the event loop waits */
  constructor(
    private readonly now: () => number,
    private readonly idle = now,
  ) {}

  start(): void {
    this.#at = this.now()
    this.#idleAt = this.idle()
  }

  stop(): void {
    this.#advance()
    this.#at = null
  }

  /** Undefined before the first round, and for a peer whose state is not watched. */
  get spent(): TimeSpent | undefined {
    this.#advance()
    const spent = { ...this.#spent }
    for (const span of this.#spans) count(spent, span)
    if (sum(Object.values(spent)) === 0) return undefined
    return Object.fromEntries(timeUses.map((use) => [use, Math.round(spent[use])])) as TimeSpent
  }

  /** @param lacksData whether a block of the dataset is awaited */
  watch(state: PeerState, lacksData: boolean): void {
    this.#advance()
    this.#use = useOf(state, lacksData)
    this.#isValidating = state.validation.running !== null
  }

  /** Counts the time of a write that the peer's next round depends on. */
  saving<Result>(write: Promise<Result>): Promise<Result> {
    this.#advance()
    this.#writes++
    return write.finally(() => {
      this.#advance()
      this.#writes--
    })
  }

  stepped({ ms, dataMs = 0, exchangeMs = 0 }: StepProgress): void {
    this.#advance()
    const computed = Math.max(0, ms - dataMs)
    if (!this.#isValidating) this.#usualMs = 0.8 * (this.#usualMs ?? computed) + 0.2 * computed
    const validation = this.#isValidating ? Math.max(0, computed - (this.#usualMs ?? computed)) : 0
    const parts = { computing: computed - validation, validation, data: dataMs, gradients: exchangeMs }
    const whole = sum(Object.values(parts))
    let unclaimed = whole
    for (const span of this.#spans.splice(0).reverse()) {
      count(this.#spent, span, Math.max(0, span.ms - unclaimed))
      unclaimed = Math.max(0, unclaimed - span.ms)
    }
    // Reports may arrive in a burst, after the time of their steps has been counted as computing.
    for (const [use, part] of Object.entries(parts))
      this.#spent[use as TimeUse] += whole === 0 ? 0 : (part * (whole - unclaimed)) / whole
  }

  #advance(): void {
    if (this.#at === null || this.#use === null) return
    const [now, idle, use] = [this.now(), this.idle(), this.#writes > 0 ? 'saving' : this.#use]
    if (this.#spans.at(-1)?.use !== use) this.#spans.push({ use, ms: 0, idleMs: 0 })
    const span = this.#spans.at(-1)!
    span.ms += now - this.#at
    span.idleMs += idle - this.#idleAt
    this.#at = now
    this.#idleAt = idle
    for (const old of this.#spans.splice(0, this.#spans.length - openSpans)) count(this.#spent, old)
  }
}

/** Adds `ms` of a span to its use and to computing, in the proportion in which the span was idle and busy. */
function count(spent: Record<TimeUse, number>, span: Span, ms = span.ms): void {
  const waited = span.idleMs < span.ms ? (ms * span.idleMs) / span.ms : ms
  spent[span.use] += waited
  spent.computing += Math.max(0, ms - waited)
}

/** What a peer is waiting for, unless it is in a step. */
function useOf(state: PeerState, lacksData: boolean): TimeUse {
  const { paused, connected, setup, validation, worker } = state
  const phase = worker.apart?.phase === 'training' ? 'training' : phaseOf(state)
  if (paused === 'data' || (phase === 'training' && lacksData)) return 'data'
  if (phase === 'training')
    return validation.running !== null && setup.validatesBetweenRounds ? 'validation' : 'computing'
  return phase === 'idle' || connected.length === 0 ? 'waiting' : 'transfers'
}
