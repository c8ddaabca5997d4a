// Splits a corpus into training and validation tokens. Hashes choose the validation set (validation-set.ts). Evenly spread
// blocks are held out instead for the built-in corpus, and if there are too few different examples.

import type { TokenArray } from '../../base/tokens.js'
import { shardSizes } from '../../protocol/inner/batches.js'
import type { SplitInMemory, TokenSplit } from '../../protocol/ports/trainer.js'
import { isMarkedAt } from '../chat/loss-mask.js'
import type { Corpus } from '../corpus/corpus.js'
import type { Range } from '../corpus/text-builder.js'
import { dataError } from '../data-error.js'
import {
  areTokensWide,
  characterStart,
  countUpTo,
  fullRange,
  inMemory,
  tokensOf,
} from '../tokenizers/tokenize.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import { type ValidationFacts, validationSetOf } from './validation-set.js'

export interface SplitOptions {
  /** Share of the corpus held out, in [0, 0.5]. */
  readonly heldOut: number
  readonly shards: number
  /** Sequence length T. */
  readonly context: number
}

/** More blocks are more representative; with this many, the cuts still cost little. */
const maxBlocks = 20
/** A block holds at least this many sequences, so that few of them span two blocks. */
const sequencesPerBlock = 8
/**
 * Fractional part of the golden ratio: its multiples are spread evenly and do not align with any period of a
 * text.
 */
const goldenFraction = (Math.sqrt(5) - 1) / 2
const newline = 0x0a

/**
 * Tokenizes a corpus in two disjoint parts, in shared memory. Depends on its arguments alone.
 *
 * @param progress receives the share of the text that is done, from 0 to 1
 * @throws UserError if a part is too short for its sequences or shards
 */
export function splitCorpus(
  corpus: Corpus,
  tokenizer: Tokenizer,
  options: SplitOptions,
  progress: (share: number) => void = () => {},
): Promise<SplitInMemory & ValidationFacts> {
  return splitInto(corpus, tokenizer, options, inMemory, progress)
}

/**
 * Like `splitCorpus`, but `keep` decides where the tokens are stored.
 *
 * @param keep receives the training tokens first, then the held-out ones
 */
export async function splitInto<Kept extends { readonly length: number }>(
  corpus: Corpus,
  tokenizer: Tokenizer,
  options: SplitOptions,
  keep: (tokens: AsyncIterable<TokenArray>) => Promise<Kept>,
  progress: (share: number) => void = () => {},
): Promise<
  Pick<TokenSplit, 'vocabulary' | 'masksPrompts'> &
    ValidationFacts & { readonly train: Kept; readonly heldOut: Kept }
> {
  const { isApart, holdsOutByHash } = corpus
  const own = corpus.heldOut && { ...corpus.heldOut, isApart }
  const chosen =
    holdsOutByHash && options.heldOut > 0
      ? await validationSetOf(corpus, options.heldOut, options.context)
      : null
  const { ranges: heldOut, ...facts } = chosen ?? { ranges: byPosition(corpus, options) }
  const gaps = rest(own === null ? heldOut : [], corpus.text.length)
  // An empty part gives an end-of-text token, which belongs to the tokens of a corpus that is split by position.
  const trained = chosen === null ? gaps : gaps.filter(({ begin, end }) => end > begin)
  const trainedBytes = bytesIn(trained)
  const total = trainedBytes + bytesIn(heldOut)
  const isWide = areTokensWide(tokenizer, corpus, own ?? corpus)
  const train = await keep(tokensOf(corpus, trained, tokenizer, (bytes) => progress(bytes / total), isWide))
  const heldOutProgress = (bytes: number) => progress((trainedBytes + bytes) / total)
  const held = await keep(tokensOf(own ?? corpus, heldOut, tokenizer, heldOutProgress, isWide))
  if (!isApart) checkLengths(corpus, train.length, held.length, options)
  return {
    train,
    heldOut: held,
    vocabulary: tokenizer.vocabulary,
    ...(corpus.isMarked && { masksPrompts: true }),
    ...facts,
  }
}

const bytesIn = (ranges: readonly Range[]): number =>
  ranges.reduce((sum, { begin, end }) => sum + end - begin, 0)

function byPosition(corpus: Corpus, options: SplitOptions): readonly Range[] {
  if (corpus.heldOut !== null) return [fullRange(corpus.heldOut)]
  if (options.heldOut === 0) return []
  return (corpus.isApart ? heldOutConversations : heldOutRanges)(corpus, options)
}

function checkLengths(
  { source, text }: Corpus,
  train: number,
  held: number,
  { heldOut, shards, context }: SplitOptions,
): void {
  const sequence = context + 1
  if (train < sequence || (heldOut > 0 && held < sequence)) {
    throw dataError(
      `${source} is too short: its ${text.length} bytes give ${train} training and ${held} held-out tokens, but a sequence needs ${sequence}`,
      `use a larger corpus${train < sequence ? '' : ', a larger held-out share (run.data.heldOut),'} or a shorter context (run.model.context)`,
    )
  }
  shardSizes(train, shards, context)
}

/**
 * One block in each of several equal regions of the text, in ascending order. The blocks are disjoint: each
 * starts at most 0.382 (region - block) closer to the start of its region than the one before, and at most
 * half of the text is held out, so that at least 0.618 block lies between two of them, and cuts move by at
 * most a quarter block.
 */
function heldOutRanges(corpus: Corpus, { heldOut, context }: SplitOptions): Range[] {
  const { length } = corpus.text
  const wanted = length * heldOut
  const blocks = Math.max(1, Math.min(maxBlocks, Math.floor(wanted / (sequencesPerBlock * (context + 1)))))
  return spread(length, wanted, blocks, boundaryFinder(corpus, wanted / blocks / 4))
}

/** @param cut finds the place in the text at which a block can begin or end */
function spread(length: number, wanted: number, blocks: number, cut: (exact: number) => number): Range[] {
  const region = length / blocks
  const block = wanted / blocks
  return Array.from({ length: blocks }, (_, i) => {
    const place = ((i + 1) * goldenFraction) % 1
    const begin = i * region + place * (region - block)
    return { begin: cut(begin), end: cut(begin + block) }
  })
}

/** Blocks of whole conversations, at least one. Other text between them may be cut. */
function heldOutConversations(corpus: Corpus, { heldOut }: SplitOptions): Range[] {
  const { text, documentStarts: starts } = corpus
  const count = Math.max(1, Math.round(starts.length * heldOut))
  const blocks = Math.min(maxBlocks, count)
  if (starts.every((start) => isMarkedAt(text, start)))
    return spread(starts.length, count, blocks, (index) => starts[Math.round(index)] ?? text.length)
  return spread(text.length, text.length * heldOut, blocks, (exact) => {
    const place = Math.round(exact)
    const [start] = around(starts, place)
    return isMarkedAt(text, start) ? start : characterStart(text, place)
  })
}

/**
 * Finds where to cut near a position: at the nearest document start, else line start, within `tolerance`
 * bytes; else between two characters.
 */
function boundaryFinder({ text, documentStarts }: Corpus, tolerance: number): (place: number) => number {
  const lineStarts = (place: number): number[] => {
    const low = Math.max(0, Math.floor(place - tolerance) - 1)
    const before = text.subarray(low, place).lastIndexOf(newline)
    const after = text.subarray(place, Math.ceil(place + tolerance)).indexOf(newline)
    return [before < 0 ? [] : [low + before + 1], after < 0 ? [] : [place + after + 1]].flat()
  }
  return (exact) => {
    const place = Math.round(exact)
    const near = (candidates: readonly number[]): number | undefined =>
      candidates
        .filter((candidate) => Math.abs(candidate - place) <= tolerance)
        .sort((a, b) => Math.abs(a - place) - Math.abs(b - place))[0]
    return near(around(documentStarts, place)) ?? near(lineStarts(place)) ?? characterStart(text, place)
  }
}

/** The last of some ascending values at or below a position, and the next one. */
function around(ascending: readonly number[], place: number): number[] {
  const low = countUpTo(ascending, place)
  return ascending.slice(Math.max(0, low - 1), low + 1)
}

/** The gaps that ascending, disjoint ranges leave in [0, length). */
function rest(ranges: readonly Range[], length: number): Range[] {
  const begins = [0, ...ranges.map(({ end }) => end)]
  const ends = [...ranges.map(({ begin }) => begin), length]
  return begins.map((begin, i) => ({ begin, end: ends[i] }))
}
