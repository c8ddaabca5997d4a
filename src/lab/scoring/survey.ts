// Looks at the expected answers of a test set, and chooses the metric that suits them.
import { UserError } from '../../base/user-error.js'
import type { Message } from '../../data/chat/conversation.js'
import type { MetricName } from './metric-names.js'
import {
  expectedText,
  jsonMetric,
  labelMetric,
  type Metric,
  numberMetric,
  proseMetric,
  shortMetric,
  toolMetric,
} from './metrics.js'
import { jsonIn, withFormatOf } from './structures.js'
import { finalNumber, resultMarker, wordsIn } from './text-scores.js'

const MAX_LABELS = 1_000
/** How often a label occurs on average, at least. */
const LABEL_REPEATS = 3
/** The mean length of short answers, at most. */
const SHORT_WORDS = 15
/** The share of the answers that have to be of one kind. */
const MOST = 0.9
/** Keys that are data, such as names, would let a format grow without end. */
const FORMAT_CHARACTERS = 1_000

export class AnswerSurvey {
  count = 0
  readonly #totals = { calls: 0, json: 0, results: 0, names: 0, words: 0 }
  readonly #labels = new Set<string>()
  #format: unknown = null

  add(question: string, expected: Message): void {
    const text = expectedText(expected)
    const [json] = /^([[{].*[\]}]|```.*```)$/s.test(text) ? jsonIn(text) : []
    const words = wordsIn(text).length
    const totals = this.#totals
    this.count++
    totals.words += words
    if (expected.tool_calls !== undefined) totals.calls++
    if (json !== undefined) totals.json++
    if (endsInResult(question, text)) totals.results++
    if (words <= SHORT_WORDS && !/\S \S+[.!?]|[。！？]/.test(text)) totals.names++
    if (this.#labels.size <= MAX_LABELS) this.#labels.add(text)
    if (json !== undefined && JSON.stringify(this.#format).length < FORMAT_CHARACTERS)
      this.#format = withFormatOf(json, this.#format)
  }

  /** @param isClassifier whether the run found labels in its training set. A small test set may not repeat them. */
  choose(isClassifier: boolean): MetricName {
    const { calls, json, results, names, words } = this.#totals
    const [most, labels] = [MOST * this.count, this.#labels.size]
    if (calls > 0) return 'tools'
    if (json >= most) return 'json'
    if (results >= most) return 'number'
    const areRepeated = this.count >= LABEL_REPEATS * labels
    if (
      labels > 1 &&
      labels <= MAX_LABELS &&
      (names >= most ? isClassifier || areRepeated : isClassifier && areRepeated)
    )
      return 'labels'
    return words <= SHORT_WORDS * this.count ? 'short' : 'chrf'
  }

  /** @throws UserError if the answers cannot be scored that way */
  metric(name: MetricName): Metric {
    const unsuitable = (why: string) =>
      new UserError(
        'usage',
        `--metric ${name} does not suit this dataset: ${why}`,
        'leave out --metric, and skein chooses one',
      )
    if (name === 'labels' && this.#labels.size > MAX_LABELS)
      throw unsuitable(`it has more than ${MAX_LABELS} different answers`)
    if (['json', 'tools'].includes(name) && this.#totals.json === 0)
      throw unsuitable('none of its answers is JSON or a tool call')
    if (name === 'labels') return labelMetric([...this.#labels].sort())
    return {
      json: jsonMetric(this.#format),
      tools: toolMetric,
      number: numberMetric,
      short: shortMetric,
      chrf: proseMetric,
    }[name]
  }
}

/** A bare number, or a text with an equation, is a result only if the question has numbers too. */
function endsInResult(question: string, answer: string): boolean {
  const lastLine = answer.split('\n').at(-1)!
  const isCalculated = /\d/.test(question) && /^[-−\p{Sc}]*[\d.,/]+$|\d ?= ?\p{Sc}?-?\d/u.test(answer)
  return finalNumber(lastLine) !== null && (resultMarker.test(lastLine) || isCalculated)
}
