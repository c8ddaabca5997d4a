// Selects the tokens that a local step reads. The choice depends only on the seed, the shard and the position in the
// shard, so any worker can continue a shard where another worker stopped.
//
// A negative token is masked: the model reads it as input, but it is not a target of the loss.

import { hash32, permute, stream, uniform } from '../../base/random.js'
import type { TokenArray, Tokens } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import type { MixedSource } from '../swarmfile/genesis.js'
import type { Interval } from './round-plan.js'

/** A contiguous part of the training data. */
interface Shard {
  readonly start: number
  readonly length: number
}

export function shardAt(tokens: number, index: number, shards: number): Shard {
  const start = Math.floor((tokens * index) / shards)
  return { start, length: Math.floor((tokens * (index + 1)) / shards) - start }
}

/**
 * Returns the size |D_i| of each shard, counted in sequences of `context` targets.
 *
 * @param tokens number of training tokens
 * @throws UserError if a shard is shorter than one sequence
 */
export function shardSizes(tokens: number, shards: number, context: number): number[] {
  return Array.from({ length: shards }, (_, index) => {
    const { length } = shardAt(tokens, index, shards)
    if (length <= context) throw shardTooShortError(tokens, shards, context)
    return Math.floor(length / context)
  })
}

function shardTooShortError(tokens: number, shards: number, context: number): UserError {
  const max = Math.floor(tokens / (context + 1))
  return new UserError(
    'data',
    `with ${tokens} training tokens in ${shards} shards, a shard would be shorter than one sequence of ${context + 1} tokens`,
    max >= 1
      ? `use at most ${max} shards (run.data.shards), a larger corpus, or a shorter context (run.model.context)`
      : 'use a larger corpus, or a shorter context (run.model.context)',
  )
}

/**
 * Returns the batch of one local step as [batch, context + 1] token ids, row by row. In each row, the last `context`
 * tokens are the targets for the first `context` tokens.
 *
 * Every epoch divides the shard into windows again, starting from a random offset, and visits each window once in
 * random order. The shard is read as a ring, so that tokens near its ends are read as often as all others. If a window
 * has no target, for example in the middle of a long prompt, the next window with a target is read instead.
 *
 * @param position local steps taken on the shard before this one
 * @param firstRow the number of rows that an earlier run has read
 * @throws UserError if the shard is shorter than one sequence
 */
export function batchOf(
  tokens: Tokens,
  shardIndex: number,
  shards: number,
  batch: number,
  context: number,
  position: number,
  seed: number,
  firstRow = 0,
): Int32Array {
  const { start, length } = shardAt(tokens.length, shardIndex, shards)
  if (length <= context) throw shardTooShortError(tokens.length, shards, context)
  const windows = Math.floor(length / context)
  const ids_BT1 = new Int32Array(batch * (context + 1))
  for (let row = 0; row < batch; row++) {
    const sequenceIndex = firstRow + position * batch + row
    const epoch = Math.floor(sequenceIndex / windows)
    const offset = Math.floor(uniform(seed, stream.dataOffset, shardIndex, epoch) * length)
    const order = hash32(seed, stream.dataOrder, shardIndex, epoch)
    const window = permute(sequenceIndex % windows, windows, order)
    const ids_T1 = ids_BT1.subarray(row * (context + 1), (row + 1) * (context + 1))
    readWindowWithTargets(ids_T1, windows, (ahead) => {
      const begin = (offset + ((window + ahead) % windows) * context) % length
      const untilEnd = Math.min(context + 1, length - begin)
      ids_T1.set(tokens.subarray(start + begin, start + begin + untilEnd))
      // Because of the offset, the window may run past the end of the shard. It then continues at the start.
      ids_T1.set(tokens.subarray(start, start + context + 1 - untilEnd), untilEnd)
    })
  }
  return ids_BT1
}

/** Loads consecutive windows into the row, and stops at the first window that has a target. */
function readWindowWithTargets(ids_T1: Int32Array, windows: number, read: (ahead: number) => void): void {
  for (let ahead = 0; ahead < windows; ahead++) {
    read(ahead)
    if (ids_T1.some((id, i) => i > 0 && id >= 0)) return
  }
}

/** A list of batches that are created on demand, because all batches of a large dataset may not fit in memory. */
export interface Batches {
  readonly count: number
  /** Returns the batch with this index, counting from 0. */
  at(index: number): Int32Array
  /** Returns the conversations in each row of a batch. Only datasets of conversations have this method. */
  conversationsAt?(index: number): readonly (readonly TokenArray[])[]
  /** In a mixture, the source that a batch comes from. */
  sourceAt?(index: number): MixedSource
}

/** The fraction of a batch that one worker reads in a step when workers split the batch. */
export interface BatchPart {
  /** The conversations of this part, repacked into rows. */
  readonly rows: readonly (readonly TokenArray[])[]
  /** The numbers of the unsplit rows that begin in this part. Each unsplit row begins in exactly one part. */
  readonly startedRows: readonly number[]
  /** The same rows as the flat array that the model takes. */
  readonly batch: Int32Array
}

/** A deterministic data loader: the same arguments give the same batch on every worker. */
export interface DataLoader {
  /** Returns the size |D_i| of each shard, in rows. @throws UserError if a shard would be empty */
  shardSizes(shards: number): number[]
  /**
   * Returns the batch of one local step as a flat array.
   *
   * @param position local steps taken on the shard before this one
   */
  batch(rows: number, shard: number, shards: number, position: number, seed: number): Int32Array
  /** Returns the conversations in each row of a step's batch. Only datasets of conversations have this method. */
  conversations?(...step: Parameters<DataLoader['batch']>): readonly (readonly TokenArray[])[]
  /** Returns the conversations in fractional intervals of a shard. Only packed datasets have this method. */
  part?(rows: number, shard: number, shards: number, data: readonly Interval[], seed: number): BatchPart
  /** Returns at most `batches` validation batches, which are the same on every call. The last may have fewer rows. */
  heldOut(rows: number, batches: number): Batches
}

/** The batch count that requests the whole validation set, including an incomplete last batch. */
export const allBatches = Number.MAX_SAFE_INTEGER

/** Selects evenly spaced rows of the validation set, for up to `batches` batches of at most `max` rows each. */
export function heldOutRows(availableRows: number, max: number, batches: number) {
  const rows = Math.min(max, availableRows)
  const fullBatches = Math.floor(availableRows / rows)
  const totalRows = batches === allBatches ? availableRows : rows * Math.min(batches, fullBatches)
  return {
    count: Math.ceil(totalRows / rows),
    /** Returns the number of rows in a batch. */
    rowsIn: (batch: number): number => Math.min(rows, totalRows - batch * rows),
    /** Maps a row of a batch to its index in the validation set. */
    place: (batch: number, row: number): number =>
      Math.floor(((batch * rows + row) * availableRows) / totalRows),
  }
}

/**
 * Returns validation batches of shape [rows, context + 1], which are spread evenly over the validation set and
 * are the same on every call. No two windows share a target. A small validation set gives fewer batches, or a
 * single batch with fewer rows.
 *
 * @throws UserError if the validation set is shorter than one sequence
 */
export function heldOutBatches(tokens: Tokens, batch: number, context: number, batches: number): Batches {
  const windows = Math.floor((tokens.length - 1) / context)
  if (windows < 1) {
    throw new UserError(
      'data',
      `the validation set has ${tokens.length} tokens, fewer than one sequence of ${context + 1}`,
      'use a larger corpus, a larger held-out share (run.data.heldOut), or a shorter context (run.model.context)',
    )
  }
  const { count, rowsIn, place } = heldOutRows(windows, batch, batches)
  const at = (index: number): Int32Array => {
    const rows = rowsIn(index)
    const ids_BT1 = new Int32Array(rows * (context + 1))
    for (let row = 0; row < rows; row++) {
      const window = place(index, row)
      const ids_T1 = ids_BT1.subarray(row * (context + 1), (row + 1) * (context + 1))
      readWindowWithTargets(ids_T1, windows, (ahead) => {
        const first = ((window + ahead) % windows) * context
        ids_T1.set(tokens.subarray(first, first + context + 1))
      })
    }
    return ids_BT1
  }
  return { count, at }
}

/**
 * Divides the validation batches evenly among the sources of a mixture, so that a source's loss does not depend on its
 * weight. A source that holds out less than one sequence gets none.
 */
export function batchesBySource(
  tokens: Tokens,
  sources: readonly MixedSource[],
  batch: number,
  context: number,
  batches: number,
): Batches {
  const each = batches === allBatches ? batches : Math.ceil(batches / sources.length)
  let end = 0
  const all = sources.flatMap((source) => {
    end += source.heldOutTokens
    const own = tokens.subarray(end - source.heldOutTokens, end)
    if (own.length <= context) return []
    const { count, at } = heldOutBatches(own, batch, context, each)
    return Array.from({ length: count }, (_, index) => ({ source, read: () => at(index) }))
  })
  if (all.length === 0) return heldOutBatches(tokens, batch, context, batches)
  return { count: all.length, at: (index) => all[index].read(), sourceAt: (index) => all[index].source }
}
