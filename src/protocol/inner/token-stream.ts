// Reads batches from a dataset that is streamed, because it is too large to be tokenized in advance.
//
// Each shard of such a dataset is an endless sequence of blocks with the same number of tokens. A position in a shard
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
export const maxCursorPlaces = 1_024

export interface Block {
  readonly tokens: TokenArray
  readonly next: Cursor
  /** Whether every source of the shard has been read to its end at least once. */
  readonly hasRepeated: boolean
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
  /** The length of every block, which is a multiple of the context length. */
  readonly blockTokens: number
  /** Resolves once the block has been read, which takes as long as its source is unreachable. */
  tokensOf(shard: number, block: number): Promise<TokenArray>
}

export interface BatchShape {
  readonly batch: number
  readonly context: number
}

/** Gives the batches of a stream. The rows of each block come in random order, and every token is a target once. */
export class StreamedBatches {
  /** The batch that was read last. It has only zeros before the first, on which a step can be timed. */
  current: Int32Array
  /** The blocks of the latest step and of the one after it. */
  #blocks = new Map<string, Promise<TokenArray>>()

  constructor(
    private readonly stream: TokenStream,
    private readonly shape: BatchShape,
    private readonly seed: number,
  ) {
    this.current = new Int32Array(shape.batch * (shape.context + 1))
  }

  /**
   * Reads the rows with these numbers as one batch.
   *
   * @param next the rows of the following step, whose blocks are requested meanwhile
   */
  async read(shard: number, numbers: readonly number[], next = numbers): Promise<Int32Array> {
    const { context } = this.shape
    const blocks = new Map<string, Promise<TokenArray>>()
    const [rows] = [numbers, next].map((step) =>
      step.map((number) => {
        const rowsPerBlock = this.stream.blockTokens / context
        const block = Math.floor(number / rowsPerBlock)
        const key = `${shard}/${block}`
        const tokens = blocks.get(key) ?? this.#blocks.get(key) ?? this.#request(shard, block, key)
        blocks.set(key, tokens)
        return { tokens, block, row: number % rowsPerBlock }
      }),
    )
    this.#blocks = blocks
    const ids_BT1 = new Int32Array(rows.length * (context + 1))
    for (const [i, { tokens, block, row }] of rows.entries())
      ids_BT1.set(batchOf(await tokens, 0, 1, 1, context, row, this.seed + block), i * (context + 1))
    this.current = ids_BT1
    return ids_BT1
  }

  #request(shard: number, block: number, key: string): Promise<TokenArray> {
    const tokens = this.stream.tokensOf(shard, block)
    // The step that needs the block gets the error, and a later one asks again.
    tokens.catch(() => this.#blocks.delete(key))
    return tokens
  }
}
