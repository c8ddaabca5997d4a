// Keeps track of the outages of a peer's own files, so that it does not wait for them to fail again for every block.

import { Outage } from '../../../data/data-error.js'
import type { ReadBlock } from '../../../protocol/inner/token-feed.js'

/** The pauses between attempts, in ms. Each attempt makes a request for every open file. */
const pauseMs = { first: 1_000, longest: 30_000 }

export class OwnBlocks {
  /** By shard, as a missing file may concern only one. */
  readonly #outages = new Map<number, { readonly error: Outage; readonly pause: number; retryAt: number }>()

  constructor(
    private readonly fromFiles: ReadBlock,
    private readonly now = () => performance.now(),
  ) {}

  outageOf(shard: number): Outage | undefined {
    return this.#outages.get(shard)?.error
  }

  /** @throws Outage at once while one lasts. The files are then tried in the background. */
  readonly read: ReadBlock = async (shard, cursor) => {
    const known = this.#outages.get(shard)
    if (known === undefined) return this.#attempt(shard, cursor)
    if (this.now() >= known.retryAt) {
      known.retryAt = Number.POSITIVE_INFINITY
      // Any other error ends the outage, and recurs at the next reading.
      this.#attempt(shard, cursor).catch((error) => error instanceof Outage || this.#outages.delete(shard))
    }
    throw known.error
  }

  readonly #attempt: ReadBlock = async (shard, cursor) => {
    try {
      const block = await this.fromFiles(shard, cursor)
      this.#outages.delete(shard)
      return block
    } catch (error) {
      const pause = Math.min(2 * (this.#outages.get(shard)?.pause ?? 0) || pauseMs.first, pauseMs.longest)
      if (error instanceof Outage) this.#outages.set(shard, { error, pause, retryAt: this.now() + pause })
      throw error
    }
  }
}
