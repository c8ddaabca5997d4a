// The local peers of a run, read from its folder: their names, whether they are running, and their last status.

import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { UserError } from '../base/user-error.js'
import { readStatus } from '../peer/status/last-status.js'
import { lockHolder } from '../peer/store/folder-lock.js'
import { groupPaths, peerPaths, runPaths } from '../peer/store/run-paths.js'
import type { PeerStatus } from '../protocol/ports/status.js'

export interface LocalPeerFolder {
  readonly name: string
  readonly running: boolean
  /** Its process, if it is running. */
  readonly pid?: number
  /** Null if there is none, or if it is unreadable. */
  readonly status: PeerStatus | null
}

/** @throws UserError if the folder does not exist or has no peers */
export async function peersOfFolder(folder: string): Promise<readonly LocalPeerFolder[]> {
  const names = peerNames(folder)
  if (names.length === 0) {
    throw new UserError(
      'storage',
      `${folder} contains no run data`,
      'give the folder of a run, as in runs/trio, or the address of a peer',
    )
  }
  return Promise.all(
    names.map(async (name) => {
      const paths = peerPaths(folder, name)
      const holder = await lockHolder(paths.lock)
      return { name, running: holder !== null, pid: holder?.pid, status: readStatus(paths.status) }
    }),
  )
}

/** @throws UserError if the folder has no such peer */
export function peerNamed(name: string, peers: readonly LocalPeerFolder[], folder: string): LocalPeerFolder {
  const named = peers.find((peer) => peer.name === name)
  if (named !== undefined) return named
  const names = peers.map((peer) => peer.name).join(', ')
  throw new UserError('usage', `${folder} has no peer named ${name}`, `choose one of ${names}`)
}

/** Whether a peer is running, but has no status yet. A resumed one has that of its previous process until it is ready. */
export const isStarting = ({ running, pid, status }: LocalPeerFolder): boolean =>
  running && status?.pid !== pid

/** The advice while a running peer has no status. */
export const awaitStart =
  'try again once training begins; a fine-tune first generates samples for replay, which can take minutes'

/** @throws UserError if the folder does not exist */
export function peerNames(folder: string): readonly string[] {
  if (!existsSync(folder) || !statSync(folder).isDirectory()) {
    throw new UserError(
      'storage',
      `the run folder ${folder} does not exist`,
      'give the folder that the run printed, as in runs/trio; `skein runs` lists them',
    )
  }
  const peers = join(folder, 'peers')
  if (!existsSync(peers)) return []
  const entries = readdirSync(peers, { withFileTypes: true })
  // Folders that were set aside have names that no peer can have.
  return entries.flatMap((entry) =>
    entry.isDirectory() && /^[a-z0-9-]+$/i.test(entry.name) ? [entry.name] : [],
  )
}

/** The run folders directly inside a folder, which need not exist. */
export function runFoldersIn(parent: string): readonly string[] {
  if (!statSync(parent, { throwIfNoEntry: false })?.isDirectory()) return []
  return readdirSync(parent)
    .map((name) => join(parent, name))
    .filter(isRunFolder)
}

/** A run that is still starting has no genesis yet. */
export const isRunFolder = (folder: string): boolean =>
  existsSync(runPaths(folder).genesis) ||
  existsSync(groupPaths(folder).lock) ||
  (existsSync(runPaths(folder).events) && existsSync(join(folder, 'peers')))

/** Undefined unless the run's founder is one of the folder's peers. */
export async function founderIn(folder: string): Promise<LocalPeerFolder | undefined> {
  const peers = await peersOfFolder(folder)
  const { loadGenesis } = await import('../peer/join/founding.js')
  const genesis = await loadGenesis(runPaths(folder).genesis)
  return peers.find(({ status }) => status !== null && status.id === genesis?.founder)
}
