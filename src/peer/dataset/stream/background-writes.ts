// A stream reads ahead in the background. What it writes there must not outlast the peer, which then gives up its folder.

export class BackgroundWrites {
  readonly #underWay = new Set<Promise<void>>()
  #isClosed = false

  /** Does nothing once this is closed. */
  async run(write: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return
    const written = write()
    this.#underWay.add(written)
    await written.finally(() => this.#underWay.delete(written))
  }

  /** Waits for the writes that have begun. Their errors go to those who began them. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.allSettled(this.#underWay)
  }
}
