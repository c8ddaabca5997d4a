// The user's program after `--`. A run folder remembers it, but may come from anyone, so it is never run from there.
import { UserError } from '../../base/user-error.js'
import { commandLine } from '../command-line.js'
import type { SavedOptions } from '../launch/saved-options.js'

const takers = ['up', 'peer', 'join']

/** Splits a command line at its first `--`, if it starts peers. @throws UserError if nothing follows */
export function splitAtMark(args: readonly string[]): {
  own: readonly string[]
  command?: readonly string[]
} {
  const at = args.indexOf('--')
  if (at < 0 || !takers.includes(args.find((arg) => arg !== '--verbose') ?? '')) return { own: args }
  if (at + 1 < args.length) return { own: args.slice(0, at), command: args.slice(at + 1) }
  throw new UserError('usage', 'no command follows --', 'add that of your program, as in -- python train.py')
}

/** @param resuming the arguments that resume the peer @throws UserError if it had a program, and now has none */
export function checkCommandIsTyped(
  { command, role }: { readonly command?: readonly string[]; readonly role?: string },
  given: SavedOptions | null,
  resuming: readonly string[],
): void {
  const before = given?.options.command
  if (command !== undefined || role === 'holder' || !Array.isArray(before)) return
  throw new UserError(
    'usage',
    '--resume: this peer trains with a program, and skein does not run commands that a folder names',
    `if this is the command that you want, run: ${commandLine([...resuming, '--', ...before.map(String)])}`,
  )
}
