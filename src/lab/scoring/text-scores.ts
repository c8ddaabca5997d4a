// Scores a text against the expected one: by its words, its characters or its final number. Scores are from 0 to 1.
import { mean, sum } from '../../base/statistics.js'

/** These scripts put no spaces between words, so each character counts as one. */
const unspaced = ['Han', 'Hiragana', 'Katakana', 'Thai', 'Lao', 'Khmer', 'Myanmar']
  .map((script) => `\\p{sc=${script}}`)
  .join('')
const word = new RegExp(
  `[${unspaced}\\p{So}]|(?:(?<!\\S)-)?\\d+(?:[.,]\\d+)*(?!\\w)|(?:(?![${unspaced}])[\\p{L}\\p{M}\\p{N}_])+[+#]*`,
  'gu',
)

/** The words of a text in lower case, without punctuation. A text that has none counts as one word. */
export const wordsIn = (text: string): string[] =>
  text.normalize('NFKC').toLowerCase().match(word) ?? (text.trim() === '' ? [] : [text.trim()])

/** The words between spaces, so that `includes` finds only whole words. */
export const phraseOf = (text: string): string => ` ${wordsIn(text).join(' ')} `

/** The size of the intersection of two multisets. */
function overlap(some: readonly string[], others: readonly string[]): number {
  const left = new Map<string, number>()
  for (const item of others) left.set(item, (left.get(item) ?? 0) + 1)
  return some.filter((item) => left.set(item, (left.get(item) ?? 0) - 1).get(item)! >= 0).length
}

export function wordF1(answer: string, expected: string): number {
  const [given, wanted] = [answer, expected].map(wordsIn)
  return given.length + wanted.length === 0
    ? 1
    : (2 * overlap(given, wanted)) / (given.length + wanted.length)
}

/** For n from 1 to 6: the character n-grams of an answer, of the expected text, and of both. A corpus has their sums. */
export type NgramCounts = readonly (readonly number[])[]

/** Counts as sacreBLEU does by default, which ignores whitespace. */
export function ngramCounts(answer: string, expected: string): NgramCounts {
  const texts = [answer, expected].map((text) => [...text.replace(/\p{White_Space}/gu, '')])
  return [1, 2, 3, 4, 5, 6].map((n) => {
    const [given, wanted] = texts.map((text) =>
      text.slice(n - 1).map((_, at) => text.slice(at, at + n).join('')),
    )
    return [wanted.length === 0 ? 0 : given.length, wanted.length, overlap(given, wanted)]
  })
}

/** chrF with beta = 2, so that recall counts twice as much as precision. */
export function chrF(counts: NgramCounts): number {
  const present = counts.filter(([given, wanted]) => given > 0 && wanted > 0)
  if (sum(present.map(([, , common]) => common)) === 0) return 0
  const [precision, recall] = [0, 1].map((side) => mean(present.map((one) => one[2] / one[side])))
  return (5 * precision * recall) / (4 * precision + recall)
}

/** Datasets of worked problems put one of these before the result. */
export const resultMarker = /####|\\boxed\{|\banswer(?: is|:)/i
const number = /(?:(?<![\w)])-)?(?:\d+(?:[.,]\d+)*|(?<![\w.])\.\d+)(?:\/[1-9]\d*)?/g

/** The first number after the last marker, or else the last number. Null if there is none. */
export function finalNumber(text: string): number | null {
  const plain = text
    .normalize('NFKC')
    .replaceAll('−', '-')
    .replace(/\p{Sc}/gu, '')
    .replace(/\\d?frac\{(\d+)\}\{(\d+)\}/g, '$1/$2')
  const marked = plain.split(resultMarker).slice(1).at(-1)?.split('\n')[0].split('=').at(-1)
  const found = marked?.match(number)?.[0] ?? plain.match(number)?.at(-1)
  if (found === undefined) return null
  const [digits, divisor = 1] = found.split('/')
  const hasDecimalComma = /,|\..*\./.test(digits) && !/^-?[1-9]\d{0,2}(,\d{3})+(\.\d+)?$/.test(digits)
  return (
    Number.parseFloat(
      hasDecimalComma ? digits.replaceAll('.', '').replace(',', '.') : digits.replaceAll(',', ''),
    ) / Number(divisor)
  )
}
