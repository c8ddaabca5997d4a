// Fits the context length and the row size to a dataset's conversations. All rows of a run have the same size, so that
// engines can plan their memory in advance.
import { mean, sum } from '../../base/statistics.js'
import type { Tokens } from '../../base/tokens.js'
import type { Packing } from '../swarmfile/genesis.js'
import { packIntoRows, type Sequence, sequencesIn, tokensOfSequence } from './conversations.js'
import { type RowSize, sharedSlots } from './packed-row.js'

export interface RowPreferences {
  /** The minimum and maximum context length. */
  readonly contexts: readonly [least: number, most: number]
  /** The desired number of conversations per step. */
  readonly batch: number
  /** Whether the model supports packing several conversations into a row. */
  readonly packs: boolean
  /** Whether a step skips padding, so that rows need not be filled to the length of the longest conversation. */
  readonly trims?: boolean
}

export interface Fit {
  readonly packing: Packing
  /** The number of rows per step. */
  readonly batch: number
  /**
   * Statistics on truncation. Among `of` conversations, `cut` lose some of their targets and `lost` lose all. The
   * longest conversation has `longest` tokens.
   */
  readonly tooLong: Readonly<Record<'of' | 'cut' | 'lost' | 'longest', number>>
}

/**
 * A batch is spread over several rows once it needs more slots than this, not counting the shared prefix, because the
 * cost of attention is quadratic in the row length.
 */
const preferredMaxSlots = 512
/** A sample of this many conversations is enough to estimate how densely a dataset packs. */
const sampleSize = 4_000

/**
 * Chooses the context length, the row size and the number of rows per step.
 *
 * @param streamedTokens the length of an epoch, if `tokens` is only a sample of a streamed dataset
 */
export function fitRows(
  tokens: Tokens,
  heldOut: Tokens,
  preferences: RowPreferences,
  streamedTokens?: number,
): Fit {
  const parts = tokens === heldOut ? [heldOut] : [tokens, heldOut]
  const find = (context: number) => parts.map((part) => [...sequencesIn(part, context)])
  const context = chooseContext(find(preferences.contexts[1]).flat(), preferences)
  const found = find(context)
  const all = found.flat()
  const [trained, held = trained] = found.map((part) => part.filter(({ targets }) => targets > 0))
  const long = all.filter(({ untruncatedLength }) => untruncatedLength > context + 1)
  const cut = long.filter(({ targets }) => targets > 0).length
  const tooLong = {
    of: all.length,
    cut,
    lost: long.length - cut,
    longest: maxOf(all, ({ untruncatedLength }) => untruncatedLength),
  }

  const count = Math.min(sampleSize, trained.length)
  const sample = Array.from({ length: count }, (_, i) => trained[Math.floor((i * trained.length) / count)])
  const largest =
    streamedTokens !== undefined
      ? { slots: context, targets: context }
      : { slots: maxOf(all, ({ length }) => length - 1), targets: maxOf(all, ({ targets }) => targets) }
  const sized = (minimum: RowSize) =>
    preferences.packs && count > 0 ? chooseRowSize(tokens, sample, minimum, preferences.batch) : undefined
  const full = sized(largest)
  const row = full && { slots: full.slots, targets: full.targets }
  const fill = preferences.trims ? sized({ slots: 0, targets: 0 }) : undefined
  const perRow = count / Math.max(1, packIntoRows(tokens, sample, fill ?? row).length)
  const conversations = Math.round(
    trained.length * (streamedTokens === undefined ? 1 : streamedTokens / tokens.length),
  )
  const rows = Math.round(conversations / perRow)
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
    batch: Math.max(1, Math.min(rows, Math.round(preferences.batch / perRow))),
    tooLong,
  }
}

/** Chooses a context length that fits every conversation. It does not grow for rare ones that exceed the limit anyway. */
function chooseContext(
  sequences: readonly Sequence[],
  { contexts: [minimum, limit] }: RowPreferences,
): number {
  const lengths = Int32Array.from(sequences, ({ untruncatedLength }) => untruncatedLength - 1).sort()
  const bound = Math.max(preferredMaxSlots, 2 * lengths[Math.floor(0.99 * lengths.length)])
  const needed = lengths.findLast((length) => length <= Math.max(bound, limit)) ?? 0
  return needed <= minimum ? minimum : Math.min(limit, roundUp(needed, 32))
}

/** Chooses a row size of at least `largest`, such that `batch` average conversations fill a whole number of rows. */
function chooseRowSize(
  tokens: Tokens,
  sample: readonly Sequence[],
  largest: RowSize,
  batch: number,
): NonNullable<Packing['fill']> {
  const read = sample.map((one) => tokensOfSequence(tokens, one))
  // The shared prefix is measured between distant examples. Adjacent ones are often similar, but
  // shuffling separates them.
  const other = (i: number) => (read.length < 2 ? undefined : read[(i + (read.length >> 1)) % read.length])
  const shared = mean(read.map((one, i) => sharedSlots(other(i), one)))
  const unsharedSlots = Math.max(1, mean(sample.map(({ length }) => length - 1)) - shared)
  const wanted = Math.min(batch, sample.length) * unsharedSlots
  const slots = roundUp(Math.max(largest.slots, shared + wanted / Math.ceil(wanted / preferredMaxSlots)), 8)
  const perRow = Math.min(sample.length, (slots - shared) / unsharedSlots)
  const expectedTargets = (perRow * sum(sample.map(({ targets }) => targets))) / sample.length
  // Targets get 15 % of spare capacity, because an unused target costs less than an unused slot.
  return {
    slots,
    shared: Math.round(shared),
    targets: roundUp(
      Math.max(largest.targets, Math.min(1.15 * expectedTargets, Math.max(slots, expectedTargets))),
      8,
    ),
  }
}

const maxOf = (sequences: readonly Sequence[], of: (one: Sequence) => number): number =>
  sequences.reduce((largest, one) => Math.max(largest, of(one)), 0)

const roundUp = (value: number, unit: number): number => unit * Math.ceil(value / unit)
