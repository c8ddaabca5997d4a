// Finds the conversations in a sequence of tokens, and distributes them over rows.
import { isStart, type TokenArray, type Tokens } from '../../base/tokens.js'
import { type RowSize, sharedSlots } from './packed-row.js'

/** A conversation, or a piece of other text that stands between conversations. */
export interface Sequence {
  readonly begin: number
  /** Up to its last target that the model can see. 0 if there is none. */
  readonly length: number
  readonly targets: number
  /** Its length if the context had no limit. */
  readonly whole: number
}

/** Plain text is cut into pieces of at most this many targets, as longer ones would only make the rows dearer. */
const maxOfPlain = 512
const readAtOnce = 2 ** 18

/**
 * The sequences of the documents that begin in [begin, end).
 *
 * @param context most tokens that a model sees at once
 */
export function* sequencesIn(
  tokens: Tokens,
  context: number,
  begin = 0,
  end = tokens.length,
): Generator<Sequence> {
  let open: { begin: number; length: number; targets: number; whole: number } | null = null
  for (let first = begin; first < tokens.length; first += readAtOnce) {
    const some = tokens.subarray(first, first + readAtOnce)
    for (let at = first; at < first + some.length; at++) {
      const token = some[at - first]
      if (isStart(token)) {
        if (open !== null) yield open
        if (at >= end) return
        open = { begin: at, length: 0, targets: 0, whole: 0 }
      } else if (open === null) {
        if (at >= end) return
      } else if (token >= 0) {
        const isPlain = open.targets === at - open.begin - 1
        if (isPlain && open.targets === Math.min(context, maxOfPlain)) {
          yield open
          open = { begin: at - 1, length: 0, targets: 0, whole: 0 }
        }
        open.whole = at + 1 - open.begin
        if (open.whole > context + 1) continue
        open.length = open.whole
        open.targets += 1
      }
    }
  }
  if (open !== null) yield open
}

export const tokensOfSequence = (tokens: Tokens, { begin, length }: Sequence): TokenArray =>
  tokens.subarray(begin, begin + length)

/** A sample of the sequences that begin before `end`, spread evenly, as files are often sorted. */
export function someConversations(
  tokens: Tokens,
  context: number,
  end = tokens.length,
  most = 2_000,
): TokenArray[] {
  const all = [...sequencesIn(tokens, context, 0, end)].filter(({ targets }) => targets > 0)
  const count = Math.min(most, all.length)
  return Array.from({ length: count }, (_, i) =>
    tokensOfSequence(tokens, all[Math.floor((i * all.length) / count)]),
  )
}

interface OpenRow {
  readonly sequences: Sequence[]
  last: TokenArray | undefined
  /** Still free. */
  slots: number
  targets: number
}

/** With more rows to choose from, they are hardly any fuller. */
const openRows = 16

/**
 * Puts each sequence into the row where it takes the fewest slots, the oldest of those that are equal. One that is
 * larger than the size gets a row of its own.
 *
 * @param size undefined for one sequence in each row
 */
export function inRows(
  tokens: Tokens,
  sequences: readonly Sequence[],
  size: RowSize | undefined,
): Sequence[][] {
  if (size === undefined) return sequences.map((one) => [one])
  const rows: Sequence[][] = []
  const open: OpenRow[] = []
  for (const sequence of sequences) {
    const own = tokensOfSequence(tokens, sequence)
    const slotsIn = ({ last }: OpenRow) => own.length - 1 - sharedSlots(last, own)
    const { targets } = sequence
    let [row] = open
      .filter((one) => targets <= one.targets && slotsIn(one) <= one.slots)
      .sort((a, b) => slotsIn(a) - slotsIn(b))
    if (row === undefined) {
      row = { sequences: [], last: undefined, ...size }
      rows.push(row.sequences)
      if (open.push(row) > openRows) open.shift()
    }
    row.slots -= slotsIn(row)
    row.targets -= targets
    row.last = own
    row.sequences.push(sequence)
  }
  return rows
}
