// Finds the text of a run that is resumed, and asks for it by name if it has moved.

import { existsSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, resolve } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { isLocalCorpus } from '../../data/corpus/check.js'
import { isHubReference } from '../../data/hub/reference.js'
import { loadContacts } from '../../peer/join/contacts.js'
import { isOwnCorpus, loadGenesis, ownFile } from '../../peer/join/founding.js'
import { readStatus } from '../../peer/status/last-status.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { commandLine } from '../command-line.js'
import { firstText } from '../supervisor/previous-events.js'
import type { SavedOptions } from './saved-options.js'

export interface ResumeRequest {
  readonly folder: string
  readonly given: SavedOptions | null
  /** `run.data.corpus` of the swarm file; null if there is no file. */
  readonly ofFile: string | null
  /** The peers that are about to start. */
  readonly peers: readonly string[]
  /** Whether they were given the address of a member. */
  readonly canAsk: boolean
  /** The arguments that resume them. */
  readonly command: readonly string[]
}

/**
 * The value of `--corpus` if the user gave none now; undefined for the swarm file's text or the tokens of members.
 *
 * @param tell receives a note if the text has moved and members may have it
 * @throws UserError if it has moved and nobody else has it
 */
export async function findResumedCorpus(
  resuming: ResumeRequest,
  tell: (text: string) => void,
): Promise<string | undefined> {
  const { folder, given, ofFile, canAsk, command } = resuming
  const stored = typeof given?.options.corpus === 'string' ? given.options.corpus : undefined
  const genesis = await loadGenesis(runPaths(folder).genesis)
  if (genesis === null || (stored !== undefined && isLocalCorpus(stored))) return stored
  if (genesis.run.data.corpus !== ownFile) return undefined
  if (isPrivate(genesis.run) && stored !== undefined) {
    if (isHubReference(stored)) return stored
    const gone = `this machine trains on ${basename(stored)}, which is no longer at ${stored}`
    throw new UserError('data', gone, remedyFor(stored, folder, command))
  }
  const written =
    stored === undefined && ofFile !== null && isOwnCorpus(ofFile) && ofFile !== ownFile ? ofFile : null
  const known = given?.text?.written === written ? given.text.path : undefined
  const path = stored ?? known ?? written ?? given?.text?.path ?? (await firstText(folder))
  if (path !== null && isLocalCorpus(path))
    return written !== null && resolve(written) === resolve(path) ? undefined : path
  if ((written !== null && isLocalCorpus(written)) || existsSync(runPaths(folder).corpus)) return undefined
  // A holder has no text, and any other peer asks for its own.
  if (isPrivate(genesis.run)) return undefined
  const tokens = genesis.data.trainTokens + genesis.data.heldOutTokens
  const message =
    path === null
      ? `the run trains on a dataset of ${tokens} tokens, and its folder does not say where that is`
      : `the run trains on ${basename(path)}, which is no longer at ${path}`
  const remedy = remedyFor(path, folder, command)
  if (!canAsk && !(await knowsOthers(resuming))) throw new UserError('data', message, remedy)
  if (path !== null) tell(`${message}; asking other members for it. To use your own copy, ${remedy}`)
  return undefined
}

function remedyFor(path: string | null, folder: string, command: readonly string[]): string {
  const withText = (place: string) => commandLine([...command, '--corpus', place])
  if (path === null) return `give its path: ${withText('PATH')}`
  const names = [...(isAbsolute(path) ? [] : [path]), basename(path)]
  const near = ['.', folder, dirname(folder), join(folder, '..', '..')]
  const found = near.flatMap((base) => names.map((name) => join(base, name))).find((one) => existsSync(one))
  return found === undefined
    ? `give its new path: ${withText(join('FOLDER', basename(path)))}`
    : `give its new path, probably: ${withText(found)}`
}

/** Whether the run has replicas besides these peers. */
async function knowsOthers({ folder, peers }: ResumeRequest): Promise<boolean> {
  const paths = peers.map((name) => peerPaths(folder, name))
  const own = paths.map(({ status }) => readStatus(status)?.id)
  const contacts = await Promise.all(paths.map(({ contacts }) => loadContacts(contacts)))
  return contacts.flat().some(({ peer }) => !own.includes(peer))
}
