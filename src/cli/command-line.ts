// Builds command lines that users can copy, to resume a run or as suggestions for what to do next.

import { basename, isAbsolute, relative } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Command } from 'commander'
import { quoted } from '../base/node/shell.js'
import { columnKeys, type DataLayout, withoutLayout } from '../protocol/swarmfile/data-layout.js'
import type { RunOptions } from './options/run-options.js'

/** The model that suggested commands fine-tune. It is small enough for any machine. */
export const exampleModel = 'hf://HuggingFaceTB/SmolLM2-135M-Instruct'

/**
 * How to call this program: `skein`, `npx skein` if it is installed in the current folder or was called with npx, or
 * `node` with its script.
 */
export function programName(argv: readonly string[] = process.argv, env = process.env): string {
  const script = argv[1] ?? 'skein'
  const path = relative('', script)
  const isOutside = path.startsWith('..') || isAbsolute(path)
  // On Windows, the launcher that npm creates calls the script by its installed path.
  if (basename(script) === 'skein' || /[\\/]node_modules[\\/]skein[\\/]/.test(script))
    return env.npm_command === 'exec' || !isOutside ? 'npx skein' : 'skein'
  return `node ${quoted(isOutside ? script : path)}`
}

/** `skein COMMAND ARGS...`, quoted for the shell. */
export const commandLine = (args: readonly string[], program = programName()): string =>
  [program, ...args.map((text) => quoted(text))].join(' ')

/** The arguments that would give a command the same options again. */
export function argumentsFor({ options }: Pick<Command, 'options'>, values: object): string[] {
  const given = new Map<string, unknown>(Object.entries(values))
  return options.flatMap((option) => {
    const [name, value] = [`--${option.name()}`, given.get(option.attributeName())]
    if (option.negate || value === undefined || isDeepStrictEqual(value, option.defaultValue)) return []
    return option.isBoolean() ? [name] : [value].flat().flatMap((each) => [name, String(each)])
  })
}

/** The command as it was typed, for a new run on other columns. Its `--out` is taken by now. */
export const commandWithColumns = (command: Command) => (layout: DataLayout) => {
  const options = { ...withoutLayout(command.opts(), columnKeys), ...layout, out: undefined }
  return commandLine([command.name(), ...command.args, ...argumentsFor(command, options)])
}

/** The end of a command line: the user's program, if there is one. */
export const afterMark = ({ command }: Pick<RunOptions, 'command'>): readonly string[] =>
  command === undefined ? [] : ['--', ...command]

/** A command that runs peers, as the user entered it. */
export interface Invocation<Options = RunOptions> {
  readonly command: Pick<Command, 'name' | 'options'>
  /** Arguments before the options. */
  readonly operands: readonly string[]
  readonly options: Options
}

/**
 * The command that resumes a stopped run from its folder, which stores the original options. If nothing was stored yet,
 * this is the original command.
 *
 * @param told arguments that are not stored in the folder
 * @param folder null if there is nothing to resume
 */
export function resumeCommand(
  { command, operands, options }: Invocation,
  told: readonly string[],
  folder: string | null,
): string {
  const line = (args: readonly string[]) => commandLine([command.name(), ...args, ...afterMark(options)])
  if (folder === null) return line([...operands, ...argumentsFor(command, { ...options, resume: false })])
  const { json, follow, web, webAt, link, linkAt } = options
  const shown = argumentsFor(command, { json, follow, web, webAt, link, linkAt })
  return line([...told, '--resume', '--out', folder, ...shown])
}
