// Predicts where Ollama's own byte-pair encoder differs from others. In three equal characters, two pairs have the same
// rank. Other programs merge the first, and Ollama 0.24 the one that its binary heap returns (tokenizer/bytepairencoding.go).
import TinyQueue from 'tinyqueue'
import { memoized } from '../../base/memoized.js'
import type { Tokenizer } from './tokenizer.js'

/** Special tokens, and the ASCII words and punctuation of the patterns of Qwen and Llama 3. */
const words = /<[|/]?\w+\|?>|[ -/:-@[-`{-~]?[a-z]+| ?(?:(?!<[|/]?\w+\|?>)[!-/:-@[-`{-~])+\n*/gi

const ranksOf = memoized((tokenizer: Tokenizer) => {
  const merges: (string | string[])[] = JSON.parse(tokenizer.json()).model.merges
  return new Map(merges.map((pair, rank) => [[pair].flat().join(' '), rank]))
})

export function mergesOtherwiseInOllama(prompt: string, tokenizer: Tokenizer): boolean {
  return [...new Set(prompt.match(words))].some((word) => {
    if (!/(.)\1\1/s.test(word)) return false
    const lengths = Array.from(tokenizer.encode(word, true), (id) => tokenizer.decode([id]).length)
    // Ollama takes a word that is a token as it is.
    return lengths.length > 1 && String(lengths) !== String(tokenLengths(word, ranksOf(tokenizer)))
  })
}

function tokenLengths(word: string, ranks: ReadonlyMap<string, number>): number[] {
  // Each part stands at the index of its first character, in the byte-level alphabet.
  const parts = [...word.replace(' ', 'Ġ').replaceAll('\n', 'Ċ')]
  const pairAt = (at: number) => `${parts[at]} ${parts[at + parts[at].length] ?? ''}`
  const queue = new TinyQueue<{ at: number; rank: number }>([], (a, b) => a.rank - b.rank)
  const offer = (at: number) => {
    const rank = at < 0 ? undefined : ranks.get(pairAt(at))
    if (rank !== undefined) queue.push({ at, rank })
  }
  for (const at of parts.keys()) offer(at)
  while (queue.length > 0) {
    const { at, rank } = queue.pop()!
    if (ranks.get(pairAt(at)) !== rank) continue
    const next = at + parts[at].length
    parts[at] += parts[next]
    parts[next] = ''
    let before = at - 1
    while (parts[before] === '') before--
    offer(before)
    offer(at)
  }
  return parts.flatMap(({ length }) => length || [])
}
