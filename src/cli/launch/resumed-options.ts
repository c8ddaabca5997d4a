// The swarm file and options with which `up` and `peer` resume a run, and the command that does so.

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { restoreStage } from '../../peer/join/stage-folders.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { readSwarmFile } from '../../peer/swarm-source.js'
import { cleanLines } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'
import type { Io } from '../io.js'
import { peerNames } from '../local-peers.js'
import { checkCommandIsTyped } from '../options/own-command.js'
import { assignmentsOf, type RunOptions } from '../options/run-options.js'
import { findResumedCorpus } from './resumed-corpus.js'
import { findResumedSwarm } from './resumed-swarm.js'
import { copyBeside, loadSavedOptions, storedSet, withSavedOptions } from './saved-options.js'

export interface StartOptions<Options> {
  /** The swarm file to read. */
  readonly file: string
  /** Where the user's own one is or was, as it is stored. */
  readonly original: string | undefined
  readonly options: Options
}

/**
 * @param peer the one to start; null for all in the folder
 * @param named the swarm file on the command line
 * @throws UserError if the folder holds no run, or its text has moved
 */
export async function resumedOptions<Options extends RunOptions & { readonly bootstrap?: readonly string[] }>(
  command: Command,
  { folder, peer, named }: { folder: string; peer: string | null; named: string | undefined },
  { stderr }: Io,
): Promise<StartOptions<Options>> {
  const tell = (note: string) => void stderr.write(`${cleanLines(note)}\n`)
  await restoreStage(folder)
  const stored = peer === null ? runPaths(folder).given : peerPaths(folder, peer).given
  const { file, given } = await findResumedSwarm(folder, stored, named, tell)
  const options = withSavedOptions<Options>(command, given)
  const typed = command.optsWithGlobals<Options>()
  const again = [
    ...[command.name(), ...(file === named ? [named] : []), ...(peer === null ? [] : ['--name', peer])],
    ...['--resume', '--out', folder],
  ]
  checkCommandIsTyped(options, given, again)
  if (typed.corpus !== undefined) return { file, original: given.file, options }
  const { run, bootstrap } = readSwarmFile(file, assignmentsOf(options))
  const isTextTyped = typed.set.some((assignment) => /^\s*run\.data\.corpus\s*=/.test(assignment))
  const resuming = {
    folder,
    given: isTextTyped ? null : given,
    ofFile: run.data.corpus,
    peers: peer === null ? peerNames(folder) : [peer],
    canAsk: options.ticket !== undefined || [...bootstrap, ...(options.bootstrap ?? [])].length > 0,
    command: again,
  }
  return {
    file,
    original: given.file,
    options: { ...options, corpus: await findResumedCorpus(resuming, tell) },
  }
}

/** The arguments that resume a peer the way it was started: on its own, or with the others by `up`. */
export function resumeArguments(folder: string, peer: string): readonly string[] {
  const { given } = peerPaths(folder, peer)
  const own = loadSavedOptions(given)
  const rest = ['--resume', '--out', folder]
  // Old run folders hold no options, and only `up` is likely to have left several peers.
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
