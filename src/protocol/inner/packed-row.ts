// The format of a packed row, which holds several conversations as a prefix tree.
//
// If a conversation starts with the same tokens as its predecessor, such as a system prompt, that prefix is stored only
// once. A token attends only to the tokens on its path from the root, which are exactly the earlier tokens of its own
// conversation. So loss and gradient are the same as if each conversation had its own row.
import { sum } from '../../base/statistics.js'
import { idOf, type TokenArray } from '../../base/tokens.js'

/**
 * The capacity of a packed row. A slot holds one input token, and a target is a token to be predicted.
 *
 * A row consists of five lists. Three have an entry per slot: the token, its position in its conversation, and its
 * reach, which is the number of later slots that attend to it. Two have an entry per target: the slot that predicts it,
 * and the expected token, or -1 if the entry is unused.
 */
export interface RowSize {
  readonly slots: number
  readonly targets: number
  /**
   * The capacity for targets of replayed conversations (see replay.ts). They take three more lists, which follow the
   * lists of the slots: the slot that predicts each target, its loss weight, and the `width` values of the base model's
   * mean output embedding at that position.
   */
  readonly replay?: { readonly targets: number; readonly width: number }
}

/** Rows hold integers, so replay weights and mean embeddings are stored in fixed point, with these units. */
export const replayUnits = { weight: 2 ** -16, mean: 2 ** -24 } as const

/**
 * The value ranges of int8 weights, widest first. Without VNNI, an x86 processor adds the products of two adjacent
 * weights in 16 bits, which can saturate. The reduced range prevents that by keeping the sum of each pair within 128.
 */
export const int8Ranges = ['full', 'reduced'] as const
export type Int8Range = (typeof int8Ranges)[number]

/** A replay sample: a conversation that the base model generated. */
export interface ReplaySample {
  readonly tokens: Int32Array
  /** For each target, the rows of the output layer averaged by the base model's probabilities: [targets, width]. */
  readonly means: Float32Array
  /** The range of the int8 weights with which the means were computed. It is absent if int8 was not used. */
  readonly int8?: Int8Range
}

export const packedLength = ({ slots, targets, replay }: RowSize): number =>
  3 * slots + (replay === undefined ? 0 : replay.targets * (2 + replay.width)) + 2 * targets

/** How many entries of each kind of list are used. The rest of a row is padding. */
export type RowUse = Readonly<Record<'slots' | 'targets' | 'replayed', number>>

/** Counts the replay targets in a row. */
export const countReplayTargets = (row: Int32Array, size: RowSize): number =>
  listsOf(row, size).weights.findLastIndex((weight) => weight > 0) + 1

/**
 * Returns the maximum use of each list over the rows of a batch. Slots after the last one that predicts a target count
 * as unused, because they cannot affect the loss.
 */
export function maxRowUse(batch: Int32Array, size: RowSize): RowUse {
  const used = { slots: 0, targets: 0, replayed: 0 }
  for (const row of rowsOfBatch(batch, packedLength(size))) {
    const { sources, targets, replaySources } = listsOf(row, size)
    used.targets = Math.max(used.targets, targets.findLastIndex((token) => token >= 0) + 1)
    used.replayed = Math.max(used.replayed, countReplayTargets(row, size))
    for (const slot of [...sources, ...replaySources]) used.slots = Math.max(used.slots, slot + 1)
  }
  return used
}

/** Splits a row into its lists, which are views of the row's memory. */
export function listsOf(row: Int32Array, { slots, targets, replay = { targets: 0, width: 0 } }: RowSize) {
  let end = 0
  const next = (length: number): Int32Array => {
    end += length
    return row.subarray(end - length, end)
  }
  return {
    ids: next(slots),
    positions: next(slots),
    reaches: next(slots),
    replaySources: next(replay.targets),
    weights: next(replay.targets),
    means: next(replay.targets * replay.width),
    sources: next(targets),
    targets: next(targets),
  }
}

/**
 * Returns the length of the prefix that two adjacent conversations share. The last token of a conversation is only a
 * target, so it takes no slot and cannot be shared.
 */
export function sharedSlots(before: TokenArray | undefined, next: TokenArray): number {
  if (before === undefined) return 0
  const most = Math.min(before.length, next.length) - 1
  let shared = 0
  while (shared < most && idOf(before[shared]) === idOf(next[shared])) shared += 1
  return shared
}

export const slotsIn = (row: readonly TokenArray[]): number =>
  sum(row.map((one, i) => one.length - 1 - sharedSlots(row[i - 1], one)))

export const targetsIn = (conversations: readonly TokenArray[]): number =>
  sum(conversations.map((tokens) => tokens.subarray(1).filter((token) => token >= 0).length))

/**
 * Encodes conversations, followed by replay samples, as one packed row.
 *
 * @param weight the loss weight of each replay target, relative to an ordinary target
 * @throws Error if they do not all fit
 */
export function packedRow(
  conversations: readonly TokenArray[],
  size: RowSize,
  replayed: readonly ReplaySample[] = [],
  weight = 0,
): Int32Array {
  const row = new Int32Array(packedLength(size))
  const { targets: room = 0, width = 0 } = size.replay ?? {}
  const { ids, positions, reaches, replaySources, weights, means, sources, targets } = listsOf(row, size)
  targets.fill(-1)
  const all = [...conversations, ...replayed.map(({ tokens }) => tokens)]
  const path: number[] = []
  let [slot, target, replayTarget] = [0, 0, 0]
  for (const [index, tokens] of all.entries()) {
    path.length = sharedSlots(all[index - 1], tokens)
    for (let position = path.length; position < tokens.length - 1; position++) {
      ids[slot] = idOf(tokens[position])
      positions[slot] = position
      path.push(slot++)
    }
    const isReplayed = index >= conversations.length
    if (isReplayed) {
      const own = replayed[index - conversations.length].means
      for (let i = 0; i < own.length; i++)
        means[replayTarget * width + i] = Math.round(own[i] / replayUnits.mean)
    }
    for (const [position, own] of path.entries()) {
      reaches[own] = slot - 1 - own
      if (tokens[position + 1] < 0) continue
      if (isReplayed) replaySources[replayTarget++] = own
      else {
        sources[target] = own
        targets[target++] = tokens[position + 1]
      }
    }
  }
  weights.fill(Math.min(2 ** 31 - 1, Math.round(weight / replayUnits.weight)), 0, replayTarget)
  if (slot > size.slots || target > size.targets || replayTarget > room)
    throw new Error('The conversations do not fit in a row.')
  return row
}

/** Pads one conversation to a row of `context + 1` tokens, for models that do not support packing. */
export function paddedRow(tokens: TokenArray, context: number): Int32Array {
  const row = new Int32Array(context + 1).fill(-1)
  row.set(tokens)
  row[0] = -1 - idOf(tokens[0])
  return row
}

export function flatBatch(rows: readonly Int32Array[]): Int32Array {
  const batch = new Int32Array(rows.length * rows[0].length)
  for (const [index, row] of rows.entries()) batch.set(row, index * row.length)
  return batch
}

export const rowsOfBatch = (batch: Int32Array, rowLength: number): Int32Array[] =>
  Array.from({ length: batch.length / rowLength }, (_, row) =>
    batch.subarray(row * rowLength, (row + 1) * rowLength),
  )
