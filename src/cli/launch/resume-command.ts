// Works out which command resumes the peers in a run folder.

import { existsSync } from 'node:fs'
import { UserError } from '../../base/user-error.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { commandLine } from '../command-line.js'
import { peerNames } from '../local-peers.js'
import { copyBeside, loadSavedOptions, storedSet } from './saved-options.js'

/** The arguments that resume a peer the way it was started: on its own, or with the others by `up`. */
export function resumeArguments(folder: string, peer: string): readonly string[] {
  const { given } = peerPaths(folder, peer)
  const own = loadSavedOptions(given)
  const rest = ['--resume', '--out', folder]
  // If the folder holds no options at all, only `up` is likely to have left several peers.
  if (own === null)
    return [existsSync(runPaths(folder).given) || peerNames(folder).length > 1 ? 'up' : 'join', ...rest]
  // `join` sets only keys without a dot.
  const hasFile = existsSync(copyBeside(given)) || storedSet(own).some((one) => /^[^=]*\./.test(one))
  return [hasFile ? 'peer' : 'join', '--name', peer, ...rest]
}

/** @throws UserError if the peers in a folder were started one by one, each with options of its own */
export function checkStartedByUp(folder: string): void {
  const names = peerNames(folder)
  const isEachOwn = names.length > 0 && names.every((name) => existsSync(peerPaths(folder, name).given))
  if (!isEachOwn || existsSync(runPaths(folder).given)) return
  throw new UserError(
    'usage',
    `the run in ${folder} was not started with skein up`,
    `resume it with: ${names.map((name) => commandLine(resumeArguments(folder, name))).join('\n  ')}`,
  )
}
