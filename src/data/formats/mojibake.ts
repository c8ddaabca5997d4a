// Scores how unlikely a text is: bytes decoded with the wrong encoding form words that nobody writes.
import { sum } from '../../base/statistics.js'
import { languages } from './languages.js'

const alphabets = languages.map(({ letters }) => new RegExp(`^[${letters}]`, 'u'))
/** The languages in which each frequent word occurs. */
const speakers = new Map<string, number[]>()
for (const [language, { words }] of languages.entries())
  for (const word of words.split(' ')) speakers.set(word, [...(speakers.get(word) ?? []), language])

/** Characters that separate words in any language. */
const marks = /^[„“”‚‘’»«›‹–—…·•€£§°©®™´№\u00a0\u00ad]/u
/** Patterns that no word contains. */
const odd = new RegExp(
  [
    // Symbols between letters, except those that join parts of a word.
    String.raw`(?<=\p{L})(?![-\u2010-\u2015’‘ʼ…\u00ad\s]|(?<=l)·l)[^\0-\x7f\p{L}\p{M}](?=\p{L})`,
    // Quotes that open after a letter, or close before one.
    String.raw`(?<=\p{L})[„‚]|(?<![\p{L}\d])’(?=\p{Script=Greek})`,
    // Capitals inside a word.
    String.raw`(?<=\p{L})(?![\0-\x7f])\p{Lu}(?=\p{Ll})|(?<=\p{Ll})(?![\0-\x7f])\p{Lu}`,
    // Letters of two scripts.
    String.raw`(?<=[a-z])(?!\p{Script=Latin})\p{L}|(?!\p{Script=Latin})\p{L}(?=[a-z])`,
    // Codes that have no character.
    String.raw`[\x80-\x9f\ufffd]`,
  ].join('|'),
  'gu',
)
/**
 * Patterns that few words contain. All capitals: one Russian encoding has them where another has small letters.
 * A final hard sign: other encodings have a Hebrew letter there.
 */
const rare = /(?<!\p{L})(?![A-Z]+\b)\p{Lu}{2,}(?!\p{L})|ъ(?!\p{L})/gu
const ofEasternAsia = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}]/u
/** Words; in East Asian scripts, each character counts as one. */
const word = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}]|(?<![\p{L}%'’])\p{L}+/gu
/**
 * Unlikely in East Asian text: half-width letters, which are hardly used, and a single character inside a
 * Latin word.
 */
const oddInEastAsian =
  /[\uff61-\uff9f\ufffd]|(?<=[A-Za-z])[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}](?=[a-z])/gu

/** Share of frequent words above which more of them prove nothing further. */
const enoughWords = 0.2
/** Weight of frequent words relative to letters that the language lacks. */
const weightOfWords = 0.1
/** Penalty, because two letters of another script often decode to one East Asian character. */
const eastAsianPenalty = 0.03

export interface MojibakeScore {
  /** Share of the non-ASCII characters that appear where no word has them. */
  readonly odd: number
  /** Overall score, including how little the text resembles any language. Lower is more likely. */
  readonly all: number
}

export function mojibakeScore(text: string): MojibakeScore {
  const characters = counted(text.match(/[^\0-\x7f]/gu) ?? [])
  const length = sum(characters.values())
  const shareOf = (pattern: RegExp) => (text.match(pattern)?.length ?? 0) / length
  const isOfEasternAsia = ofEasternAsia.test(text)
  const share = shareOf(isOfEasternAsia ? oddInEastAsian : odd)
  const doubt = isOfEasternAsia ? eastAsianPenalty : weightOfWords * shareOf(rare)
  const words = counted(text.toLowerCase().match(word) ?? [])
  return { odd: share, all: share + doubt + unlikeness(characters, length, words) }
}

/** Distance from the most similar language, by letters that it lacks and by its frequent words. */
function unlikeness(
  characters: ReadonlyMap<string, number>,
  length: number,
  words: ReadonlyMap<string, number>,
): number {
  const each = languages.map(({ doubt = 0 }) => doubt)
  for (const [letter, count] of characters)
    if (!marks.test(letter)) for (const language of languagesLacking(letter)) each[language] += count / length
  const known = languages.map(() => 0)
  for (const [one, count] of words) for (const language of speakers.get(one) ?? []) known[language] += count
  const enough = enoughWords * Math.max(1, sum(words.values()))
  return Math.min(...each.map((lacks, i) => lacks - weightOfWords * Math.min(1, known[i] / enough)))
}

const strangers = new Map<string, readonly number[]>()

/** Languages that lack a letter. */
function languagesLacking(letter: string): readonly number[] {
  const known = strangers.get(letter)
  if (known !== undefined) return known
  const small = letter.toLowerCase()
  const found = alphabets.flatMap((alphabet, language) => (alphabet.test(small) ? [] : [language]))
  strangers.set(letter, found)
  return found
}

function counted(texts: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1)
  return counts
}
