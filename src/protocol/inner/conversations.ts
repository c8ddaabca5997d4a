// Finds the conversations in a stream of tokens, and packs them into rows.
import { isStart, type TokenArray, type Tokens } from '../../base/tokens.js'
import { type RowSize, sharedSlots } from './packed-row.js'

/** The location of a conversation in the token stream, or of a piece of plain text between conversations. */
export interface Sequence {
  readonly begin: number
  /** The number of tokens up to and including the last target that fits in the context, or 0 if no target fits. */
  readonly length: number
  readonly targets: number
  /** The length that the sequence would have without truncation to the context. */
  readonly untruncatedLength: number
}

/** Plain text is cut into pieces of at most this many targets, because longer rows would only cost more attention. */
const maxPlainTextTargets = 512
const tokensPerRead = 2 ** 18

/**
 * Yields the sequences of the documents that begin in [begin, end). The last document may extend beyond `end`.
 *
 * @param context the model's context length, to which conversations are truncated
 */
export function* sequencesIn(
  tokens: Tokens,
  context: number,
  begin = 0,
  end = tokens.length,
): Generator<Sequence> {
  let open: { begin: number; length: number; targets: number; untruncatedLength: number } | null = null
  for (let first = begin; first < tokens.length; first += tokensPerRead) {
    const chunk = tokens.subarray(first, first + tokensPerRead)
    for (let at = first; at < first + chunk.length; at++) {
      const token = chunk[at - first]
      if (isStart(token)) {
        if (open !== null) yield open
        if (at >= end) return
        open = { begin: at, length: 0, targets: 0, untruncatedLength: 0 }
      } else if (open === null) {
        if (at >= end) return
      } else if (token >= 0) {
        const isPlain = open.targets === at - open.begin - 1
        if (isPlain && open.targets === Math.min(context, maxPlainTextTargets)) {
          yield open
          open = { begin: at - 1, length: 0, targets: 0, untruncatedLength: 0 }
        }
        open.untruncatedLength = at + 1 - open.begin
        if (open.untruncatedLength > context + 1) continue
        open.length = open.untruncatedLength
        open.targets += 1
      }
    }
  }
  if (open !== null) yield open
}

export const tokensOfSequence = (tokens: Tokens, { begin, length }: Sequence): TokenArray =>
  tokens.subarray(begin, begin + length)

/** Samples the sequences that begin before `end`. The sample is evenly spaced, because files are often sorted. */
export function sampleConversations(
  tokens: Tokens,
  context: number,
  end = tokens.length,
  maxCount = 2_000,
): TokenArray[] {
  const all = [...sequencesIn(tokens, context, 0, end)].filter(({ targets }) => targets > 0)
  const count = Math.min(maxCount, all.length)
  return Array.from({ length: count }, (_, i) =>
    tokensOfSequence(tokens, all[Math.floor((i * all.length) / count)]),
  )
}

/** A row that can still take sequences. */
interface OpenRow<Item> {
  readonly items: Item[]
  /** The sequence that was added last, with which the next one may share a prefix. */
  last: TokenArray | undefined
  /** The numbers of slots and targets that are still free. */
  slots: number
  targets: number
}

/** Packing considers only this many recent rows. More candidates would hardly reduce the padding. */
const maxOpenRows = 16

/**
 * Packs sequences greedily. Each goes into the open row with which it shares the longest prefix, among those that have
 * room; ties go to the oldest row. A sequence that exceeds the size gets a row of its own.
 */
export class RowPacker<Item> {
  readonly rows: Item[][] = []
  readonly #open: OpenRow<Item>[] = []

  /** @param size undefined to put each sequence into a separate row */
  constructor(
    private readonly size: RowSize = { slots: 0, targets: 0 },
    private readonly maxRows = Number.POSITIVE_INFINITY,
  ) {}

  /** @returns false if the sequence would need one row too many */
  add(item: Item, ids: TokenArray, targets: number): boolean {
    const slotsIn = ({ last }: OpenRow<Item>) => ids.length - 1 - sharedSlots(last, ids)
    let [row] = this.#open
      .filter((one) => targets <= one.targets && slotsIn(one) <= one.slots)
      .sort((a, b) => slotsIn(a) - slotsIn(b))
    if (row === undefined) {
      if (this.rows.length === this.maxRows) return false
      row = { items: [], last: undefined, ...this.size }
      this.rows.push(row.items)
      if (this.#open.push(row) > maxOpenRows) this.#open.shift()
    }
    row.slots -= slotsIn(row)
    row.targets -= targets
    row.last = ids
    row.items.push(item)
    return true
  }
}

export function packIntoRows(
  tokens: Tokens,
  sequences: readonly Sequence[],
  size: RowSize | undefined,
): Sequence[][] {
  if (size === undefined) return sequences.map((one) => [one])
  const packer = new RowPacker<Sequence>(size)
  for (const one of sequences) packer.add(one, tokensOfSequence(tokens, one), one.targets)
  return packer.rows
}
