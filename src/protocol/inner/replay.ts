// Replay against forgetting: every row of a step also holds a conversation or two that the base wrote, and the step
// minimizes loss + weight * KL(base || model) on their answers, both as means over their tokens.
import { hash32, permute, stream } from '../../base/random.js'
import { sum } from '../../base/statistics.js'
import type { TokenArray } from '../../base/tokens.js'
import type { Reading } from './batches.js'
import {
  flatBatch,
  packedRow,
  type Replayed,
  type RowSize,
  rowsOfBatch,
  sharedSlots,
  slotsIn,
  targetsIn,
} from './packed-row.js'

/** The most conversations that a peer replays. */
export const MAX_REPLAYED = 512

/** What the base is asked to write. All lists are token ids. */
export interface ReplayScript {
  /** How many conversations. */
  readonly count: number
  readonly seed: number
  /** What all of them begin with. */
  readonly start: readonly number[]
  /** Tokens of each after that. */
  readonly length: number
  /** Each of these ends a message. */
  readonly ends: readonly number[]
  /** Without it, the base writes plain text. */
  readonly chat?: {
    /** What stands between a question and its answer. */
    readonly toAnswer: readonly number[]
    /** A question ends after one of these, or at its greatest length. */
    readonly questionMarks: readonly number[]
    readonly questionLength: number
    /** A sample of the dataset's questions. */
    readonly questions: readonly (readonly number[])[]
    /** The tokens that many of its answers begin with. The base's answers are given one of them. */
    readonly firstWords: readonly number[]
  }
}

export interface ReplaySetup {
  readonly weight: number
  readonly script: ReplayScript
  /** The size of a row with room for replay. */
  readonly row: Required<RowSize>
  /** The most slots that replay takes in a row; by default all that are free. */
  readonly slots?: number
}

type Rows = readonly (readonly TokenArray[])[]

/**
 * Reads the same batches as `data`, in rows of the size for replay. Those for training are filled up from `pool`.
 *
 * @param context of the windows of plain text
 */
export function withReplay(
  data: Reading,
  context: number,
  { row: size, weight, slots = size.slots }: Omit<ReplaySetup, 'script'>,
  pool: () => readonly Replayed[],
): Reading {
  const windows = (batch: Int32Array): Rows => rowsOfBatch(batch, context + 1).map((row) => [row])
  /** @param numbers of the rows that get replay, from the first on */
  const filledUp = (rows: Rows, numbers: readonly number[], order: number, weight: number): Int32Array => {
    const added = rows.map((row, i) =>
      i < numbers.length ? fitting(row, size, slots, drawn(pool(), numbers[i], order)) : [],
    )
    const each =
      (weight * targetsIn(rows.flat())) / Math.max(1, targetsIn(added.flat().map(({ tokens }) => tokens)))
    return flatBatch(rows.map((row, i) => packedRow(row, size, added[i], each)))
  }
  const { part } = data
  return {
    shardSizes: data.shardSizes,
    batch: (...step) => {
      const [count, shard, , position, seed] = step
      const rows = data.conversations?.(...step) ?? windows(data.batch(...step))
      return filledUp(
        rows,
        rows.map((_, i) => position * count + i),
        hash32(seed, stream.replay, shard),
        weight,
      )
    },
    // A row's replay is not split. It goes to one part, where it weighs as much more as that part is smaller.
    part:
      part &&
      ((...step) => {
        const [count, shard, , read, seed] = step
        const { rows, begun } = part(...step)
        const factor = begun.length / (count * sum(read.map(({ steps }) => steps)))
        return {
          rows,
          begun,
          batch: filledUp(rows, begun, hash32(seed, stream.replay, shard), weight * factor),
        }
      }),
    heldOut: (...which) => {
      const held = data.heldOut(...which)
      const rowsAt = (index: number) => held.conversationsAt?.(index) ?? windows(held.at(index))
      return { ...held, at: (index) => flatBatch(rowsAt(index).map((row) => packedRow(row, size))) }
    },
  }
}

/** The candidates for a row. Each place in a row goes through the whole pool before it repeats a conversation. */
function* drawn(pool: readonly Replayed[], row: number, order: number): Generator<Replayed> {
  const { length } = pool
  for (let place = 0; place < length; place++)
    yield pool[permute(row % length, length, hash32(order, stream.replay, place, Math.floor(row / length)))]
}

/** As many candidates as the row has room for. The last one may lose the end of its answer. */
function fitting(
  row: readonly TokenArray[],
  size: Required<RowSize>,
  most: number,
  candidates: Iterable<Replayed>,
): Replayed[] {
  const taken: Replayed[] = []
  let slots = Math.min(most, size.slots - slotsIn(row))
  let { targets } = size.replay
  for (const { tokens, means } of candidates) {
    const before = taken.at(-1)?.tokens ?? row.at(-1)
    const answer = tokens.findIndex((token) => token >= 0)
    const kept = tokens.subarray(0, Math.min(answer + targets, sharedSlots(before, tokens) + slots + 1))
    if (kept.length <= answer) break
    taken.push({ tokens: kept, means: means.subarray(0, (kept.length - answer) * size.replay.width) })
    slots -= kept.length - 1 - sharedSlots(before, kept)
    targets -= kept.length - answer
  }
  return taken
}
