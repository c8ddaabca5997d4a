// The data loader for conversations. Every epoch shuffles the conversations of a shard and packs them into rows again,
// so each conversation is read once per epoch, with different neighbours each time.

import { hash32, permute, stream, uniform } from '../../base/random.js'
import type { TokenArray, Tokens } from '../../base/tokens.js'
import type { Packing } from '../swarmfile/genesis.js'
import { allBatches, type DataLoader, heldOutRows, shardAt } from './batches.js'
import { packIntoRows, type Sequence, sequencesIn, tokensOfSequence } from './conversations.js'
import { flatBatch, packedRow, paddedRow, type RowSize, slotsIn, targetsIn } from './packed-row.js'
import { commonIds, withDropout } from './prompt-dropout.js'
import type { Interval } from './round-plan.js'
import type { StreamedRows } from './streamed-rows.js'

/** @param streamedRow gives the training rows instead, if the dataset is streamed */
export function readConversations(
  train: Tokens,
  heldOut: Tokens,
  packing: Packing,
  dropout = 0,
  streamedRow?: StreamedRows['row'],
): DataLoader {
  const { context, row: size } = packing
  const read = (tokens: Tokens, rows: readonly (readonly Sequence[])[]): TokenArray[][] =>
    rows.map((row) => row.map((one) => tokensOfSequence(tokens, one)))
  const batchOf = (rows: readonly (readonly TokenArray[])[]): Int32Array =>
    flatBatch(rows.map((row) => (size === undefined ? paddedRow(row[0], context) : packedRow(row, size))))
  const rowsByShard = new Map<number, Epochs>()
  let inOrder: Sequence[][] | undefined
  let atRandom: Sequence[][] | undefined
  const conversations: NonNullable<DataLoader['conversations']> = (rows, shard, shards, position, seed) => {
    if (streamedRow !== undefined)
      return Array.from({ length: rows }, (_, row) => streamedRow(position * rows + row))
    let epochs = rowsByShard.get(shard)
    if (epochs?.seed !== seed) {
      const { start, length } = shardAt(train.length, shard, shards)
      epochs = new Epochs(
        train,
        sequencesWithTargets(train, context, start, start + length),
        packing,
        shard,
        seed,
        dropout,
      )
      rowsByShard.set(shard, epochs)
    }
    return Array.from({ length: rows }, (_, row) => epochs.row(position * rows + row))
  }
  const validationRows = (batches: number): Sequence[][] => {
    if (batches !== allBatches) {
      // Adjacent examples of a sorted file are similar, so a few unshuffled rows would miss most labels.
      atRandom ??= packIntoRows(
        heldOut,
        shuffled(sequencesWithTargets(heldOut, context), stream.validation),
        size,
      )
      return atRandom
    }
    inOrder ??= packIntoRows(heldOut, sequencesWithTargets(heldOut, context), size)
    return inOrder
  }
  return {
    shardSizes: (shards) => Array.from({ length: shards }, () => packing.rows / shards),
    conversations,
    batch: (...step) => batchOf(conversations(...step)),
    part:
      size &&
      ((rows, shard, shards, data, seed) => {
        const spans = spansOf(data, rows)
        const rowAt = (number: number) => conversations(1, shard, shards, number, seed)[0]
        const packed = packInOrder(conversationsIn(spans, rowAt), size)
        const startedRows = spans.flatMap(([from, to]) => integersIn(from, to))
        return { rows: packed, startedRows, batch: batchOf(packed) }
      }),
    heldOut: (most, batches) => {
      const all = validationRows(batches)
      const takesAll = all.length <= most * batches
      const { count, rowsIn, place } = heldOutRows(all.length, most, takesAll ? allBatches : batches)
      const conversationsAt = (batch: number) =>
        read(
          heldOut,
          Array.from({ length: rowsIn(batch) }, (_, row) => all[place(batch, row)]),
        )
      return { count, conversationsAt, at: (batch) => batchOf(conversationsAt(batch)) }
    },
  }
}

const shuffled = (sequences: readonly Sequence[], key: number): Sequence[] =>
  sequences.map((_, i) => sequences[permute(i, sequences.length, key)])

const integersIn = (from: number, to: number): number[] =>
  Array.from({ length: Math.ceil(to) - Math.ceil(from) }, (_, i) => Math.ceil(from) + i)

const spansOf = (data: readonly Interval[], batch: number) =>
  data.map(({ position, steps }) => [position * batch, (position + steps) * batch] as const)

/** The numbers of all rows that a step may take conversations from, whether its batch is split between or within rows. */
export const rowsTouched = (data: readonly Interval[], batch: number): number[] =>
  spansOf(data, batch).flatMap(([from, to]) => integersIn(Math.floor(from), to + 1))

/**
 * Returns the conversations in fractional ranges of rows. The conversations of row r have evenly spaced positions in
 * [r, r + 1). A step must not be empty, so if the ranges contain none, the nearest conversation is read again.
 */
function conversationsIn(
  spans: readonly (readonly [from: number, to: number])[],
  rowAt: (number: number) => readonly TokenArray[],
): TokenArray[] {
  const found = spans.flatMap(([from, to]) =>
    integersIn(Math.floor(from), to).flatMap((number) => {
      const row = rowAt(number)
      const indexAt = (place: number) => Math.round(Math.max(0, place - number) * row.length)
      return row.slice(indexAt(from), indexAt(to))
    }),
  )
  if (found.length > 0) return found
  const [[from]] = spans
  const row = rowAt(Math.floor(from))
  return [row[Math.floor((from % 1) * row.length)]]
}

/** Packs conversations into rows in their given order, and starts a new row whenever the next one does not fit. */
function packInOrder(conversations: readonly TokenArray[], size: RowSize): TokenArray[][] {
  const rows: TokenArray[][] = [[]]
  for (const one of conversations) {
    const longer = [...rows[rows.length - 1], one]
    if (slotsIn(longer) <= size.slots && targetsIn(longer) <= size.targets) rows[rows.length - 1] = longer
    else rows.push([one])
  }
  return rows
}

function sequencesWithTargets(...where: Parameters<typeof sequencesIn>): Sequence[] {
  const found = [...sequencesIn(...where)].filter(({ targets }) => targets > 0)
  if (found.length === 0) throw new Error('A part of the data has no answer that fits in the context.')
  return found
}

/** The endless sequence of a shard's rows, which are numbered consecutively across epochs. */
class Epochs {
  /** The number of the first row of each epoch so far. Packing depends on the order, so epochs differ in length. */
  readonly #firstRows = [0]
  /** The rows of the most recently used epoch. */
  #packed: { readonly epoch: number; readonly rows: readonly Sequence[][] } | null = null
  /** The token ids that prompt dropout never removes. They are computed on first use. */
  #common: ReadonlySet<number> | undefined

  constructor(
    private readonly tokens: Tokens,
    private readonly sequences: readonly Sequence[],
    private readonly packing: Packing,
    private readonly shard: number,
    readonly seed: number,
    private readonly dropout: number,
  ) {}

  row(number: number): readonly TokenArray[] {
    const firstRows = this.#firstRows
    while (firstRows[firstRows.length - 1] <= number)
      firstRows.push(firstRows[firstRows.length - 1] + this.#rowsOf(firstRows.length - 1).length)
    const epoch = firstRows.findLastIndex((first) => first <= number)
    const row = [...this.#read(this.#rowsOf(epoch)[number - firstRows[epoch]])]
    const { seed, shard, dropout } = this
    if (dropout === 0) return row
    this.#common ??= commonIds(this.#read(this.sequences))
    return withDropout(
      row,
      this.#common,
      (...place) => uniform(seed, stream.promptDropout, shard, number, ...place) < dropout,
    )
  }

  *#read(sequences: readonly Sequence[]): Generator<TokenArray> {
    for (const one of sequences) yield tokensOfSequence(this.tokens, one)
  }

  #rowsOf(epoch: number): readonly Sequence[][] {
    if (this.#packed?.epoch !== epoch) {
      const { tokens, sequences, packing, shard, seed } = this
      const order = hash32(seed, stream.dataOrder, shard, epoch)
      this.#packed = {
        epoch,
        rows: packIntoRows(tokens, shuffled(sequences, order), packing.fill ?? packing.row),
      }
    }
    return this.#packed.rows
  }
}
