// Adds up the scores of one model, or of two on the same questions, in memory that does not grow with their number.
import * as z from 'zod'
import { mean } from '../../base/statistics.js'
import { metricNames } from './metric-names.js'
import type { Judgement, Metric } from './metrics.js'
import { differenceSchema, PairedScores } from './paired.js'
import { chrF, type NgramCounts } from './text-scores.js'

const limits = { examplesOfEachKind: 25, characters: 2_000, scoreNames: 100 }

function short(text: string): string {
  const characters = [...text]
  return characters.length <= limits.characters
    ? text
    : `${characters.slice(0, limits.characters - 1).join('')}…`
}

const exampleSchema = z.object({
  kind: z.enum(['better', 'worse', 'wrong', 'right']),
  question: z.string(),
  expected: z.string(),
  answers: z.array(z.string()),
})
export type Example = z.infer<typeof exampleSchema>

/** What `skein eval --json` prints for generated answers, and what a run's folder keeps for its report. */
export const resultsSchema = z.object({
  model: z.string(),
  corpus: z.string(),
  metric: z.enum(metricNames),
  answers: z.number(),
  /** The evaluated model, and then the one that it is compared with. */
  models: z
    .array(
      z.object({
        name: z.string(),
        instruction: z.string().optional(),
        truncated: z.number(),
        /** The answers in which the metric found nothing to score, if they were counted. */
        unread: z.number().optional(),
        scores: z.record(z.string(), z.number()),
        /** The cells of the confusion matrix that are not 0, the largest first. */
        confusions: z.array(
          z.object({ expected: z.string(), label: z.string().nullable(), count: z.number() }),
        ),
      }),
    )
    .min(1),
  /** The answer that is expected most often, and the first score of a model that always gives it. */
  baseline: z.object({ answer: z.string(), score: z.number() }).optional(),
  /** How many of the questions are in the run's training data; null if that cannot be found out. */
  trainedOn: z.number().nullable().optional(),
  difference: differenceSchema.extend({ dependsOnUnread: z.literal(true).optional() }).optional(),
  examples: z.array(exampleSchema),
})
export type Results = z.infer<typeof resultsSchema>
export type Confusion = Results['models'][number]['confusions'][number]

export class Scoreboard {
  count = 0
  readonly tallies: Tally[] = []
  readonly examples: Example[] = []
  readonly paired = new PairedScores()

  #baselineSum = 0

  /** @param commonest the answer of the baseline */
  constructor(
    private readonly metric: Metric,
    private readonly commonest = '',
  ) {}

  get baseline(): Results['baseline'] {
    return { answer: short(this.commonest), score: this.#baselineSum / this.count }
  }

  /** There is no winner if the other model would be ahead with full marks for the answers that could not be read. */
  get difference(): NonNullable<Results['difference']> {
    const { difference } = this.paired
    const loser = this.tallies[difference.mean > 0 ? 1 : 0]
    const isOpen =
      ['better', 'worse'].includes(difference.verdict) &&
      loser.unread > Math.abs(difference.mean) * this.count + 1e-9
    return isOpen ? { ...difference, verdict: 'unclear', dependsOnUnread: true } : difference
  }

  /** As in the SQuAD script, each score is the highest for any of the accepted answers. */
  #judge(answer: string, accepted: readonly string[], more: Parameters<Metric['judge']>[2]): Judgement {
    const all = accepted.map((expected) => this.metric.judge(answer, expected, more))
    if (all.length === 1) return all[0]
    const best = all.reduce((a, b) => (b.scores[0][1] > a.scores[0][1] ? b : a))
    const highest = (at: number) =>
      all.reduce((most, { scores }) => Math.max(most, Number(scores[at]?.[1] ?? 0)), 0)
    return { ...best, scores: best.scores.map(([name, , weight], at) => [name, highest(at), weight]) }
  }

  /** @param answers one for each model @returns their main scores */
  add(
    question: string,
    accepted: readonly string[],
    answers: readonly string[],
    areTruncated: readonly boolean[] = [],
  ): number[] {
    this.count++
    const expected = accepted.join(' | ')
    this.#baselineSum += Number(this.#judge(this.commonest, accepted, { question }).scores[0][1])
    const scores = answers.map((answer, side) => {
      const judgement = this.#judge(answer, accepted, { question, isTruncated: areTruncated[side] })
      this.tallies[side] ??= new Tally()
      this.tallies[side].add(judgement)
      return Number(judgement.scores[0][1])
    })
    const [own, other = own] = scores
    // Equal scores may differ in their last bits.
    const gain = Number((own - other).toFixed(12))
    this.paired.add(gain)
    const kind = gain > 0 ? 'better' : gain < 0 ? 'worse' : own < 1 ? 'wrong' : 'right'
    const alike = this.examples.filter((one) => one.kind === kind)
    // Test sets are often sorted by their answers, so the first examples would all be the same.
    const isRepeated = alike.at(-1)?.expected === expected && alike.at(-1)?.answers[0] === answers[0]
    if (alike.length < limits.examplesOfEachKind && !isRepeated)
      this.examples.push({
        kind,
        question: short(question),
        expected: short(expected),
        answers: answers.map(short),
      })
    return scores
  }
}

class Tally {
  unread = 0
  readonly #totals = new Map<string, { sum: number; count: number }>()
  readonly #confusions = new Map<string, Confusion>()
  #ngrams: NgramCounts | undefined

  add({ scores, isUnread, label, wanted: expected = '', ngrams }: Judgement): void {
    if (isUnread) this.unread++
    for (const [name, score, weight = 1] of scores) {
      const { sum, count } = this.#totals.get(name) ?? { sum: 0, count: 0 }
      if (count > 0 || this.#totals.size < limits.scoreNames)
        this.#totals.set(name, { sum: sum + weight * Number(score), count: count + weight })
    }
    this.#ngrams = ngrams?.map((counts, n) => counts.map((count, i) => count + (this.#ngrams?.[n][i] ?? 0)))
    if (label === undefined) return
    const key = JSON.stringify([expected, label])
    this.#confusions.set(key, { expected, label, count: (this.#confusions.get(key)?.count ?? 0) + 1 })
  }

  get summary(): Pick<Results['models'][number], 'scores' | 'confusions' | 'unread'> {
    const confusions = [...this.#confusions.values()].sort((a, b) => b.count - a.count)
    const scores = {
      ...Object.fromEntries([...this.#totals].map(([name, { sum, count }]) => [name, sum / (count || 1)])),
      ...(confusions.length > 0 && { 'macro-F1': macroF1(confusions) }),
      ...(this.#ngrams && { 'corpus chrF': chrF(this.#ngrams) }),
    }
    return { scores, confusions, unread: this.unread }
  }
}

/** The mean F1 of the expected labels. An answer that is no label lowers the recall, but is not a class of its own. */
function macroF1(confusions: readonly Confusion[]): number {
  const classes = new Map<string | null, { right: number; named: number }>(
    confusions.map(({ expected }) => [expected, { right: 0, named: 0 }]),
  )
  for (const { expected, label, count } of confusions)
    for (const one of [classes.get(expected), classes.get(label)]) {
      if (one === undefined) continue
      one.named += count
      if (label === expected) one.right += count
    }
  return mean([...classes.values()].map(({ right, named }) => right / named))
}
