// Emulates a slower device: each step takes a given time, or `slowdown`
// times as long as a step usually takes here. The sleep after a step absorbs
// disturbances, so the slower device is not less steady than this machine.
import type { TrainerSetup } from '../../protocol/ports/trainer.js'

/** The usual time is the median of this many steps, which follows a changing load within a round or two. */
const REMEMBERED_STEPS = 15

export class Pace {
  readonly #recentMs: number[] = []
  #dueAt = 0

  /** @param openedAt time in ms that `paceChanges` are relative to */
  constructor(
    private readonly device: Pick<TrainerSetup, 'slowdown' | 'stepMs' | 'paceChanges'>,
    private readonly openedAt = 0,
  ) {}

  /** Duration of a step before any pace changes, if this machine needs `ownMs`. */
  stepMs(ownMs: number): number {
    const { slowdown, stepMs } = this.device
    return stepMs === undefined ? slowdown * ownMs : Math.max(stepMs, ownMs)
  }

  /** Marks the beginning of a round. */
  begin(at: number): void {
    this.#dueAt = at
  }

  /**
   * How long to sleep, in ms, after a step that took `ownMs` and ended at `at`.
   *
   * @param cost of that step, where one with a whole batch has 1
   */
  sleepMs(ownMs: number, at: number, cost = 1): number {
    this.#recentMs.push(ownMs / cost)
    if (this.#recentMs.length > REMEMBERED_STEPS) this.#recentMs.shift()
    const { slowdown, stepMs = slowdown * this.#usualMs, paceChanges = [] } = this.device
    const factor = paceChanges.findLast(({ atMs }) => this.openedAt + atMs <= at)?.factor ?? 1
    this.#dueAt += factor * stepMs * cost
    const isFullSpeed = this.device.stepMs === undefined && slowdown * factor === 1
    return isFullSpeed ? 0 : Math.max(0, this.#dueAt - at)
  }

  get #usualMs(): number {
    const sorted = [...this.#recentMs].sort((a, b) => a - b)
    return sorted[sorted.length >> 1]
  }
}
