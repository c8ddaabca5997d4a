// Trains byte-level BPE by repeatedly merging the most frequent pair of neighbours into a token.
import { setImmediate } from 'node:timers/promises'
import { R50K_TOKEN_SPLIT_REGEX } from 'gpt-tokenizer/encodingParams/constants'
import TinyQueue from 'tinyqueue'
import { endOfTextToken, type RankedVocabulary } from './ranked-bpe.js'

const BYTES = 256
/** Merges between two turns of the event loop. */
const SLICE = 64

/** A word, as the tokens that it currently consists of. */
interface Word {
  readonly tokens: number[]
  readonly count: number
}

/** Two tokens, encoded as one number. */
type Pair = number
const pairOf = (left: number, right: number): Pair => left * 2 ** 16 + right
const tokensOf = (pair: Pair) => [Math.floor(pair / 2 ** 16), pair % 2 ** 16] as const

interface Candidate {
  readonly pair: Pair
  readonly count: number
}

/**
 * Returns a vocabulary of `size` tokens, including the end-of-text token, or fewer if no pair occurs twice
 * any more. The same text gives the same vocabulary on every machine.
 *
 * @param progress receives the number of tokens so far
 */
export async function trainBpe(
  texts: Iterable<string>,
  size: number,
  progress: (tokens: number) => void = () => {},
): Promise<RankedVocabulary> {
  const pairs = new Pairs(await wordsOf(texts))
  const tokens: number[][] = Array.from({ length: BYTES }, (_, byte) => [byte])
  const ids = new Map(tokens.map((token, id) => [token.join(), id]))
  while (tokens.length < size - 1) {
    const pair = pairs.mostFrequent()
    if (pair === null) break
    const token = tokensOf(pair).flatMap((half) => tokens[half])
    // Two pairs with the same bytes become the same token.
    const id = ids.get(token.join()) ?? tokens.push(token) - 1
    ids.set(token.join(), id)
    pairs.merge(pair, id)
    if (tokens.length % SLICE !== 0) continue
    progress(tokens.length)
    await setImmediate()
  }
  return { tokens, special: [endOfTextToken] }
}

/** The distinct words with their counts, split like GPT-2's: nothing is merged across words. */
async function wordsOf(texts: Iterable<string>): Promise<Word[]> {
  const counts = new Map<string, number>()
  for (const text of texts) {
    for (const [word] of text.matchAll(R50K_TOKEN_SPLIT_REGEX)) counts.set(word, (counts.get(word) ?? 0) + 1)
    await setImmediate()
  }
  const encoder = new TextEncoder()
  return Array.from(counts, ([word, count]) => ({ tokens: Array.from(encoder.encode(word)), count }))
}

/** Counts each pair of neighbours, and tracks the words that contain it or once did. */
class Pairs {
  readonly #all = new Map<Pair, { count: number; readonly words: Word[] }>()
  /** Pairs by their count when it last grew. An outdated entry is put back with its current count. */
  readonly #queue = new TinyQueue<Candidate>([], (a, b) => b.count - a.count || a.pair - b.pair)
  /** The pairs whose counts have grown since they were queued. */
  readonly #grown = new Set<Pair>()

  constructor(words: readonly Word[]) {
    for (const word of words)
      for (let i = 1; i < word.tokens.length; i++) this.#count(word, word.tokens[i - 1], word.tokens[i], 1)
  }

  /** Takes the most frequent pair from the queue; null if no pair occurs twice. */
  mostFrequent(): Pair | null {
    const countOf = (pair: Pair) => this.#all.get(pair)?.count ?? 0
    for (const pair of this.#grown) this.#queue.push({ pair, count: countOf(pair) })
    this.#grown.clear()
    for (let next = this.#queue.pop(); next !== undefined; next = this.#queue.pop()) {
      const count = countOf(next.pair)
      if (count === next.count) return count > 1 ? next.pair : null
      if (count > 0 && count < next.count) this.#queue.push({ pair: next.pair, count })
    }
    return null
  }

  /** Replaces a pair with a token everywhere, from left to right. Only the pairs beside it change their counts. */
  merge(pair: Pair, token: number): void {
    const [left, right] = tokensOf(pair)
    for (const word of this.#all.get(pair)!.words) {
      const { tokens } = word
      let length = 0
      for (let i = 0; i < tokens.length; i++) {
        const isPair = tokens[i] === left && tokens[i + 1] === right
        if (isPair && length > 0) {
          this.#count(word, tokens[length - 1], left, -1)
          this.#count(word, tokens[length - 1], token, 1)
        }
        if (isPair && i + 2 < tokens.length) {
          this.#count(word, right, tokens[i + 2], -1)
          this.#count(word, token, tokens[i + 2], 1)
        }
        tokens[length++] = isPair ? token : tokens[i]
        if (isPair) i++
      }
      tokens.length = length
    }
    this.#all.delete(pair)
  }

  #count(word: Word, left: number, right: number, sign: 1 | -1): void {
    const pair = pairOf(left, right)
    const known = this.#all.getOrInsertComputed(pair, () => ({ count: 0, words: [] }))
    known.count += sign * word.count
    if (sign < 0) return
    if (known.words.at(-1) !== word) known.words.push(word)
    this.#grown.add(pair)
  }
}
