// Replay, which reduces forgetting in a fine-tune. The free slots of each training row are filled with conversations
// that the base model generated. A step minimizes loss + weight * KL(base || model), where the loss is a mean over the
// dataset's targets, and the divergence is a mean over the tokens of the replayed answers.
import { hash32, permute, stream } from '../../base/random.js'
import { sum } from '../../base/statistics.js'
import type { TokenArray } from '../../base/tokens.js'
import type { DataLoader } from './batches.js'
import {
  flatBatch,
  packedRow,
  type ReplaySample,
  type RowSize,
  rowsOfBatch,
  sharedSlots,
  slotsIn,
  targetsIn,
} from './packed-row.js'

/** The maximum number of conversations in a peer's replay pool. */
export const MAX_REPLAYED = 512

/** The instructions by which the base model generates replay samples. All lists hold token ids. */
export interface ReplayScript {
  /** The number of conversations to generate. */
  readonly count: number
  readonly seed: number
  /** The prefix with which every conversation begins. */
  readonly start: readonly number[]
  /** The maximum number of tokens of a conversation after the prefix. */
  readonly length: number
  /** The stop tokens, each of which ends a message. */
  readonly ends: readonly number[]
  /** The structure of a conversation. If it is absent, the base model generates plain text. */
  readonly chat?: {
    /** The template's tokens between a question and its answer. */
    readonly toAnswer: readonly number[]
    /** A generated question ends after one of these tokens, or after `questionLength` tokens. */
    readonly questionMarks: readonly number[]
    readonly questionLength: number
    /** A sample of the dataset's questions. */
    readonly questions: readonly (readonly number[])[]
    /** The first token of the answer to each of those, or null if it is a rare one. They start the base model's answers. */
    readonly firstWords: readonly (number | null)[]
  }
}

export interface ReplaySetup {
  readonly weight: number
  /** One for each way of prompting the model that replay protects. */
  readonly scripts: readonly ReplayScript[]
  /** The size of a row with room for replay. */
  readonly row: Required<RowSize>
  /** The maximum number of slots that replay takes in a row. By default it takes all free slots. */
  readonly slots?: number
  /**
   * Whether every part of a split batch gets replay. Muon needs that: its steps all have the same size, so a higher
   * weight in some cannot make up for those without any.
   */
  readonly inEveryPart?: boolean
}

type Rows = readonly (readonly TokenArray[])[]

/**
 * Wraps a data loader so that it returns the same data in rows with room for replay. Training rows are filled with
 * samples from `pool`, and validation rows get none.
 *
 * @param context the length of a window, if the dataset is plain text
 */
export function withReplay(
  data: DataLoader,
  context: number,
  { row: size, weight, slots = size.slots, inEveryPart }: Omit<ReplaySetup, 'scripts'>,
  pool: () => readonly ReplaySample[],
): DataLoader {
  const windows = (batch: Int32Array): Rows => rowsOfBatch(batch, context + 1).map((row) => [row])
  /** Adds replay samples to the first `numbers.length` rows. Each row's number determines which samples it gets. */
  const packWithReplay = (
    rows: Rows,
    numbers: readonly number[],
    order: number,
    weight: number,
  ): Int32Array => {
    const added = rows.map((row, i) =>
      i < numbers.length ? takeWhileFitting(row, size, slots, drawSamples(pool(), numbers[i], order)) : [],
    )
    const weightPerTarget =
      (weight * targetsIn(rows.flat())) / Math.max(1, targetsIn(added.flat().map(({ tokens }) => tokens)))
    return flatBatch(rows.map((row, i) => packedRow(row, size, added[i], weightPerTarget)))
  }
  const { part } = data
  return {
    shardSizes: data.shardSizes,
    batch: (...step) => {
      const [count, shard, , position, seed] = step
      const rows = data.conversations?.(...step) ?? windows(data.batch(...step))
      return packWithReplay(
        rows,
        rows.map((_, i) => position * count + i),
        hash32(seed, stream.replay, shard),
        weight,
      )
    },
    // The replay samples of a row are not split: by default, the part in which the row begins gets all of them. Their loss
    // is scaled by 1 / batch share, so that on average they have the same weight as in an unsplit batch.
    part:
      part &&
      ((...step) => {
        const [count, shard, , read, seed] = step
        const { rows, startedRows } = part(...step)
        const share = sum(read.map(({ steps }) => steps))
        const [numbers, factor] = inEveryPart
          ? [rows.slice(0, count).map((_, i) => count * Math.round(read[0].position / share) + i), 1]
          : [startedRows, startedRows.length / (count * share)]
        return {
          rows,
          startedRows,
          batch: packWithReplay(rows, numbers, hash32(seed, stream.replay, shard), weight * factor),
        }
      }),
    heldOut: (...which) => {
      const held = data.heldOut(...which)
      const rowsAt = (index: number) => held.conversationsAt?.(index) ?? windows(held.at(index))
      return { ...held, at: (index) => flatBatch(rowsAt(index).map((row) => packedRow(row, size))) }
    },
  }
}

/**
 * Yields the replay samples for a row, in the order in which they are added. Over consecutive rows, the k-th sample
 * runs through a permutation of the whole pool before it repeats.
 */
function* drawSamples(pool: readonly ReplaySample[], row: number, order: number): Generator<ReplaySample> {
  const { length } = pool
  for (let place = 0; place < length; place++)
    yield pool[permute(row % length, length, hash32(order, stream.replay, place, Math.floor(row / length)))]
}

/** Takes as many candidates as the row has room for. The answer of the last sample may be truncated. */
function takeWhileFitting(
  row: readonly TokenArray[],
  size: Required<RowSize>,
  maxSlots: number,
  candidates: Iterable<ReplaySample>,
): ReplaySample[] {
  const taken: ReplaySample[] = []
  let slots = Math.min(maxSlots, size.slots - slotsIn(row))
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

/** A sample of the usual size, so that a step that is timed before the real ones exist takes as long as later ones. */
export function placeholderSample({ scripts: [{ start, length }], row }: ReplaySetup): ReplaySample {
  const targets = Math.ceil(length / 2)
  const prompt = [...start, ...new Array<number>(length - targets).fill(0)].map((id) => -1 - id)
  return {
    tokens: Int32Array.of(...prompt, ...new Int32Array(targets)),
    means: new Float32Array(targets * row.replay.width),
  }
}
