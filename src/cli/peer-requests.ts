// Asks the running peers of a folder for something through a file, and waits for them to act.

import { rmSync, writeFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { UserError } from '../base/user-error.js'
import { type LockHolder, lockHolder } from '../peer/store/folder-lock.js'
import { groupPaths, type PeerPaths, peerPaths, runPaths } from '../peer/store/run-paths.js'
import { errorCode, storeError } from '../peer/store/store-error.js'
import { commandLine } from './command-line.js'
import type { Io } from './io.js'
import { resumeArguments } from './launch/resume-command.js'
import { loadSavedOptions } from './launch/saved-options.js'
import { isStarting, type LocalPeerFolder, peersOfFolder } from './local-peers.js'
import { withProgress } from './output/progress.js'

const everyMs = 100
/** How long a peer on a busy machine may take to notice a request. */
const patienceMs = 120_000

/** Writes or removes such a file. @throws StoreError */
export function setRequest(path: string, isWanted: boolean): void {
  try {
    if (isWanted) writeFileSync(path, `${new Date().toISOString()}\n`)
    else rmSync(path, { force: true })
  } catch (error) {
    // A peer that ends before it has found its run removes its folder.
    if (errorCode(error) !== 'ENOENT') throw storeError('write', path, error)
  }
}

/**
 * Waits until each peer has acted, or its process has ended.
 *
 * @throws UserError if one does neither
 */
export async function awaitPeers(
  folder: string,
  names: readonly string[],
  hasActed: (paths: PeerPaths, holder: LockHolder) => boolean,
): Promise<void> {
  const deadline = performance.now() + patienceMs
  for (const name of names) {
    const paths = peerPaths(folder, name)
    for (;;) {
      const holder = await lockHolder(paths.lock)
      if (holder === null || hasActed(paths, holder)) break
      if (performance.now() > deadline)
        throw new UserError(
          'training',
          `peer ${name} has not responded for ${patienceMs / 1000} s; it may be suspended`,
          `press Ctrl-C in its terminal, or end process ${holder.pid}${holder.where}; its last saved state is safe`,
        )
      await setTimeout(everyMs)
    }
  }
}

/**
 * Waits until a suitable peer has started, or none is starting any more. There is no limit, as a peer may first download
 * a model or generate samples for replay.
 *
 * @returns the peers of the folder, without those that are still starting
 */
export function awaitStarted(
  io: Pick<Io, 'stderr'>,
  folder: string,
  isSuitable: (peer: LocalPeerFolder) => boolean,
): Promise<readonly LocalPeerFolder[]> {
  return withProgress(io, `waiting for a peer in ${folder} that is still starting`, async () => {
    for (; ; await setTimeout(everyMs)) {
      const peers = await peersOfFolder(folder)
      const others = peers.filter((peer) => !isStarting(peer))
      if (others.length === peers.length || others.some((peer) => peer.running && isSuitable(peer)))
        return others
    }
  })
}

/** Waits for peers that are stopping. There is no limit, as each peer has its own, derived from its steps and model. */
export async function awaitExit(folder: string, names: readonly string[]): Promise<void> {
  for (const name of names)
    while ((await lockHolder(peerPaths(folder, name).lock)) !== null) await setTimeout(everyMs)
}

/** Ends `skein join --stay`, which stops its peer first. False if it is not running in this folder. */
export async function endStay(folder: string): Promise<boolean> {
  const { lock, stop } = groupPaths(folder)
  if ((await lockHolder(lock)) === null) return false
  setRequest(stop, true)
  while ((await lockHolder(lock)) !== null) await setTimeout(everyMs)
  setRequest(stop, false)
  return true
}

/** The commands that start these peers again, one per line. */
export function resumeLines(folder: string, names: readonly string[]): string {
  const lines = names.map((name) => {
    const given = loadSavedOptions(peerPaths(folder, name).given) ?? loadSavedOptions(runPaths(folder).given)
    const program = given?.options.command === undefined ? [] : ['--', 'YOUR-PROGRAM']
    return `  ${commandLine([...resumeArguments(folder, name), ...program])}`
  })
  return [...new Set(lines)].join('\n')
}
