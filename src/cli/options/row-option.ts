// The option `--row`, which makes a single run of one row of a sweep. It is short for values of `--set`, so run folders
// and child processes need not know about it.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { quoted } from '../../base/node/shell.js'
import { UserError } from '../../base/user-error.js'
import type { Row } from '../../lab/experiments/row.js'
import { openSwarmFile } from '../../peer/options/swarm-source.js'
import { assignment, keyOf, type SwarmKey, sets } from '../../protocol/swarmfile/assignments.js'
import { problemsOf } from '../../protocol/swarmfile/issues.js'
import { fromRow } from '../../protocol/swarmfile/overrides.js'
import { type SweepConfig, sweepSchema } from '../../protocol/swarmfile/schema.js'
import {
  type Change,
  changesOf,
  hasAll,
  rowName,
  type Setting,
  settingsOf,
  withTimedBatches,
} from '../../protocol/swarmfile/sweep.js'
import { commandLine } from '../command-line.js'
import type { FromOption } from './from-option.js'
import type { RunOptions } from './run-options.js'

type RowOptions = FromOption & Partial<RunOptions> & Pick<RunOptions, 'set'> & { readonly row?: string }

export const addRowOption = (command: Command): Command =>
  command
    .option(
      '--row <name>',
      "one row of the file's sweep: its value on each axis, separated by commas; example: --row very,dn-dylu",
    )
    .hook('preAction', () => {
      const { row, ...options } = command.opts<RowOptions>()
      if (row === undefined) return
      const [file] = command.args
      if (file === undefined)
        throw new UserError(
          'usage',
          '--row needs a swarm file with a sweep',
          'name the file, or leave --row out: a resumed run remembers its row',
        )
      command
        .setOptionValueWithSource('set', rowAssignments(file, row, options), 'cli')
        .setOptionValue('row', undefined)
    })

/** The user's own assignments come last, and win. @throws UserError if there is no such row, or it lacks a value */
export function rowAssignments(file: string, row: string, options: RowOptions): readonly string[] {
  const { name, sweep } = sweepIn(file, options.set.filter(isOfSweep))
  const setting = settingNamed(row, settingsOf(sweep))
  const own = options.set.filter((assignment) => !isOfSweep(assignment))
  const replaced = [
    ...own.map(keyOf),
    ...(options.for != null || options.until != null ? ['run.stop'] : []),
    ...(options.seed === undefined ? [] : ['run.seed']),
    ...(options.from === undefined ? [] : ['run.warmStart']),
  ]
  const isKept = (key: string) => !replaced.some((other) => `${key}.`.startsWith(`${other}.`))
  const changes = changesOf(sweep, setting).filter(({ key }) => isKept(key))
  const open = changes.filter(({ wanted }) => wanted.kind !== 'value').map(({ key }) => key)
  // Peers that join or resume have the model from their run.
  const needsStart = sweep.warmStart !== undefined && options.ticket === undefined && !options.resume
  if (needsStart && isKept('run.warmStart') && !changes.some(({ key }) => key === 'run.warmStart'))
    open.push('run.warmStart')
  if (open.length > 0) throw undecided(file, join('runs', name), setting, open, changes)
  return [
    'sweep=null',
    assignment('name', `${name}-${rowName(setting)}`.replace(/[^a-z0-9]+/gi, '-').slice(0, 32)),
    ...changes.flatMap(({ key, wanted }) =>
      wanted.kind === 'value' ? [fromRow(assignment(key as SwarmKey, wanted.value), rowName(setting))] : [],
    ),
    ...(isKept('run.seed') ? [assignment('run.seed', sweep.seeds[0])] : []),
    ...own,
  ]
}

const isOfSweep = sets('sweep')

/** The rest of the file is checked later, as it may need the model of `--from`. */
function sweepIn(
  file: string,
  set: readonly string[],
): { readonly name: string; readonly sweep: SweepConfig } {
  const document = openSwarmFile(file).with(set)
  const { name, sweep: written = {} } = document.value
  const { error } = sweepSchema.safeParse(written, { reportInput: true })
  document.refuseIfAny(
    error?.issues.flatMap((issue) => problemsOf({ ...issue, path: ['sweep', ...issue.path] })) ?? [],
  )
  const sweep = withTimedBatches(sweepSchema.parse(written), document.value)
  if (Object.keys(sweep.vary).length === 0)
    throw new UserError('usage', `--row: ${file} has no sweep with rows`, 'leave --row out')
  return { name: String(name), sweep }
}

function settingNamed(row: string, settings: readonly Setting[]): Setting {
  const tight = (name: string) => name.replace(/\s*,\s*/g, ',')
  const found = settings.find((setting) => tight(rowName(setting)) === tight(row))
  if (found !== undefined) return found
  const names = settings.map((setting) => `\n  --row ${quoted(rowName(setting))}`)
  throw new UserError('usage', `the sweep has no row ${row}`, `choose one of:${names.join('')}`)
}

/** Other hosts do not have the lab's folder, so its choices go on the command line. */
function undecided(
  file: string,
  lab: string,
  setting: Setting,
  keys: readonly string[],
  changes: readonly Change[],
): UserError {
  const trial = trialOf(lab, setting)
  const valueFor = (key: string) => {
    if (trial !== null)
      return key.split('.').reduce<unknown>((value, part) => Object(value)[part], trial) ?? null
    const wanted = changes.find((change) => change.key === key)?.wanted
    return wanted?.kind === 'tune' ? wanted.grid[0] : null
  }
  const options = keys.map((key) => `--set ${quoted(assignment(key as SwarmKey, valueFor(key)))}`).join(' ')
  return new UserError(
    'usage',
    `the row ${rowName(setting)} takes ${keys.join(' and ')} from other runs of its sweep`,
    trial === null
      ? `run ${commandLine(['lab', file])} first, and this command then prints the values; or do without those runs: ${options}`
      : `add what the lab in ${lab} used: ${options}`,
  )
}

/** The swarm file of the row's first run; null if the lab has none. */
function trialOf(lab: string, setting: Setting): unknown {
  const read = (path: string) => (existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : null)
  const rows: readonly Row[] = read(join(lab, 'rows.json'))?.rows ?? []
  const row = rows.find(({ settings }) => hasAll(settings, setting))
  return row === undefined ? null : read(join(lab, 'trials', `${row.runs[0]}.json`))
}
