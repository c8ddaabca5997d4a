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
    const token = [...tokens[Math.floor(pair / 2 ** 16)], ...tokens[pair % 2 ** 16]]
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

/** Counts each pair of neighbours, and tracks the words that contain it. */
class Pairs {
  readonly #counts = new Map<Pair, number>()
  readonly #words = new Map<Pair, Set<Word>>()
  /** Pairs by their count when it last grew. An outdated entry is put back with its current count. */
  readonly #queue: TinyQueue<Candidate>

  constructor(words: readonly Word[]) {
    for (const word of words) this.#count(word, 1)
    const candidates = Array.from(this.#counts, ([pair, count]) => ({ pair, count }))
    this.#queue = new TinyQueue(candidates, (a, b) => b.count - a.count || a.pair - b.pair)
  }

  /** Takes the most frequent pair from the queue; null if no pair occurs twice. */
  mostFrequent(): Pair | null {
    for (let next = this.#queue.pop(); next !== undefined; next = this.#queue.pop()) {
      const count = this.#counts.get(next.pair) ?? 0
      if (count === next.count) return count > 1 ? next.pair : null
      if (count > 0 && count < next.count) this.#queue.push({ pair: next.pair, count })
    }
    return null
  }

  /** Replaces a pair with a token everywhere. */
  merge(pair: Pair, token: number): void {
    const grown = new Set<Pair>()
    for (const word of this.#words.get(pair) ?? []) {
      this.#count(word, -1)
      replace(word.tokens, pair, token)
      for (const changed of this.#count(word, 1)) if (isOf(changed, token)) grown.add(changed)
    }
    this.#words.delete(pair)
    this.#counts.delete(pair)
    for (const changed of grown) this.#queue.push({ pair: changed, count: this.#counts.get(changed)! })
  }

  /** Adds or subtracts the pairs of a word. @returns those pairs */
  #count(word: Word, sign: 1 | -1): Pair[] {
    return word.tokens.slice(1).map((right, i) => {
      const pair = pairOf(word.tokens[i], right)
      this.#counts.set(pair, (this.#counts.get(pair) ?? 0) + sign * word.count)
      const words = this.#words.get(pair) ?? new Set()
      if (sign > 0) this.#words.set(pair, words.add(word))
      return pair
    })
  }
}

const isOf = (pair: Pair, token: number): boolean =>
  Math.floor(pair / 2 ** 16) === token || pair % 2 ** 16 === token

/** Replaces each occurrence of a pair with a token, from left to right and in place. */
function replace(tokens: number[], pair: Pair, token: number): void {
  let length = 0
  for (let i = 0; i < tokens.length; i++) {
    const isPair = i + 1 < tokens.length && pairOf(tokens[i], tokens[i + 1]) === pair
    tokens[length++] = isPair ? token : tokens[i]
    if (isPair) i++
  }
  tokens.length = length
}
