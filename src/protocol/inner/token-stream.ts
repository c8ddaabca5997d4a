// Reads batches from a dataset that is streamed, because it is too large to be tokenized in advance.
//
// Each shard of such a dataset is an endless sequence of blocks with the same number of rows. A position in a shard
// therefore means the same tokens on every machine, as it does for a dataset in memory. Nobody knows in advance where in
// the files a block begins, so reading a block also gives a cursor for the next one. Workers report their cursors, and
// the ledger keeps one for each shard, from which any worker can continue.

import type { TokenArray } from '../../base/tokens.js'
import { batchOf } from './batches.js'

/** Where a block of a shard begins. */
export interface Cursor {
  /** The block's number. It is negative for blocks that were read by the run that this one continues. */
  readonly block: number
  /** The places in the files, which only the dataset's reader understands. It is empty at the start of a shard. */
  readonly places: readonly number[]
}

export const firstCursor: Cursor = { block: 0, places: [] }

/** The limit on `Cursor.places`, which allows for the largest number of sources. */
export const maxCursorPlaces = 1_200

export interface Block {
  readonly tokens: TokenArray
  readonly next: Cursor
  /** Whether every source of the shard has been read to its end at least once. */
  readonly hasRepeated: boolean
}

/** A block, or a source's share of it, that is being filled with passages. */
export interface Filling {
  readonly isFull: boolean
  /** Grows with all that it takes. */
  readonly taken: number
  /** Takes from a place in a passage on. @returns the place of the rest; null if there is none */
  take(passage: TokenArray, from: number): number | null
}

/** What a worker has found out about its shard. */
export interface Bookmark {
  readonly cursor: Cursor
  /** The first position that can be read from this cursor on. */
  readonly position: number
  /** The steps after which the shard repeats itself, if the worker has read that far ahead. */
  readonly epochSteps?: number
}

/** A position in a shard, with a cursor before it if one is known. */
export interface StreamPlace {
  readonly shard: number
  readonly position: number
  readonly cursor?: Cursor
}

/** What an assignment says about its shard, if the dataset is streamed. */
export interface StreamOrder {
  /** A cursor at or before the round's data; absent until a round on the shard has been applied. */
  readonly cursor?: Cursor
  /** The position up to which the worker should read ahead. */
  readonly readAheadTo: number
  /** The round's position in the schedule of Eq. 3, as if all shards were read equally. */
  readonly scheduled: number
}

export interface TokenStream {
  /** The rows of a block times the context length. For plain text, that is the length of the block. */
  readonly blockTokens: number
  /** Resolves once the block has been read, which takes as long as its source is unreachable. */
  tokensOf(shard: number, block: number): Promise<TokenArray>
}

export interface BatchShape {
  readonly batch: number
  readonly context: number
}

/** Holds the blocks of the latest step and of the one after it. */
export class StepBlocks<Content> {
  #blocks = new Map<string, Promise<Content>>()

  constructor(
    private readonly rowsPerBlock: number,
    private readonly read: (shard: number, block: number) => Promise<Content>,
  ) {}

  /**
   * Finds the rows with these numbers in their blocks.
   *
   * @param next the rows of the following step, whose blocks are requested meanwhile
   */
  of(shard: number, numbers: readonly number[], next: readonly number[]) {
    const blocks = new Map<string, Promise<Content>>()
    const [rows] = [numbers, next].map((step) =>
      step.map((number) => {
        const block = Math.floor(number / this.rowsPerBlock)
        const key = `${shard}/${block}`
        const content = blocks.get(key) ?? this.#blocks.get(key) ?? this.#request(shard, block, key)
        blocks.set(key, content)
        return { content, block, row: number % this.rowsPerBlock }
      }),
    )
    this.#blocks = blocks
    return Promise.all(rows.map(async (one) => ({ ...one, content: await one.content })))
  }

  #request(shard: number, block: number, key: string): Promise<Content> {
    const content = this.read(shard, block)
    // The step that needs the block gets the error, and a later one asks again.
    content.catch(() => this.#blocks.delete(key))
    return content
  }
}

/** Gives the batches of plain text. The rows of each block come in random order, and every token is a target once. */
export class StreamedBatches {
  /** The batch that was read last. It has only zeros before the first, on which a step can be timed. */
  current: Int32Array
  readonly #blocks: StepBlocks<TokenArray>

  constructor(
    stream: TokenStream,
    private readonly shape: BatchShape,
    private readonly seed: number,
  ) {
    this.current = new Int32Array(shape.batch * (shape.context + 1))
    this.#blocks = new StepBlocks(stream.blockTokens / shape.context, (...at) => stream.tokensOf(...at))
  }

  /** Reads the rows with these numbers as one batch. @param next those of the following step */
  async read(shard: number, numbers: readonly number[], next = numbers): Promise<Int32Array> {
    const { context } = this.shape
    const ids_BT1 = new Int32Array(numbers.length * (context + 1))
    for (const [i, { content, block, row }] of (await this.#blocks.of(shard, numbers, next)).entries())
      ids_BT1.set(batchOf(content, 0, 1, 1, context, row, this.seed + block), i * (context + 1))
    this.current = ids_BT1
    return ids_BT1
  }
}
