// The options that `up`, `peer` and `join` share, each with an example.

import { type Command, InvalidArgumentError, Option } from 'commander'
import { computeThreads } from '../../base/node/compute-threads.js'
import { keysOf } from '../../base/records.js'
import {
  commonOptions,
  type OptionName,
  type OptionRow,
  optionTable,
  type ParsedOptions,
  whole,
} from '../../peer/options/table.js'
import { assignment } from '../../protocol/swarmfile/assignments.js'
import { type DataLayout, layoutAssignments, layoutKeys } from '../../protocol/swarmfile/data-layout.js'
import { addWebOptions, type WebOptions } from '../supervisor/live-page.js'

export interface RunOptions extends ParsedOptions, Omit<WebOptions, 'link'> {
  readonly out?: string
  readonly seed?: number
  readonly set: readonly string[]
  readonly json: boolean
  readonly follow?: boolean
  readonly verbose: boolean
  readonly ticket?: string
  /** What follows `--`. */
  readonly command?: readonly string[]
}

/** Adds the options of a command that runs peers. */
export function addRunOptions(command: Command): Command {
  addWebOptions(addEngineOptions(command))
  command.usage(`${command.usage()} [-- program]`)
  return addOptions(command, keysOf(commonOptions))
    .option(
      '--out <dir>',
      'run folder for checkpoints and events.jsonl; example: --out runs/first (default: runs/NAME, then runs/NAME-2, ...)',
    )
    .option(
      '--seed <n>',
      'seed for initial parameters, data order and random choices, short for --set run.seed=N; example: --seed 7',
      wholeNumber(0),
    )
    .option(
      '--set <key=value>',
      'sets any key of the swarm file, with list items numbered from 0; may be repeated; example: --set run.localSteps=50 --set peers.1.slowdown=2',
      collect,
      [],
    )
    .addOption(optionFor('psk'))
    .addOption(optionFor('resume'))
    .option('--follow', 'also prints the output of your own program; example: --follow -- python train.py')
    .option('--json', 'prints only events, one JSON object per line; example: --json > events.jsonl', false)
}

export const addOptions = (command: Command, names: readonly OptionName[]): Command =>
  names.reduce((all, name) => all.addOption(optionFor(name)), command)

/** Adds the options that say how the files of a dataset are read. */
export const addLayoutOptions = (command: Command): Command => addOptions(command, layoutKeys)

/** @param changes what differs for this command */
export function optionFor(name: OptionName, changes: Partial<OptionRow> = {}): Option {
  const { argument, help, parse, unset }: OptionRow = { ...optionTable[name], ...changes }
  const flag = `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
  if (argument === undefined) return new Option(flag, help).default(unset)
  const option = new Option(`${flag} <${argument}>`, help).default(unset)
  const one = asArgument(parse)
  if (!Array.isArray(unset)) return option.argParser(one)
  return option.argParser((text, before: readonly unknown[]) => [...before, one(text)])
}

/** Lets commander name the option whose value is refused. */
export const asArgument =
  <Value>(parse: (text: string) => Value) =>
  (text: string): Value => {
    try {
      return parse(text)
    } catch (error) {
      throw error instanceof RangeError ? new InvalidArgumentError(error.message) : error
    }
  }

/** Adds `--engine` and `--device`. */
export function addEngineOptions(command: Command, usual = optionTable.engine.unset): Command {
  return command.addOption(optionFor('engine', { unset: usual })).addOption(optionFor('device'))
}

/** `--threads` for a command that runs one model. */
export const threadsOption = (): Option =>
  optionFor('threads', {
    help: 'compute threads; example: --threads 2 (default: the physical performance cores)',
  })

/** Adds the options that say when the run ends. */
export const addDeadlineOptions = (command: Command): Command =>
  addOptions(command, ['for', 'until', 'stopAfter'])

/** Adds `--bootstrap`. */
export function addBootstrap(command: Command): Command {
  return command.option(
    '--bootstrap <address>',
    'multiaddr of a peer to connect to, or a ticket; may be repeated; example: --bootstrap /ip4/192.168.0.7/tcp/4001',
    collect,
    [],
  )
}

/** Adds `--ticket`. */
export function addTicket(command: Command): Command {
  return command.option(
    '--ticket <ticket>',
    'ticket of the run to join, as printed by its peers or by `skein ticket`; example: --ticket skein1...',
  )
}

/** Collects a repeatable option. */
export const collect = (text: string, before: readonly string[]): string[] => [...before, text]

/** Parses a whole number of at least `least`, and at most `most` if given. */
export const wholeNumber = (least: number, most?: number) => asArgument(whole(least, most))

/** @param range completes "Expected a number" */
export const numberIn = (range: string, isInRange: (value: number) => boolean) => (text: string) => {
  const value = Number(text)
  if (text.trim() !== '' && Number.isFinite(value) && isInRange(value)) return value
  throw new InvalidArgumentError(`Expected a number ${range}.`)
}

export const positiveNumber = numberIn('above 0', (value) => value > 0)

/**
 * Expands `--seed`, the columns and a command to assignments. Explicit `--set` options come later and take precedence.
 */
export function assignmentsOf({
  seed,
  command,
  set,
  ...layout
}: DataLayout & Pick<RunOptions, 'seed' | 'command' | 'set'>): readonly string[] {
  const ofLoop =
    command === undefined ? [] : [assignment('run.model', { kind: 'loop' }), assignment('run.apart', null)]
  return [
    ...ofLoop,
    ...(seed === undefined ? [] : [assignment('run.seed', seed)]),
    ...layoutAssignments(layout),
    ...set,
  ]
}

/** Number of compute threads for each peer if several share this machine. */
export function threadsFor(asked: number | undefined, localPeers: number): number {
  return asked ?? Math.max(1, Math.floor(computeThreads() / Math.max(1, localPeers)))
}
