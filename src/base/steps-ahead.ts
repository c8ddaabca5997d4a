// Steps that a worker takes while its contribution is encoded, sent and applied. Their change of the parameters is
// added to the next version, and they count for the round that begins there.

export interface AheadParts<Step> {
  readonly most: number
  /** Saves the parameters from which the steps begin. */
  readonly mark?: (stop: AbortSignal) => Promise<void>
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

  /** Resolves once there are no more steps. */
  async ended(): Promise<void> {
    await this.#steps.catch(() => {})
  }

  /** Waits for the step that is under way. @throws what a step has thrown */
  stop(): Promise<Step[]> {
    this.#stop.abort()
    return this.#steps
  }

  async #take({ most, mark, step }: AheadParts<Step>): Promise<Step[]> {
    const { signal } = this.#stop
    const steps: Step[] = []
    await mark?.(signal)
    while (!signal.aborted && steps.length < most) {
      const taken = await step(signal)
      if (taken === null) break
      steps.push(taken)
    }
    return steps
  }
}
