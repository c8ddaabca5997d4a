// The page of a report: a self-contained file with light and dark modes, usable by keyboard and screen reader.

import type { Row } from '../experiments/row.js'
import { legend, tableColumns } from '../experiments/table.js'
import { answersStyle } from './answers.js'
import type { Comparison } from './comparison.js'
import type { Theme } from './draw.js'
import { escaped, scrolled, tableOf } from './html.js'
import type { Setup } from './setup.js'

export interface Figure {
  readonly title: string
  /** An SVG element with the colours of the page. */
  readonly svg: string
}

/** Takes the colours from the page. */
export const pageTheme: Theme = { ink: 'var(--ink)', faint: 'var(--faint)', paper: null }

const style = `
:root { color-scheme: light dark; --ink: #1c1e21; --faint: #d9dce0; --paper: #fff; --shade: #f5f6f8 }
@media (prefers-color-scheme: dark) { :root { --ink: #e6e8eb; --faint: #3d4148; --paper: #17191c; --shade: #212429 } }
body { margin: 0 auto; max-width: 90rem; padding: 1.5rem 1rem; background: var(--paper); color: var(--ink);
  font: 16px/1.5 system-ui, sans-serif; overflow-wrap: anywhere }
h1 { font-size: 1.6rem; margin: 0 0 1rem } h2 { font-size: 1.1rem; margin: 0 0 .75rem }
dl { margin: 0 0 1.5rem; font-size: .9rem } dt { opacity: .7 } dd { margin: 0 }
.setup { display: grid; grid-template-columns: minmax(5rem, max-content) 1fr; gap: .2rem 1.25rem }
.results { display: grid; grid-template-columns: repeat(auto-fill, minmax(9rem, 1fr)); gap: 1rem 1.25rem }
.results dd { font-size: 1.15rem; font-variant-numeric: tabular-nums }
.wide { overflow-x: auto }
table { border-spacing: 0; font-size: .9rem; font-variant-numeric: tabular-nums }
th, td { padding: .35rem .7rem; text-align: right; border-bottom: 1px solid var(--faint); white-space: nowrap }
tr > :first-child { position: sticky; left: 0 } td:first-child { background: var(--paper) }
.words { text-align: left } thead th { font-weight: 600; background: var(--shade) }
.settings tr > :first-child { position: static; white-space: nowrap }
.settings td { white-space: pre-wrap; overflow-wrap: break-word; max-width: 32rem; vertical-align: top }
@media (max-width: 40rem) { .settings tr > * { white-space: normal !important; overflow-wrap: anywhere !important; padding: .35rem .3rem } }
summary { margin: .5rem 0; font-size: .9rem; cursor: pointer }
p { max-width: 60rem; font-size: .9rem; opacity: .8 }
main { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(100%, 26rem), 1fr));
  grid-auto-flow: dense; gap: 2.5rem 2rem; margin-top: 2.5rem }
section { min-width: 0 } svg { display: block; width: 100%; height: auto }
.long { grid-column: 1 / -1 } .long svg { min-width: 44rem; max-width: 72rem }`

/** A plot wider than this, in pixels, gets a row of its own, and scrolls sideways on a phone. */
const widest = 600

export function pageOf(
  name: string,
  setup: Setup,
  rows: readonly Row[],
  figures: readonly Figure[],
  comparison?: Comparison,
  answers = '',
): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escaped(name)}</title>
<style>${style}${answers && answersStyle}</style>
<h1>${escaped(name)}</h1>
<dl class="setup">${Object.entries(setup).map(factOf).join('')}</dl>
${rows.length === 1 ? listOf(rows) : tablesOf(rows)}
<p>${escaped(legend(rows))}${rows.some(({ seeds }) => seeds.length > 1) ? ' The bands in the plots show one standard deviation over the seeds.' : ''}</p>
${comparison === undefined ? '' : differencesIn(comparison)}
${answers}
<main>
${figures.map(figureOf).join('\n')}
</main>
</html>
`
}

const factOf = ([what, text]: [string, string]): string =>
  `<dt>${escaped(what)}</dt><dd>${escaped(text)}</dd>`

function figureOf({ title, svg }: Figure): string {
  const isLong = Number(/ width="([\d.]+)"/.exec(svg)?.[1]) > widest
  return `<section${isLong ? ' class="long"' : ''}><h2>${escaped(title)}</h2>\n<div${isLong ? scrolled(title) : ''}>${svg}</div></section>`
}

const tablesOf = (rows: readonly Row[]): string =>
  `${tableOf('Results', tableColumns(rows, 'main'))}
<details><summary>All columns</summary>${tableOf('All results', tableColumns(rows))}</details>`

/** A single row is shown as a list, as a table would be wider than any screen. */
function listOf(rows: readonly Row[]): string {
  const facts = tableColumns(rows).flatMap(({ title, cells: [text] }) =>
    text === '' ? [] : [`<div>${factOf([title, text])}</div>`],
  )
  return `<dl class="results">${facts.join('')}</dl>`
}

function differencesIn({ subjects, differences, notes }: Comparison): string {
  const columns = [
    { title: 'setting', cells: differences.map(({ key }) => key) },
    ...subjects.map(({ name }, at) => ({ title: name, cells: differences.map(({ values }) => values[at]) })),
  ].map((column) => ({ ...column, isWords: true }))
  const title = 'Settings that differ'
  const table = differences.length === 0 ? '<p>None.</p>' : tableOf(title, columns)
  const warnings = notes.map((note) => `<p><strong>${escaped(note)}</strong></p>`)
  return `${warnings.join('')}<section class="settings"><h2>${title}</h2>${table}</section>`
}
