// Runs tasks one at a time, in the order in which they were requested. A failed task does not stop the next.

export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve()

  take<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#last.then(work)
    this.#last = done.catch(() => {})
    return done
  }

  /** Resolves once no task is pending. */
  async settled(): Promise<void> {
    await this.#last
  }
}
