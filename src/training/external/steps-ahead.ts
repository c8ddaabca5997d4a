// Steps that a loop takes while its contribution is encoded, sent and applied. Their change of the parameters is
// added to the next version, and they count for the round that begins there.
import { setTimeout as pause } from 'node:timers/promises'

export interface AheadParts<Step> {
  /** How long to wait for the next round before the first step. */
  readonly waitMs: number
  readonly most: number
  /** Saves the parameters from which the steps begin. */
  readonly mark: () => Promise<void>
  /** Null if there are no more steps. */
  readonly step: (stop: AbortSignal) => Promise<Step | null>
}

export class StepsAhead<Step> {
  readonly #stop = new AbortController()
  readonly #steps: Promise<Step[]>

  constructor(parts: AheadParts<Step>) {
    this.#steps = this.#take(parts)
    this.#steps.catch(() => {})
  }

  /** Waits for the step that is under way. @throws what a step has thrown */
  stop(): Promise<Step[]> {
    this.#stop.abort()
    return this.#steps
  }

  async #take({ waitMs, most, mark, step }: AheadParts<Step>): Promise<Step[]> {
    const { signal } = this.#stop
    const steps: Step[] = []
    await pause(waitMs, null, { signal }).catch(() => {})
    if (signal.aborted) return steps
    await mark()
    while (!signal.aborted && steps.length < most) {
      const taken = await step(signal)
      if (taken === null) break
      steps.push(taken)
    }
    return steps
  }
}
