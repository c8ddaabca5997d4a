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
import type { CommandContext } from '../context.js'
import { isRunFolder, runFoldersIn } from '../local-peers.js'
import { left, right } from '../output/columns.js'
import { type ListedRun, listedRun } from '../run-listing.js'

export function addRuns(program: Command, { io }: CommandContext): void {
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
  left('run', ({ folder }) => clean(folder)),
  left('state', ({ state }) => state),
  left('model', ({ model = unknown }) => cut(clean(model).replace(/.*\//, ''), 28), 3),
  right('version', ({ version }) => String(version ?? unknown), 2),
  right('loss', (run) => lossText(run) + measuredAt(run.lossVersion, run)),
  right(
    'accuracy',
    (run) =>
      run.accuracy === undefined ? unknown : percent(run.accuracy) + measuredAt(run.accuracyVersion, run),
    1,
  ),
  right(
    '95 % CI',
    ({ exact }) => (exact === undefined ? unknown : `${intervalText(exact)} of ${exact.of}`),
    5,
  ),
  right('updated', ({ updated }) => `${span(Date.now() - Date.parse(updated))} ago`, 4),
]
