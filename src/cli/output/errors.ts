// Prints what went wrong and what to do about it, and chooses the exit code.

import { CommanderError } from 'commander'
import { exitCodes, UserError } from '../../base/user-error.js'
import { storeErrorIn } from '../../peer/store/store-error.js'
import { cleanLines } from '../../views/format/format.js'
import { withRealPaths } from '../help/manual.js'

/** Exit code for a bug in the program. */
const FAULT = 1

/** Prints an error for people to read. @returns the exit code */
export function printError(
  thrown: unknown,
  stderr: { write(text: string): unknown },
  verbose: boolean,
): number {
  const error = storeErrorIn(thrown) ?? thrown
  if (error instanceof CommanderError) return printCommandError(error, stderr)
  if (error instanceof UserError) {
    const text = `error: ${cleanLines(error.message)}\nwhat to do: ${cleanLines(error.remedy)}\n`
    stderr.write(withRealPaths(text))
    if (verbose && error.cause !== undefined) stderr.write(`caused by: ${stackOf(error.cause)}\n`)
    return exitCodes[error.kind]
  }
  const message = error instanceof Error ? `${error.name}: ${error.message}` : String(error)
  stderr.write(`error: unexpected failure: ${cleanLines(message)}\n`)
  stderr.write(
    verbose
      ? `${stackOf(error)}\nwhat to do: this is a bug in skein; please report it with the lines above and the command you ran\n`
      : 'what to do: this is a bug in skein; run the command again with --verbose, and report what it prints\n',
  )
  return FAULT
}

const stackOf = (error: unknown): string =>
  cleanLines(error instanceof Error ? (error.stack ?? error.message) : String(error))

/** commander puts its suggestion in brackets, on a second line. */
function printCommandError(error: CommanderError, stderr: { write(text: string): unknown }): number {
  if (error.exitCode === 0) return 0
  // Help was printed because no subcommand was given.
  if (error.code === 'commander.help') return exitCodes.usage
  const [message, suggestion] = error.message.replace(/^error: /, '').split('\n')
  const hint =
    error.code === 'commander.excessArguments'
      ? 'Put a ticket that spans several lines, or any other argument with spaces, in quotes. '
      : suggestion === undefined
        ? ''
        : `${suggestion.replace(/^\((.*)\)$/, '$1')} `
  stderr.write(`error: ${message}\nwhat to do: ${hint}See \`skein help\` or \`skein help COMMAND\`.\n`)
  return exitCodes.usage
}
