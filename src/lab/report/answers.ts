// The part of a report that shows the latest `skein eval --compare`: scores, a confusion matrix, and answers side by side.
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { sum } from '../../base/statistics.js'
import { asJson } from '../../data/chat/values.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { conclusions, exampleTitles, headline, NO_LABEL, scoreColumns } from '../scoring/results-text.js'
import { type Results, resultsSchema } from '../scoring/scoreboard.js'
import { escaped, scrolled, tableOf } from './html.js'

export const answersStyle = `
.answers { margin-top: 2.5rem } .answers p { opacity: 1 } summary { cursor: pointer; font-weight: 600; margin: .75rem 0 }
.examples table { table-layout: fixed; width: 100%; min-width: 40rem } .examples .wide { max-height: 30rem }
.examples td { white-space: pre-wrap; vertical-align: top; unicode-bidi: plaintext }
.answers details tr > :first-child { position: static }
.matrix td, .matrix th { padding: .1rem .4rem; font-weight: 400 } .matrix td { text-align: center }
.matrix thead th { vertical-align: bottom } .matrix span { writing-mode: vertical-rl; rotate: 180deg }`

/** A larger matrix would not fit on a screen. */
const MAX_LABELS = 24

/** Empty if the run has not been compared. */
export async function answersSection(folder: string, title = 'Answers'): Promise<string> {
  const { comparison: path } = runPaths(folder)
  if (!existsSync(path)) return ''
  const { data: results } = resultsSchema.safeParse(asJson(await readFile(path, 'utf8')))
  const body = results
    ? bodyOf(results)
    : '<p>comparison.json is damaged. Run <code>skein eval --compare</code> again.</p>'
  return `<section class="answers"><h2>${escaped(title)}</h2>\n${body}</section>`
}

function bodyOf(results: Results): string {
  const [verdict, ...notes] = conclusions(results).map(escaped)
  return [
    `<p>${escaped(headline(results))}</p>`,
    tableOf('Scores', scoreColumns(results)),
    `<p><strong>${verdict}</strong> ${notes.join(' ')}</p>`,
    ...results.models.map((model, at) => matrixOf(model, at === 0)),
    ...Object.entries(exampleTitles).map(([kind, title]) => examplesOf(results, kind, title)),
  ].join('\n')
}

const folded = (name: string, title: string, isOpen: boolean, html: string): string =>
  `<details class="${name}"${isOpen ? ' open' : ''}><summary>${escaped(title)}</summary>${html}</details>`

function examplesOf({ examples, models }: Results, kind: string, title: string): string {
  const rows = examples.filter((one) => one.kind === kind)
  if (rows.length === 0) return ''
  const columns = [
    { title: 'question', cells: rows.map(({ question }) => question) },
    { title: 'expected', cells: rows.map(({ expected }) => expected) },
    ...models
      .map(({ name }, at) => ({ title: name, cells: rows.map(({ answers }) => answers[at] ?? '') }))
      .reverse(),
  ].map((column) => ({ ...column, isWords: true }))
  return folded(
    'examples',
    `${title} (${rows.length} shown)`,
    ['better', 'worse'].includes(kind),
    tableOf(title, columns),
  )
}

function matrixOf({ name, confusions }: Results['models'][number], isOpen: boolean): string {
  if (confusions.length === 0) return ''
  const errors = confusions.filter(({ expected, label }) => expected !== label)
  const all = new Set(
    [...errors, ...confusions].flatMap(({ expected, label }) => [expected, label ?? expected]),
  )
  const labels = [...all].slice(0, MAX_LABELS).sort()
  const others = all.size > labels.length ? ['(other labels)'] : []
  const columns = [...labels, ...others, NO_LABEL]
  const columnOf = (label: string | null) =>
    label === null ? NO_LABEL : labels.includes(label) ? label : others[0]
  const rows = labels.map((wanted) => {
    const own = confusions.filter(({ expected }) => expected === wanted)
    const counts = columns.map((column) =>
      sum(own.map(({ label, count }) => (columnOf(label) === column ? count : 0))),
    )
    const cells = counts.map((count, at) => {
      const colour = `${columns[at] === wanted ? '0 114 178' : '213 94 0'} / ${(0.1 + (0.45 * count) / sum(counts)).toFixed(2)}`
      return count === 0 ? '<td></td>' : `<td style="background: rgb(${colour})">${count}</td>`
    })
    return `<tr><th scope="row">${escaped(wanted)}</th>${cells.join('')}</tr>`
  })
  const head = columns.map((label) => `<th scope="col"><span>${escaped(label)}</span></th>`).join('')
  const table = `<table><thead><tr><th>expected ↓ answered →</th>${head}</tr></thead><tbody>${rows.join('')}</tbody></table>`
  const title = `Confusion matrix: ${name}${others.length > 0 ? ` (the ${labels.length} most confused of ${all.size} labels)` : ''}`
  return folded('matrix', title, isOpen, `<div${scrolled(title)}>${table}</div>`)
}
