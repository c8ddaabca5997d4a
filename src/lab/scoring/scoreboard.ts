// Adds up the scores of one model, or of two on the same questions, in memory that does not grow with their number.
import * as z from 'zod'
import { mean } from '../../base/statistics.js'
import { cut } from '../../views/format/format.js'
import { metricNames } from './metric-names.js'
import type { Judgement, Metric } from './metrics.js'
import { differenceSchema, PairedScores } from './paired.js'
import { chrF, type NgramCounts } from './text-scores.js'

const limits = { examplesOfEachKind: 25, characters: 2_000, scoreNames: 100 }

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
        scores: z.record(z.string(), z.number()),
        /** The cells of the confusion matrix that are not 0, the largest first. */
        confusions: z.array(
          z.object({ expected: z.string(), label: z.string().nullable(), count: z.number() }),
        ),
      }),
    )
    .min(1),
  difference: differenceSchema.optional(),
  examples: z.array(exampleSchema),
})
export type Results = z.infer<typeof resultsSchema>
export type Confusion = Results['models'][number]['confusions'][number]

export class Scoreboard {
  count = 0
  readonly tallies: Tally[] = []
  readonly examples: Example[] = []
  readonly paired = new PairedScores()

  constructor(private readonly metric: Metric) {}

  /** @param answers one for each model @returns their main scores */
  add(question: string, expected: string, answers: readonly string[]): number[] {
    this.count++
    const scores = answers.map((answer, side) => {
      const judgement = this.metric.judge(answer, expected)
      this.tallies[side] ??= new Tally()
      this.tallies[side].add(expected, judgement)
      return Number(judgement.scores[0][1])
    })
    const [own, other = own] = scores
    // Equal scores may differ in their last bits.
    const gain = Number((own - other).toFixed(12))
    this.paired.add(gain)
    const kind = gain > 0 ? 'better' : gain < 0 ? 'worse' : own < 1 ? 'wrong' : 'right'
    const short = (text: string) => cut(text, limits.characters)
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
  readonly #totals = new Map<string, { sum: number; count: number }>()
  readonly #confusions = new Map<string, Confusion>()
  #ngrams: NgramCounts | undefined

  add(expected: string, { scores, label, ngrams }: Judgement): void {
    for (const [name, score] of scores) {
      const { sum, count } = this.#totals.get(name) ?? { sum: 0, count: 0 }
      if (count > 0 || this.#totals.size < limits.scoreNames)
        this.#totals.set(name, { sum: sum + Number(score), count: count + 1 })
    }
    this.#ngrams = ngrams?.map((counts, n) => counts.map((count, i) => count + (this.#ngrams?.[n][i] ?? 0)))
    if (label === undefined) return
    const key = JSON.stringify([expected, label])
    this.#confusions.set(key, { expected, label, count: (this.#confusions.get(key)?.count ?? 0) + 1 })
  }

  get summary(): Pick<Results['models'][number], 'scores' | 'confusions'> {
    const confusions = [...this.#confusions.values()].sort((a, b) => b.count - a.count)
    const scores = {
      ...Object.fromEntries([...this.#totals].map(([name, { sum, count }]) => [name, sum / count])),
      ...(confusions.length > 0 && { 'macro-F1': macroF1(confusions) }),
      ...(this.#ngrams && { 'corpus chrF': chrF(this.#ngrams) }),
    }
    return { scores, confusions }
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
