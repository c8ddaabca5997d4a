// Keeps a repeated `skein join` from starting a second peer, which would only compete with the first for the machine.

import { sha256 } from '../base/node/sha256.js'
import { UserError } from '../base/user-error.js'
import { loadGenesis } from '../peer/join/founding.js'
import { type JoinRequest, lockHolder } from '../peer/store/folder-lock.js'
import { peerPaths, runPaths } from '../peer/store/run-paths.js'
import { originOf } from '../protocol/swarmfile/genesis.js'
import { commandLine } from './command-line.js'
import { isRunFolder, peerNames, runFoldersIn } from './local-peers.js'

/**
 * Another name, folder or dataset shows that the user does want a second peer.
 *
 * @throws UserError if a peer on this machine has joined the same run and is still running
 */
export async function checkNotJoined(
  { target, corpus }: JoinRequest,
  { name, out }: { name?: string; out?: string },
): Promise<void> {
  for (const folder of out === undefined ? runFoldersIn('runs') : [out].filter(isRunFolder))
    for (const peer of peerNames(folder)) {
      const paths = peerPaths(folder, peer)
      const holder = await lockHolder(paths.lock)
      if (holder?.joins === undefined || (name ?? peer) !== peer) continue
      // A resumed peer was given no ticket.
      const genesis = await loadGenesis(runPaths(folder).genesis)
      const isSameRun = [holder.joins.target, genesis && originOf(genesis, sha256)].includes(target)
      if (!isSameRun || (corpus !== null && corpus !== holder.joins.corpus)) continue
      throw new UserError(
        'storage',
        `this machine has joined that run: peer ${peer} is already running as process ${holder.pid}, in ${folder}`,
        `see it with \`${commandLine(['status', folder])}\`, or end it with \`${commandLine(['stop', folder])}\`; for a second peer, choose another folder with --out`,
      )
    }
}
