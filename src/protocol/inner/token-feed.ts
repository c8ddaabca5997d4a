// Keeps a worker supplied with the blocks of a streamed dataset. It reads ahead in the worker's shard, remembers the
// cursors that it passes, and knows whether training is waiting for data.

import type { TokenArray } from '../../base/tokens.js'
import { type PlannedRound, unread } from './round-plan.js'
import {
  type Block,
  type Bookmark,
  type Cursor,
  firstCursor,
  type StreamOrder,
  type StreamPlace,
  type TokenStream,
} from './token-stream.js'

/** Reads the block that begins at a cursor. The result depends on nothing else, so it can be cached. */
export type ReadBlock = (shard: number, cursor: Cursor) => Promise<Block>

/** Keeps the latest blocks in memory, for a worker without a cache on disk. */
export function keptInMemory(read: ReadBlock, blocks: number): ReadBlock {
  const kept = new Map<string, Promise<Block>>()
  return (shard, cursor) => {
    const key = `${shard} ${cursor.block}`
    const block = kept.get(key) ?? read(shard, cursor)
    block.catch(() => kept.delete(key))
    kept.set(key, block)
    for (const old of [...kept.keys()].slice(0, -blocks)) kept.delete(old)
    return block
  }
}

export interface FeedParts {
  readonly read: ReadBlock
  readonly blockTokens: number
  /** The most tokens to read ahead, which the cache has to hold. */
  readonly maxAheadTokens: number
  readonly now: () => number
}

/** What is known about a shard. */
interface Trail {
  /** Cursors by the number of their block. */
  readonly cursors: Map<number, Cursor>
  /** The number of blocks after which it repeats itself, once that has been found. */
  epochBlocks?: number
}

/** A block that training waits for. */
export interface Wait {
  readonly since: number
  readonly shard: number
  /** The blocks that have to be read to get there, and how many of them are done. */
  blocks: number
  done: number
}

export class TokenFeed implements TokenStream {
  readonly blockTokens: number
  #tokensPerStep = 1
  #origins: readonly Cursor[] = []
  readonly #trails = new Map<number, Trail>()
  readonly #waits = new Set<Wait>()
  /** Where reading ahead has got to, and the block before which it stops. */
  #ahead = { shard: 0, block: 0, end: 0 }
  #isReadingAhead = false
  #patienceMs = Number.POSITIVE_INFINITY
  /** Where the worker's data goes on, in case it has to train without a leader. */
  #next: StreamPlace | null = null

  constructor(private readonly parts: FeedParts) {
    this.blockTokens = parts.blockTokens
  }

  /**
   * Takes the settings that are chosen after the dataset has been opened.
   *
   * @param origins where the shards begin, if the run continues another
   */
  useFor(tokensPerStep: number, origins: readonly Cursor[] = []): void {
    this.#tokensPerStep = tokensPerStep
    this.#origins = origins
  }

  /** Takes the cursors that a site has kept of its only shard. Without a leader, it goes on after the last. */
  restore(cursors: readonly Cursor[]): void {
    for (const cursor of cursors) this.#trailOf(0).cursors.set(cursor.block, cursor)
    this.#next = { shard: 0, position: Math.ceil((cursors.at(-1)?.block ?? 0) / this.#blocksIn(1)) }
  }

  async tokensOf(shard: number, block: number): Promise<TokenArray> {
    const { cursors } = this.#trailOf(shard)
    let cursor = this.#cursorBefore(shard, block)
    const wait = { since: this.parts.now(), shard, blocks: block - cursor.block + 1, done: 0 }
    this.#waits.add(wait)
    try {
      for (; cursor.block < block; wait.done++)
        cursor = cursors.get(cursor.block + 1) ?? (await this.#read(shard, cursor)).next
      return (await this.#read(shard, cursor)).tokens
    } finally {
      this.#waits.delete(wait)
    }
  }

  /**
   * Starts reading for a round, and for those that will follow it.
   *
   * @param patienceMs how long the round can wait for a block without missing its deadline
   */
  begin({ shard, position }: PlannedRound, order: StreamOrder, patienceMs: number): void {
    const { cursors } = this.#trailOf(shard)
    if (order.cursor !== undefined) {
      cursors.set(order.cursor.block, order.cursor)
      for (const known of cursors.keys()) if (known < order.cursor.block) cursors.delete(known)
    }
    this.#next = { shard, position }
    this.#patienceMs = patienceMs
    const first = Math.floor(this.#blocksIn(position))
    const end = Math.min(
      this.#blocksIn(order.readAheadTo),
      first + this.parts.maxAheadTokens / this.blockTokens,
    )
    const reached = this.#ahead.shard === shard ? this.#ahead.block : 0
    this.#ahead = { shard, block: Math.max(reached, this.#cursorBefore(shard, first).block), end }
    void this.#readAhead()
  }

  /** Notes that a round has ended after this many steps, and returns what the leader should know. */
  finish(round: PlannedRound, steps: number): Bookmark {
    const { shard } = round
    const last = round.plan?.intervals.at(-1) ?? round
    const position = unread(round, steps).at(0)?.position ?? last.position + last.steps
    this.#next = { shard, position }
    const cursor = this.#cursorBefore(shard, Math.floor(this.#blocksIn(position)))
    const stepsIn = (blocks: number) => (blocks * this.blockTokens) / this.#tokensPerStep
    const { epochBlocks } = this.#trailOf(shard)
    return {
      cursor,
      position: Math.max(0, Math.ceil(stepsIn(cursor.block))),
      ...(epochBlocks !== undefined && { epochSteps: Math.max(1, Math.floor(stepsIn(epochBlocks))) }),
    }
  }

  /**
   * Moves a round without a leader to where this worker's data goes on, as it knows the way to no other place.
   *
   * @param taken the steps that it has taken without a leader so far
   * @param stored where its data went on before it was restarted
   * @throws Error if it does not know that
   */
  continued<Round extends PlannedRound>(round: Round, taken: number, stored?: StreamPlace): Round {
    if (stored?.cursor !== undefined)
      this.#trailOf(stored.shard).cursors.set(stored.cursor.block, stored.cursor)
    this.#next ??= stored ?? null
    if (this.#next === null) throw new Error('only a leader can tell it where the dataset goes on')
    const { steps, plan } = round
    const position = this.#next.position + taken
    const data = { shard: this.#next.shard, position, scheduled: round.position }
    return { ...round, ...data, ...(plan && { plan: { ...plan, intervals: [{ position, steps }] } }) }
  }

  /** The block for which training has waited longest. */
  get wait(): Readonly<Wait> | undefined {
    return this.#waits.values().next().value
  }

  isStarved(): boolean {
    return this.wait !== undefined && this.parts.now() - this.wait.since > this.#patienceMs
  }

  #blocksIn(steps: number): number {
    return (steps * this.#tokensPerStep) / this.blockTokens
  }

  #trailOf(shard: number): Trail {
    const trail = this.#trails.get(shard) ?? { cursors: new Map() }
    this.#trails.set(shard, trail)
    return trail
  }

  /** The nearest known cursor at or before a block. */
  #cursorBefore(shard: number, block: number): Cursor {
    const { cursors } = this.#trailOf(shard)
    let nearest = cursors.get(block) ?? this.#origins[shard] ?? firstCursor
    if (nearest.block < block)
      for (const one of cursors.values()) if (one.block > nearest.block && one.block < block) nearest = one
    return nearest
  }

  async #read(shard: number, cursor: Cursor): Promise<Block> {
    const block = await this.parts.read(shard, cursor)
    const trail = this.#trailOf(shard)
    trail.cursors.set(cursor.block + 1, block.next)
    if (block.hasRepeated) trail.epochBlocks = Math.min(trail.epochBlocks ?? cursor.block, cursor.block)
    return block
  }

  async #readAhead(): Promise<void> {
    if (this.#isReadingAhead) return
    this.#isReadingAhead = true
    try {
      while (this.#ahead.block < this.#ahead.end) {
        const { shard, block } = this.#ahead
        const { next } = await this.#read(shard, this.#cursorBefore(shard, block))
        if (this.#ahead.shard === shard) this.#ahead.block = Math.max(this.#ahead.block, next.block)
      }
    } catch {
      // The round that needs this block gets the same error, and the next round reads ahead again.
    } finally {
      this.#isReadingAhead = false
    }
  }
}
