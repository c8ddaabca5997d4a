// Shows the scores of generated answers in a terminal.
import {
  conclusions,
  exampleTitles,
  headline,
  NO_LABEL,
  scoreColumns,
} from '../../lab/scoring/results-text.js'
import type { Example, Results } from '../../lab/scoring/scoreboard.js'
import { clean, cut } from '../../views/format/format.js'
import { tableLines } from '../../views/terminal/table.js'
import { left, right } from '../output/columns.js'

const shown = { confusions: 5, examples: 2 }
const USUAL_COLUMNS = 120

/** @param next the closing lines, which say where to find more */
export function resultLines(results: Results, next: readonly string[], columns?: number): string[] {
  const { models, examples } = results
  const table = scoreColumns(results)
  const layout = table.map(({ title, cells, isWords }) =>
    (isWords ? left : right)(title, (at: number) => cut(cells[at], 40)),
  )
  const titled = (title: string, lines: readonly string[]) =>
    lines.length === 0
      ? []
      : [title, ...lines.map((line) => cut(`  ${line}`, columns || USUAL_COLUMNS).trimEnd())]
  const confusions = models[0].confusions
    .filter(({ expected, label }) => expected !== label)
    .slice(0, shown.confusions)
    .map(({ expected, label, count }) => `${count} x ${expected} -> ${label ?? NO_LABEL}`)
  const names = ['question', 'expected', ...models.map(({ name }) => name).reverse()]
  const indent = Math.max(...names.map(({ length }) => length)) + 2
  const linesOf = ({ question, expected, answers }: Example) =>
    [question, expected, ...answers.toReversed()].map(
      (text, at) => names[at].padEnd(indent) + (text || '(empty)'),
    )
  const ofKind = (kind: Example['kind']) =>
    titled(
      exampleTitles[kind],
      apart(
        examples
          .filter((one) => one.kind === kind)
          .slice(0, shown.examples)
          .map(linesOf),
      ),
    )
  return apart([
    [headline(results)],
    tableLines([...table[0].cells.keys()], layout, Number.POSITIVE_INFINITY),
    conclusions(results),
    titled('Most frequent confusions (expected -> answered)', confusions),
    ...(['better', 'worse', 'wrong'] as const).map(ofKind),
    next,
  ]).map(clean)
}

const apart = (blocks: readonly (readonly string[])[]): string[] =>
  blocks.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1)
