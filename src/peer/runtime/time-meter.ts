// Divides a peer's time among its uses. A step reports afterwards how long it took, and so claims the time before that
// report, whatever else the peer did meanwhile. The rest counts for what the peer was waiting for.

import { sum } from '../../base/statistics.js'
import { phaseOf } from '../../protocol/core/following/pulse.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { StepProgress } from '../../protocol/ports/trainer.js'
import { type TimeSpent, type TimeUse, timeUses } from '../../protocol/wire/time-spent.js'

interface Span {
  readonly use: TimeUse
  ms: number
}

/** A step outlasts no more spans than this. Older ones are counted, so that an idle peer does not collect them. */
const openSpans = 256

export class TimeMeter {
  readonly #spent = Object.fromEntries(timeUses.map((use) => [use, 0])) as Record<TimeUse, number>
  /** The time since the latest step, oldest first. */
  #spans: Span[] = []
  /** When the spans end; null while the clock stands. */
  #at: number | null = null
  #use: TimeUse | null = null
  #isValidating = false
  #writes = 0
  /** How long a step computes while no validation competes with it, as a moving average. */
  #usualMs: number | null = null

  constructor(private readonly now: () => number) {}

  start(): void {
    this.#at = this.now()
  }

  stop(): void {
    this.#advance()
    this.#at = null
  }

  /** Undefined before the first round, and for a peer whose state is not watched. */
  get spent(): TimeSpent | undefined {
    this.#advance()
    const spent = { ...this.#spent }
    for (const { use, ms } of this.#spans) spent[use] += ms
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
    for (const { use, ms: length } of this.#spans.splice(0).reverse()) {
      this.#spent[use] += Math.max(0, length - unclaimed)
      unclaimed = Math.max(0, unclaimed - length)
    }
    // Reports may arrive in a burst, after the time of their steps has been counted as computing.
    for (const [use, part] of Object.entries(parts))
      this.#spent[use as TimeUse] += whole === 0 ? 0 : (part * (whole - unclaimed)) / whole
  }

  #advance(): void {
    if (this.#at === null || this.#use === null) return
    const [now, use] = [this.now(), this.#writes > 0 ? 'saving' : this.#use]
    if (this.#spans.at(-1)?.use !== use) this.#spans.push({ use, ms: 0 })
    this.#spans.at(-1)!.ms += now - this.#at
    this.#at = now
    for (const old of this.#spans.splice(0, this.#spans.length - openSpans)) this.#spent[old.use] += old.ms
  }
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
