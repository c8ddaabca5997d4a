// Writes the report of a lab, a run or several: a self-contained page, and its plots and curves as files.

import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { sourceMetric } from '../../peer/history/tensorboard-format.js'
import { writeFileAtomically } from '../../peer/store/atomic.js'
import { writeOutput } from '../../peer/store/output.js'
import { type Amount, amounts } from '../experiments/curve.js'
import type { Row } from '../experiments/row.js'
import { markdownTable } from '../experiments/table.js'
import { answersSection } from './answers.js'
import {
  type Chart,
  lossChart,
  type Mark,
  type Series,
  stalenessChart,
  timelineChart,
  topologyChart,
} from './charts.js'
import type { Comparison } from './comparison.js'
import { csvOf, writeEvents } from './curve-files.js'
import { pngOf, printTheme, svgOf } from './draw.js'
import { lossLine } from './losses.js'
import { type Figure, pageOf, pageTheme } from './page.js'
import { stalenessShares } from './rounds.js'
import { commonSetup, type Setup } from './setup.js'
import { speedupChart, speedupsOf } from './speedup-chart.js'
import { readSubjects, type Subject } from './subjects.js'

export interface ReportFiles {
  readonly page: string
  readonly plots: string
  /** The table of the page, in Markdown. */
  readonly table: string
  readonly csv: string
  readonly tensorboard: string
}

/**
 * @param about the folder of a lab or a run, complete or not, or a comparison
 * @param out folder for the report; created if it does not exist
 * @param progress called with the share of plots drawn, from 0 to 1
 * @throws UserError if there is nothing to report on, or if files of the user are in the way
 */
export async function writeReport(
  about: string | Comparison,
  out: string,
  progress: (share: number) => void = () => {},
): Promise<ReportFiles> {
  const comparison = typeof about === 'string' ? undefined : about
  const { name, subjects } = typeof about === 'string' ? await readSubjects(about) : about
  const rows = subjects.map(({ row }) => row)
  const setup = (comparison ? sharedSetup : commonSetup)(subjects.map((subject) => subject.setup))
  const charts = chartsOf(subjects)
  const files = new Map<string, string | Uint8Array>()
  const figures: Figure[] = []
  for (const chart of charts) {
    const svg = await svgOf(chart, printTheme)
    files.set(join('plots', `${chart.name}.svg`), svg)
    files.set(join('plots', `${chart.name}.png`), pngOf(svg))
    figures.push({ title: chart.title, svg: await svgOf({ ...chart, title: '' }, pageTheme) })
    progress(figures.length / charts.length)
    // Drawing blocks the thread, so other tasks get a turn between plots.
    await setImmediate()
  }
  files.set('table.md', markdownTable(rows)).set('curves.csv', csvOf(subjects))
  const answers = await Promise.all(
    typeof about === 'string'
      ? [answersSection(about)]
      : about.folders.map((folder) => answersSection(folder, `Answers of ${folder}`)),
  )
  files.set('report.html', pageOf(name, setup, rows, figures, comparison, answers.join('')))
  await writeOutput({ folder: out, name: 'report', option: '--out' }, async (draft) => {
    await mkdir(join(draft, 'plots'))
    for (const [file, content] of files) await writeFileAtomically(join(draft, file), [Buffer.from(content)])
  })
  const names = ['report.html', 'plots', 'table.md', 'curves.csv', 'tensorboard']
  const [page, plots, table, csv, tensorboard] = names.map((file) => join(out, file))
  await writeEvents(subjects, tensorboard)
  return { page, plots, table, csv, tensorboard }
}

/** A comparison has a table for the rest. */
const sharedSetup = ([first, ...others]: readonly Setup[]): Setup =>
  Object.fromEntries(
    Object.entries(first).filter(([fact, text]) => others.every((setup) => setup[fact] === text)),
  )

function chartsOf(subjects: readonly Subject[]): readonly Chart[] {
  const rows = subjects.map(({ row }) => row)
  const words = labelsOf(rows)
  const speedups = speedupsOf(rows)
  const each = <What>(of: (subject: Subject) => What): readonly Series<What>[] =>
    subjects.map((subject, at) => ({ ...words[at], of: of(subject) }))
  const isOwnAccount = subjects.some((subject) => subject.isOwnAccount)
  const unvalidated = subjects.filter((subject) => subject.isTrainingLoss).length
  // The size of a contribution is recorded only on the machine that made it.
  const knowsBytes = subjects.every(
    ({ measures }) => measures[0].curve.length < 2 || measures[0].curve.some(({ bytes }) => bytes > 0),
  )
  const lossBy = (amount: Amount) =>
    lossChart(
      each(({ measures }) => lossLine(measures, amount)),
      amount,
      marksOf(subjects, amount),
      unvalidated === 0 ? undefined : unvalidated === subjects.length ? 'training loss' : 'loss',
    )
  return [
    ...(speedups.length > 0 ? [speedupChart(speedups)] : []),
    ...amounts.filter((amount) => amount !== 'bytes' || knowsBytes).map(lossBy),
    ...(subjects.some(({ curves }) => curves[0].sources.length > 0) ? [sourceChart(subjects)] : []),
    ...(isOwnAccount ? [] : [stalenessChart(each(({ rounds }) => stalenessShares(rounds)))]),
    ...subjects.flatMap(({ rounds, row }, at) => {
      const { method, panel } = words[at]
      // One panel is enough to see how methods differ. In the last one, devices usually differ most.
      if (panel !== words[words.length - 1].panel) return []
      const whose = [panel, method, `seed ${row.seeds[0]}`].filter((part) => part !== '').join(', ')
      return [timelineChart(`timeline-${at + 1}`, whose, rounds)]
    }),
    ...layoutsOf(isOwnAccount ? [] : subjects).map(({ topology, name }, at, all) => {
      const chart = topologyChart(topology)
      return all.length > 1
        ? { ...chart, name: `topology-${at + 1}`, title: `${name}: ${chart.title}` }
        : chart
    }),
  ]
}

/** The stages of a single run, by their numbers. Those of several runs could not be told apart. */
const marksOf = ([{ curves }, ...others]: readonly Subject[], amount: Amount): Mark[] =>
  others.length > 0
    ? []
    : curves[0].changes.map(({ point, stage }) => ({ x: point[amount], label: `${stage}` }))

/** A panel for each subject, with the losses of its first seed. */
function sourceChart(subjects: readonly Subject[]): Chart {
  const lines = subjects.flatMap(({ name, curves: [{ sources, points }] }) =>
    sources.map((source) => ({
      ...{ method: source, panel: name },
      of: points.flatMap(({ tokens: x, metrics }) => {
        const mean = metrics[sourceMetric(source)]
        return mean === undefined ? [] : { x, mean, low: mean, high: mean }
      }),
    })),
  )
  return {
    ...lossChart(lines, 'tokens', marksOf(subjects, 'tokens')),
    name: 'loss-by-source',
    title: 'Validation loss of each source',
  }
}

/** One subject for each distribution of peers over clusters. */
const layoutsOf = (subjects: readonly Subject[]): readonly Subject[] => {
  const places = ({ topology }: Subject) =>
    topology.peers.map(({ name, cluster }) => `${name} ${cluster}`).join()
  return subjects.filter((subject, at) => subjects.findIndex((one) => places(one) === places(subject)) === at)
}

/**
 * Labels for the plots. Lines stand for methods or, if there is only one, for the values of the last axis that varies.
 * Panels stand for the combinations of all other axes that vary.
 */
export function labelsOf(
  rows: readonly Row[],
): readonly { readonly method: string; readonly panel: string }[] {
  const varying = Object.keys(rows[0].settings).filter(
    (axis) => new Set(rows.map(({ settings }) => settings[axis])).size > 1,
  )
  const lines = varying.includes('method') ? 'method' : varying.at(-1)
  const others = varying.filter((axis) => axis !== lines)
  return rows.map(({ method, settings }) => ({
    method: lines === undefined ? method : settings[lines],
    panel: others.map((axis) => `${axis} ${settings[axis]}`).join(', '),
  }))
}
