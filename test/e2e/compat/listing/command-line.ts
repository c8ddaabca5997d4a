// Lists the commands that the help shows, and their flags and arguments with choices and defaults.

import { PassThrough } from 'node:stream'
import type { Argument, Command, Option } from 'commander'
import { UserError } from '../../../../src/base/user-error.js'
import { Io } from '../../../../src/cli/io.js'
import { buildProgram } from '../../../../src/cli/program.js'

/** @param stored the stored list, whose choices are tried even if the help no longer mentions them */
export async function commandLineInterfaces(stored: readonly string[]): Promise<string[]> {
  const silent = new PassThrough() as unknown as NodeJS.WriteStream
  const unused = () => Promise.reject(new Error('no command is run'))
  const context = { io: new Io(silent, silent, {}), script: '', loadPeer: unused, loadTrial: unused }
  const released = stored.map((line) => /^(.*) takes "(.*)"$/.exec(line)).filter((match) => match !== null)
  const valuesOf = (name: string, input: Option | Argument): string[] => {
    const known = released.filter(([, owner]) => owner === name).map(([, , choice]) => choice)
    const usual = defaultOf(input)
    return [
      ...choicesOf(input, known).map((choice) => `${name} takes "${choice}"`),
      ...(usual === undefined ? [] : [`${name} defaults to ${usual}`]),
    ]
  }
  const list = (command: Command, words: string): string[] => [
    `command ${words}`,
    ...command.options.flatMap((option) => {
      if (option.hidden) return []
      const name = `flag ${words} ${option.long}`
      return [
        name,
        ...(option.short ? [`flag ${words} ${option.short}`] : []),
        ...(option.required ? [] : [`${name} takes nothing`]),
        ...(option.required || option.optional ? [`${name} takes a value`, ...valuesOf(name, option)] : []),
      ]
    }),
    ...command.registeredArguments.flatMap((argument, i) => {
      const name = `argument ${words} ${i + 1}`
      return [name, ...(argument.required ? [] : [`${name} takes nothing`]), ...valuesOf(name, argument)]
    }),
    ...command
      .createHelp()
      .visibleCommands(command)
      .filter((sub) => !['help', 'bench'].includes(sub.name()))
      .flatMap((sub) => list(sub, `${words} ${sub.name()}`)),
  ]
  return list(await buildProgram([], context, () => {}), 'skein')
}

/** A default that is applied after parsing is taken from the help, if that gives a single value. */
function defaultOf({
  defaultValue = [],
  defaultValueDescription,
  description,
}: Option | Argument): string | undefined {
  return defaultValueDescription ?? (String(defaultValue) || /\(default: (\S+)\)/.exec(description)?.[1])
}

/** Most choices are known only to a parser, so it is offered every word of its help and of its error message. */
function choicesOf({ parseArg, description }: Option | Argument, known: readonly string[]): string[] {
  const refusalOf = (text: string): string | null => {
    try {
      parseArg?.(text, [])
      return null
    } catch (error) {
      return error instanceof UserError ? error.remedy : String(error)
    }
  }
  const refusal = refusalOf('anything')
  const words = refusal === null ? [] : (`${refusal} ${description}`.match(/\b[a-z][\w-]*/g) ?? [])
  return [...new Set([...known, ...words])].filter((word) => refusalOf(word) === null)
}
