// Chooses context and rows for the conversations that are there. All rows of a run have one size, by which
// engines plan their memory.
import { mean, sum } from '../../base/statistics.js'
import type { Tokens } from '../../base/tokens.js'
import type { Packing } from '../swarmfile/genesis.js'
import { inRows, type Sequence, sequencesIn, tokensOfSequence } from './conversations.js'
import { type RowSize, sharedSlots } from './packed-row.js'

export interface RowPreferences {
  /** The context may grow from the first to the second. */
  readonly contexts: readonly [least: number, most: number]
  /** Conversations in a step. */
  readonly batch: number
  /** Whether the model can keep several conversations in a row apart. */
  readonly packs: boolean
  /** Whether a step skips padding, so that rows need not be filled to the length of the longest conversation. */
  readonly trims?: boolean
}

export interface Fit {
  readonly packing: Packing
  /** Rows in a step. */
  readonly batch: number
  /** Conversations longer than the context: how many lose their end, and how many all their answers. */
  readonly tooLong: Readonly<Record<'of' | 'cut' | 'lost' | 'longest', number>>
}

/** Beyond what they share, rows get no longer for the sake of the batch: attention costs the square of their length. */
const usualSlots = 512
/** Conversations that are enough to tell how they pack. */
const sampled = 4_000

/** @param unread for a corpus of which only the validation set has been read: the number of its training tokens */
export function fitRows(
  train: Tokens | { readonly unread: number },
  heldOut: Tokens,
  wishes: RowPreferences,
): Fit {
  const isUnread = 'unread' in train
  const tokens = isUnread ? heldOut : train
  const parts = isUnread || train === heldOut ? [heldOut] : [train, heldOut]
  const find = (context: number) => parts.map((part) => [...sequencesIn(part, context)])
  const context = contextFor(find(wishes.contexts[1]).flat(), wishes)
  const found = find(context)
  const all = found.flat()
  const [trained, held = trained] = found.map((part) => part.filter(({ targets }) => targets > 0))
  const long = all.filter(({ whole }) => whole > context + 1)
  const cut = long.filter(({ targets }) => targets > 0).length
  const tooLong = { of: all.length, cut, lost: long.length - cut, longest: most(all, ({ whole }) => whole) }

  const count = Math.min(sampled, trained.length)
  const sample = Array.from({ length: count }, (_, i) => trained[Math.floor((i * trained.length) / count)])
  const largest = isUnread
    ? { slots: context, targets: context }
    : { slots: most(all, ({ length }) => length - 1), targets: most(all, ({ targets }) => targets) }
  const sized = (least: RowSize) =>
    wishes.packs && count > 0 ? sizeFor(tokens, sample, least, wishes.batch) : undefined
  const full = sized(largest)
  const row = full && { slots: full.slots, targets: full.targets }
  const fill = wishes.trims ? sized({ slots: 0, targets: 0 }) : undefined
  const inRow = count / Math.max(1, inRows(tokens, sample, fill ?? row).length)
  const conversations = Math.round(trained.length * (isUnread ? train.unread / heldOut.length : 1))
  const rows = Math.round(conversations / inRow)
  const answerTokens = Math.round(mean(sample.map(({ targets }) => targets)))
  return {
    packing: {
      context,
      conversations,
      heldOut: held.length,
      answerTokens,
      rows,
      ...(row !== undefined && { row }),
      ...(fill !== undefined && { fill }),
    },
    batch: Math.max(1, Math.min(rows, Math.round(wishes.batch / inRow))),
    tooLong,
  }
}

/** Enough for every conversation, except a few that are far longer than the rest and would slow down every step. */
function contextFor(sequences: readonly Sequence[], { contexts: [least, limit] }: RowPreferences): number {
  const lengths = Int32Array.from(sequences, ({ whole }) => whole - 1).sort()
  const bound = Math.max(usualSlots, 2 * lengths[Math.floor(0.99 * lengths.length)])
  const needed = lengths.findLast((length) => length <= bound) ?? 0
  return needed <= least ? least : Math.min(limit, roundedUp(needed, 32))
}

function sizeFor(
  tokens: Tokens,
  sample: readonly Sequence[],
  largest: RowSize,
  batch: number,
): NonNullable<Packing['fill']> {
  const read = sample.map((one) => tokensOfSequence(tokens, one))
  // Far apart in the sample, as neighbours in a file are often alike and will not be neighbours in a row.
  const other = (i: number) => (read.length < 2 ? undefined : read[(i + (read.length >> 1)) % read.length])
  const shared = mean(read.map((one, i) => sharedSlots(other(i), one)))
  const own = Math.max(1, mean(sample.map(({ length }) => length - 1)) - shared)
  const wanted = Math.min(batch, sample.length) * own
  const slots = roundedUp(Math.max(largest.slots, shared + wanted / Math.ceil(wanted / usualSlots)), 8)
  const inRow = Math.min(sample.length, (slots - shared) / own)
  const usual = (inRow * sum(sample.map(({ targets }) => targets))) / sample.length
  // With room to spare, as a target costs less than a slot.
  return {
    slots,
    shared: Math.round(shared),
    targets: roundedUp(Math.max(largest.targets, Math.min(1.15 * usual, Math.max(slots, usual))), 8),
  }
}

const most = (sequences: readonly Sequence[], of: (one: Sequence) => number): number =>
  sequences.reduce((largest, one) => Math.max(largest, of(one)), 0)

const roundedUp = (value: number, unit: number): number => unit * Math.ceil(value / unit)
