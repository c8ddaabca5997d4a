// Checks that a peer's folder has the log that a forced recovery needs.
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { type PeerId, peerId } from '../base/ids.js'
import { UserError } from '../base/user-error.js'
import { type PeerPaths, peerPaths, runPaths } from '../peer/store/run-paths.js'
import { errorCode, storeError } from '../peer/store/store-error.js'
import { peerNames } from './local-peers.js'

/**
 * @returns the peer that wrote the log
 * @throws UserError if the folder has no such peer, or if it was not a replica
 */
export async function recoverableReplica(folder: string, name: string): Promise<PeerId> {
  const known = peerNames(folder)
  if (!known.includes(name)) {
    const names = known.length === 0 ? 'this one has none' : `choose one of ${known.join(', ')}`
    throw new UserError(
      'usage',
      `${folder} has no peer named ${name}`,
      `use --name with a peer of the folder: ${names}`,
    )
  }
  const paths = peerPaths(folder, name)
  if (!existsSync(paths.journal)) throw emptyReplicaError(name, paths)
  for (const needed of [runPaths(folder).genesis, paths.key])
    if (!existsSync(needed)) throw cannotResume(name, needed)
  const self = await logOwnerOf(paths)
  if (self === null) throw emptyReplicaError(name, paths)
  return self
}

/** The peer that wrote the log; null if nothing was ever written. */
export async function logOwnerOf({ replica }: PeerPaths): Promise<PeerId | null> {
  try {
    return peerId((await readFile(replica, 'utf8')).trim())
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null
    throw storeError('read', replica, error)
  }
}

export const emptyReplicaError = (name: string, { root }: PeerPaths): UserError =>
  new UserError(
    'storage',
    `${name} cannot become the voter of its run: it was not a replica, as ${root} has no ledger with a snapshot`,
    'choose another peer that was a replica; if none is left, start a new run from the newest checkpoint (run.warmStart)',
  )

const cannotResume = (name: string, path: string): UserError =>
  new UserError(
    'storage',
    `${name} could not resume the run afterwards, because ${path} is missing`,
    'restore the file from a backup, or choose another peer',
  )
