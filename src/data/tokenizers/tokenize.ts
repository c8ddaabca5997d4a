// Tokenizes documents piece by piece, so that the thread can keep answering the network.
import { setImmediate } from 'node:timers/promises'
import {
  allocateTokens,
  asStart,
  hasWideTokens,
  longestPiece,
  type TokenArray,
  tokensFrom,
} from '../../base/tokens.js'
import { isMarkedAt, type Span, spansOf } from '../chat/loss-mask.js'
import type { CollectedText, Range, Text } from '../corpus/text-builder.js'
import { plainTokens } from './special-tokens.js'
import { asText, BOUNDARY, needsWide, type Tokenizer, tokensAfter } from './tokenizer.js'

export const fullRange = ({ text }: Pick<CollectedText, 'text'>): Range => ({ begin: 0, end: text.length })

/** Bytes tokenized between pauses. A slow tokenizer needs ten milliseconds for them, so the pauses cost little. */
const pieceBytes = longestPiece
const newline = 0x0a

/** Whether tokens need four bytes each: the vocabulary is large, or some tokens are not learned. */
export const areTokensWide = (
  { vocabulary }: Tokenizer,
  ...texts: readonly Pick<CollectedText, 'isMarked'>[]
) => needsWide(vocabulary) || texts.some(({ isMarked }) => isMarked === true)

/**
 * Tokenizes parts of a text piece by piece. If the tokenizer has an end-of-text token, every document that ends
 * within a part gets that token instead of its final newlines.
 *
 * @param progress receives the number of bytes done so far
 * @param isWide whether to use four bytes per token, which other parts of the corpus may require
 */
export async function* tokensOf(
  corpus: CollectedText,
  parts: readonly Range[],
  tokenizer: Tokenizer,
  progress: (bytes: number) => void = () => {},
  isWide = areTokensWide(tokenizer, corpus),
): AsyncGenerator<TokenArray, void, undefined> {
  let sincePause = 0
  let done = 0
  const { text, documentStarts, quotingStarts, isMarked = false, isApart = false } = corpus
  for (const { begin, end, ends, isCut } of parts.flatMap((part) => documentsOf(corpus, part, tokenizer))) {
    let continues = isCut
    const isPlain = isApart && !isMarkedAt(text, begin)
    const quotesEnd = quotingStarts?.has(documentStarts[countUpTo(documentStarts, begin) - 1])
    let starts = isApart
    for (const { piece, ...part } of learnedPieces(text, begin, end, isMarked && !isPlain)) {
      const tokens = encoded(tokenizer, piece, { ...part, isWide, continues, quotesEnd })
      yield starts ? withStartMark(tokens) : tokens
      // Each piece of a long text counts as a document, so that it can belong to another shard.
      starts = isPlain
      continues = true
      sincePause += piece.length
      if (sincePause < pieceBytes) continue
      done += sincePause
      sincePause = 0
      progress(done)
      await setImmediate()
    }
    if (ends !== null) yield tokensFrom(isWide, [ends])
  }
  progress(done + sincePause)
}

/** Marks the first token as the start of a document. */
export function withStartMark(tokens: TokenArray): TokenArray {
  const marked = new Int32Array(tokens)
  if (marked.length > 0) marked[0] = asStart(marked[0])
  return marked
}

/** Pieces of a text, each marked as learned or not. Those of a conversation come with the piece before them. */
export function* learnedPieces(text: Text, begin: number, end: number, isMarked: boolean) {
  const spans: Iterable<Span> = isMarked ? spansOf(text, begin, end) : [{ begin, end, isLearned: true }]
  let before: Uint8Array | undefined
  for (const span of spans)
    for (const piece of piecesOf(text, span.begin, span.end)) {
      yield { piece, isLearned: span.isLearned, before }
      if (isMarked) before = piece
    }
}

interface Coding {
  readonly isWide: boolean
  readonly isLearned: boolean
  readonly continues: boolean
  readonly quotesEnd?: boolean
  readonly before?: Uint8Array
}

/** Tokenizes one piece. Tokens that are masked from the loss are negative (model/operations/targets.ts). */
function encoded(
  tokenizer: Tokenizer,
  piece: Uint8Array,
  { isWide, isLearned, continues, quotesEnd, before }: Coding,
): TokenArray {
  const inContext =
    before === undefined ? null : tokensAfter(tokenizer, asText(before.subarray(-BOUNDARY)), asText(piece))
  if (!isLearned) {
    const masked = new Int32Array(inContext ?? tokenizer.encode(piece, continues))
    for (let at = 0; at < masked.length; at++) masked[at] = -1 - masked[at]
    return masked
  }
  // A conversation begins with a part that is not learned, so it never gets BOS here.
  const tokens = inContext ?? plainTokens(tokenizer, piece, continues, quotesEnd)
  return hasWideTokens(tokens) === isWide ? tokens : tokensFrom(isWide, tokens)
}

/** Tokenizes a conversation, which is a document with marks. */
export function markedTokens(text: Uint8Array, tokenizer: Tokenizer): TokenArray {
  const parts = [...learnedPieces(text, 0, text.length, true)].map(({ piece, ...part }, i) => [
    ...encoded(tokenizer, piece, { ...part, isWide: true, continues: i > 0 }),
  ])
  return withStartMark(Int32Array.from(parts.flat()))
}

/** Collects tokens in shared memory, so that threads need no copy. */
export async function inMemory(tokens: AsyncIterable<TokenArray>): Promise<TokenArray> {
  return joined(await Array.fromAsync(tokens))
}

interface Document extends Range {
  /** Whether the document began before the part. */
  readonly isCut: boolean
  /** The token to end it with; null for none. */
  readonly ends: number | null
}

/** The sections of documents that fall within a part of the text. */
function documentsOf(
  { text, documentStarts, isApart }: CollectedText,
  part: Range,
  { startOfText, endOfText }: Tokenizer,
): readonly Document[] {
  const [first, next] = [part.begin, part.end - 1].map((place) => countUpTo(documentStarts, place))
  const isCut = documentStarts[first - 1] !== part.begin
  if (endOfText === null && startOfText === undefined && !isApart) return [{ ...part, isCut, ends: null }]
  const inside = documentStarts.slice(first, next)
  const isWhole = part.end === text.length || documentStarts[next] === part.end
  return [part.begin, ...inside].map((begin, i) => {
    const end = inside[i] ?? part.end
    const isEnded = i < inside.length || isWhole
    const here = { begin, isCut: isCut && i === 0 }
    // A conversation ends as its template says.
    return isEnded && endOfText !== null && !(isApart && isMarkedAt(text, begin))
      ? { ...here, end: withoutLastNewlines(text, begin, end), ends: endOfText }
      : { ...here, end, ends: null }
  })
}

/** How many of some ascending values are at or below a position. */
export function countUpTo(ascending: readonly number[], place: number): number {
  let low = 0
  let high = ascending.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (ascending[middle] <= place) low = middle + 1
    else high = middle
  }
  return low
}

export function withoutLastNewlines(text: Text, begin: number, end: number): number {
  let last = end
  while (last > begin && text.subarray(last - 1, last)[0] === newline) last -= 1
  return last
}

/** Divides a text into pieces that can be tokenized separately with the same result as the whole. */
export function* piecesOf(text: Text, begin = 0, end = text.length): Generator<Uint8Array> {
  for (let at = begin; at < end;) {
    // One byte extra, because a piece may end right before it.
    const here = text.subarray(at, Math.min(end, at + pieceBytes + 1))
    const length = here.length > pieceBytes ? breakBefore(here, pieceBytes, 0) : here.length
    yield here.subarray(0, length)
    at += length
  }
}

/**
 * Where a text can be divided, at or before a position: between a letter and a space, which no tokenizer
 * merges, or else between two characters. The result is the same on every machine.
 */
export function breakBefore(text: Uint8Array, place: number, begin: number): number {
  const least = Math.max(begin, place - pieceBytes)
  for (let at = place; at > least; at--) if (isSpace(text[at]) && isLetter(text[at - 1])) return at
  return characterStart(text, place)
}

const isSpace = (byte: number): boolean => byte === 0x20 || byte === newline
const isLetter = (byte: number): boolean => (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a

/** Moves back to the first byte of a UTF-8 character. */
export function characterStart(text: Text, place: number): number {
  const isWithin = (start: number) => (text.subarray(start, start + 1)[0] & 0xc0) === 0x80
  let start = place
  while (start > 0 && start < text.length && isWithin(start)) start -= 1
  return start
}

export function joined(pieces: readonly TokenArray[]): TokenArray {
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0)
  const tokens = allocateTokens(pieces.some(hasWideTokens), length)
  let offset = 0
  for (const piece of pieces) {
    tokens.set(piece, offset)
    offset += piece.length
  }
  return tokens
}
