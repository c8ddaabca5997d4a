// `skein runs [FOLDER]`: lists the runs on this machine, with their states and results.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { span } from '../../views/format/clock.js'
import { clean, cut, loss, percent, safeJson } from '../../views/format/format.js'
import { intervalText } from '../../views/format/numbers.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import { commandLine } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { isRunFolder, runFoldersIn } from '../local-peers.js'
import { type ListedRun, listedRun } from '../run-listing.js'

export function addRuns(program: Command, { io }: CommandContext, exit: (code: ExitCode) => void): void {
  program
    .command('runs')
    .argument('[folder]', 'where to look', '.')
    .summary('lists the runs here, with their states and results')
    .description(
      'Lists the runs in a folder and in its runs/, the latest first. The loss is on the validation set; for a fine-tune, it is that of the best version. A figure of an earlier version is marked, as in (v12).',
    )
    .option('--json', 'prints one JSON document and nothing else; example: --json > runs.json', false)
    .addHelpText('after', '\nExamples:\n  skein runs\n  skein runs /data/experiments --json')
    .action(async (parent: string, { json }: { json: boolean }) => {
      const runs = await runsIn(parent)
      const lines = json ? [safeJson(runs)] : linesOf(runs, io.stdout.columns ?? Number.POSITIVE_INFINITY)
      io.stdout.write(`${lines.join('\n')}\n`)
      exit(0)
    })
}

async function runsIn(parent: string): Promise<readonly ListedRun[]> {
  if (!statSync(parent, { throwIfNoEntry: false })?.isDirectory())
    throw new UserError(
      'storage',
      `${parent} is not a folder`,
      'name the folder that contains your runs, or none to look in this one',
    )
  const folders = isRunFolder(parent) ? [parent] : [parent, join(parent, 'runs')].flatMap(runFoldersIn)
  const runs: ListedRun[] = []
  for (const folder of folders) runs.push(await listedRun(folder))
  return runs.sort((a, b) => b.updated.localeCompare(a.updated))
}

function linesOf(runs: readonly ListedRun[], width: number): readonly string[] {
  if (runs.length === 0) return [`There are no runs here. To start one: ${commandLine(['up'])}`]
  const filled = columns.filter(({ text }) => runs.some((run) => text(run) !== unknown))
  const troubled = runs.filter(({ state }) => ['waiting', 'failed', 'unreadable'].includes(state))
  return [
    ...tableLines(runs, filled, width),
    ...troubled.map(({ folder, reason }) => clean(`${folder}: ${reason}`)),
  ]
}

const unknown = '-'

/** A suffix such as ` (v12)` for a figure that was not measured at the run's latest version. */
const measuredAt = (version: number | undefined, run: ListedRun): string =>
  version === undefined || version === run.version ? '' : ` (v${version})`

const lossText = (run: ListedRun): string =>
  [...new Set([run.firstLoss, run.loss])]
    .flatMap((one) => (typeof one === 'number' ? loss(one) : []))
    .join(' -> ') || unknown

const columns: readonly Column<ListedRun>[] = [
  { title: 'run', align: 'left', spare: 0, text: ({ folder }) => clean(folder) },
  { title: 'state', align: 'left', spare: 0, text: ({ state }) => state },
  {
    title: 'model',
    align: 'left',
    spare: 3,
    text: ({ model = unknown }) => cut(clean(model).replace(/.*\//, ''), 28),
  },
  { title: 'version', align: 'right', spare: 2, text: ({ version }) => String(version ?? unknown) },
  {
    title: 'loss',
    align: 'right',
    spare: 0,
    text: (run) => lossText(run) + measuredAt(run.lossVersion, run),
  },
  {
    title: 'accuracy',
    align: 'right',
    spare: 1,
    text: (run) =>
      run.accuracy === undefined ? unknown : percent(run.accuracy) + measuredAt(run.accuracyVersion, run),
  },
  {
    title: '95 % CI',
    align: 'right',
    spare: 5,
    text: ({ exact }) => (exact === undefined ? unknown : `${intervalText(exact)} of ${exact.of}`),
  },
  {
    title: 'updated',
    align: 'right',
    spare: 4,
    text: ({ updated }) => `${span(Date.now() - Date.parse(updated))} ago`,
  },
]
