// Finds the swarm file of a run that is resumed: where it was, or else in the run folder.

import { existsSync } from 'node:fs'
import { basename, isAbsolute } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { isSwarmFileHere, lastingPath, swarmIn } from '../../peer/options/swarm-source.js'
import { writeFileAtomically } from '../../peer/store/atomic.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { openStoredSwarmFile } from '../../peer/upgrade/retired-keys.js'
import { missingSwarmFile } from '../../peer/upgrade/swarm-file.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { peerNames } from '../local-peers.js'
import { logOwnerOf } from '../recovery-target.js'
import { copyBeside, loadSavedOptions, type SavedOptions, storedSet } from './saved-options.js'

export interface ResumedSwarm {
  /** The swarm file to read. */
  readonly file: string
  /** What the folder stores, with the file that the user knows, and the values of `--set` that apply to `file`. */
  readonly given: SavedOptions
}

/**
 * @param stored the path of the options in the run folder
 * @param named the swarm file on the command line
 * @param tell receives a note if that or the original file is not used
 * @throws UserError if the folder does not say which run it holds
 */
export async function findResumedSwarm(
  folder: string,
  stored: string,
  named: string | undefined,
  tell: (text: string) => void,
): Promise<ResumedSwarm> {
  const given = loadSavedOptions(stored) ?? { options: {} }
  if (named !== undefined && isSwarmFileHere(named))
    return { file: named, given: { ...given, file: lastingPath(named) } }
  const genesis = await loadGenesis(runPaths(folder).genesis)
  const set = storedSet(given)
  const copy = copyBeside(stored)
  const hasCopy = given.folder !== undefined && existsSync(copy)
  const original = given.file
  // Ready-made files change with skein, and users do not edit them.
  if (hasCopy && named === undefined && (original === undefined || !isAbsolute(original)))
    return { file: copy, given }
  if (original !== undefined && describing(original, set, folder) !== null) return { file: original, given }
  const asked = named ?? original
  const why =
    asked === undefined
      ? 'the run folder has no swarm file'
      : `the swarm file ${asked} ${isSwarmFileHere(asked) ? 'no longer describes this run' : 'is gone'}`
  if (hasCopy) {
    tell(`${why}; using the copy in ${copy}`)
    return { file: copy, given }
  }
  if (genesis === null) {
    if (asked !== undefined) return { file: asked, given }
    throw new UserError(
      'storage',
      `there is no run to resume in ${folder}: it has no ${basename(runPaths(folder).genesis)}`,
      'check --out, or start a new run without --resume',
    )
  }
  const peers = await Promise.all(
    peerNames(folder).map(async (name) => ({ name, id: await logOwnerOf(peerPaths(folder, name)) })),
  )
  const made = missingSwarmFile({ folder, genesis, set, peers }, describing(genesis.name, set, folder))
  await writeFileAtomically(copy, [new TextEncoder().encode(made.text)])
  tell(`${why}; ${made.note}`)
  return { file: copy, given: { ...given, options: { ...given.options, set: made.set } } }
}

/** The swarm in a file; null if it cannot be read, or has none of the folder's peers. */
function describing(file: string, set: readonly string[], folder: string): SwarmFile | null {
  const names = peerNames(folder)
  try {
    const swarm = swarmIn(openStoredSwarmFile(file, folder), set)
    return swarm.peers.some(({ name }) => names.includes(name)) ? swarm : null
  } catch (error) {
    if (error instanceof UserError) return null
    throw error
  }
}
