// Puts the results of an evaluation into words, for the terminal and the report.
import { several } from '../../views/format/format.js'
import { answerKinds } from './metric-names.js'
import type { Example, Results } from './scoreboard.js'

export const NO_LABEL = '(no label)'

export const headline = ({ model, corpus, answers, metric }: Results): string =>
  `${model} on ${several(answers, 'question')} of ${corpus}, scored as ${answerKinds[metric]} (--metric ${metric})`

const points = (share: number): string => `${share > 0 ? '+' : ''}${(100 * share).toFixed(1)}`

/** A table with a row for each score. */
export function scoreColumns({ models }: Results): { title: string; cells: string[]; isWords: boolean }[] {
  const [own, other] = models
  const names = Object.keys(own.scores)
  const column = (title: string, cellOf: (name: string) => string) => ({
    title,
    cells: names.map(cellOf),
    isWords: false,
  })
  return [
    { title: 'score', cells: names, isWords: true },
    ...models
      .toReversed()
      .map(({ name, scores }) => column(name, (score) => `${(100 * scores[score]).toFixed(1)} %`)),
    ...(other ? [column('difference', (name) => points(own.scores[name] - other.scores[name]))] : []),
  ]
}

/** The verdict, followed by what a reader has to know to trust it. */
export const conclusions = (results: Results): string[] => [
  ...verdictOf(results),
  ...results.models.flatMap(({ name, instruction, truncated }) => [
    ...(instruction
      ? [
          `The base was ${results.metric === 'labels' ? 'told the labels' : 'shown the format'} with each question.`,
        ]
      : []),
    ...(truncated > 0
      ? [
          `${several(truncated, 'answer')} of ${subject(name)} did not end within the limit; --length raises it.`,
        ]
      : []),
  ]),
]

export const sideNames = { tuned: 'fine-tune', base: 'base' }
const subject = (name: string, article = 'the'): string =>
  Object.values(sideNames).includes(name) ? `${article} ${name}` : name

function verdictOf({ models: [own, other], difference, metric }: Results): string[] {
  if (difference === undefined || other === undefined) return []
  const { verdict, mean, better, worse, confidenceInterval } = difference
  const [score] = Object.keys(own.scores)
  if (verdict === 'same')
    return [
      `No difference in "${score}": both models score the same on every question.`,
      ...(own.scores[score] === 0 && metric !== 'chrf'
        ? ['Neither got any answer right; --metric chrf gives partial credit.']
        : []),
    ]
  const [low, high] = confidenceInterval.map(points)
  const claim =
    verdict === 'unclear'
      ? 'The test set is too small to tell which model is better'
      : `${subject(own.name, 'The')} is ${verdict} than ${subject(other.name)}`
  // Differences that are all equal have no variance to estimate an interval from.
  const interval = low === high ? '' : ` (95 % CI ${low} to ${high})`
  return [
    `${claim}: ${points(mean)} points in "${score}"${interval}.`,
    `${several(better, 'answer')} got better, and ${worse} got worse.`,
  ]
}

export const exampleTitles: Readonly<Record<Example['kind'], string>> = {
  better: 'Answers that got better',
  worse: 'Answers that got worse',
  wrong: 'Answers that miss the expected one',
  right: 'Answers that both got right',
}
