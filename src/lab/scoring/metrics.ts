// The metrics for generated answers. Each gives an answer one or more named scores, of which the first decides.
import { isDeepStrictEqual } from 'node:util'
import type { Message } from '../../data/chat/conversation.js'
import { thinkTags } from '../../data/chat/reasoning.js'
import { callsIn, fieldsOf, jsonIn, untyped } from './structures.js'
import { chrF, finalNumber, type NgramCounts, ngramCounts, phraseOf, wordF1, wordsIn } from './text-scores.js'

export interface Judgement {
  /** From 0 to 1. A name may occur several times, or only for some answers. */
  readonly scores: readonly (readonly [name: string, score: number | boolean])[]
  /** The label that the answer stands for; null if it stands for none. */
  readonly label?: string | null
  readonly ngrams?: NgramCounts
}

export interface Metric {
  /** What a model that was not trained on the task is asked in place of a question. */
  readonly instruction?: (question: string) => string
  judge(answer: string, expected: string): Judgement
}

/** An answer without the reasoning before it. */
export const finalAnswer = (text: string): string => text.split(thinkTags.close).at(-1)!.trim()

export const expectedText = ({ content, tool_calls: calls }: Message): string =>
  calls === undefined ? finalAnswer(content) : JSON.stringify(calls.map((call) => call.function))

export function labelMetric(labels: readonly string[]): Metric {
  const spaced = (text: string) => phraseOf(text.replaceAll('_', ' '))
  const bySpaced = new Map(labels.map((label) => [spaced(label), label]))
  const phrases = [...bySpaced, ...labels.map((label) => [phraseOf(label), label])].sort(
    ([a], [b]) => b.length - a.length,
  )
  /** A sentence stands for the only label that it names. One more word, as in `very positive`, makes another label. */
  const namedIn = (answer: string): string | null => {
    let rest = phraseOf(answer.split(' because ')[0])
    const named = new Set<string>()
    for (const [phrase, label] of phrases) {
      if (rest.includes(phrase)) named.add(label)
      rest = rest.replaceAll(phrase, ' ')
    }
    const isSentence = wordsIn(rest).length > 1 || answer.includes(':')
    return named.size === 1 && isSentence && !/ not /.test(rest) ? [...named][0] : null
  }
  return {
    // Unless the request comes last, a small model replies to the text itself.
    instruction: (question) =>
      `Labels: ${labels.join(labels.join('').includes(',') ? '; ' : ', ')}\n\nText: "${question}"\n\nWhich of the labels fits this text best? Answer only with the label.`,
    judge(answer, expected) {
      const label = labels.includes(answer) ? answer : (bySpaced.get(spaced(answer)) ?? namedIn(answer))
      return { scores: [['accuracy', label === expected]], label }
    },
  }
}

/** @param plain applied to both sides of a field before they are compared */
function structureScores(given: unknown, wanted: unknown, plain = (leaf: unknown) => leaf) {
  const [found, fields] = [new Map(fieldsOf(given)), fieldsOf(wanted)]
  const scores = fields.map(
    ([path, leaf]) =>
      [
        `field ${path.replace(/^(\[\d+\])?\.|\[\d+\]/g, '')}`,
        isDeepStrictEqual(plain(found.get(path)), plain(leaf)),
      ] as const,
  )
  const isRight = found.size === fields.length && scores.every(([, isSame]) => isSame)
  return { isRight, fields: scores.filter((_, at) => fields[at][0] !== '') }
}

export const jsonMetric = (format: unknown): Metric => ({
  instruction: (question) =>
    `Answer only with JSON in this format, with the values for the text below:\n${JSON.stringify(format)}\n\nText: ${question}`,
  judge(answer, expected) {
    const [[given], [wanted]] = [answer, expected].map(jsonIn)
    if (wanted === undefined) return { scores: [['all fields right', answer === expected]] }
    const { isRight, fields } = structureScores(given, wanted)
    return { scores: [['all fields right', isRight], ['valid JSON', given !== undefined], ...fields] }
  },
})

/** Where no call is expected, any answer without one is right. XML cannot tell `3` from `"3"`, so types do not count. */
export const toolMetric: Metric = {
  judge(answer, expected) {
    const [given, wanted] = [answer, expected].map(callsIn)
    if (wanted.length === 0) return { scores: [['right call or none', given.length === 0]] }
    const { isRight, fields } = structureScores(given, wanted, untyped)
    return { scores: [['right call or none', isRight], ['valid call', given.length > 0], ...fields] }
  },
}

export const numberMetric: Metric = {
  judge(answer, expected) {
    const wanted = finalNumber(expected)
    return {
      scores: [['final number', wanted === null ? answer === expected : finalNumber(answer) === wanted]],
    }
  },
}

export const shortMetric: Metric = {
  judge: (answer, expected) => ({
    scores: [
      ['contains the answer', phraseOf(answer).includes(phraseOf(expected))],
      ['word F1', wordF1(answer, expected)],
    ],
  }),
}

export const proseMetric: Metric = {
  judge(answer, expected) {
    const ngrams = ngramCounts(answer, expected)
    return { scores: [['chrF', chrF(ngrams)]], ngrams }
  },
}
