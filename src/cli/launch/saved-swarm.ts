// Reads the copy of the swarm file in a run folder.

import { existsSync } from 'node:fs'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { readSwarmText } from '../../peer/swarm-source.js'
import { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { checked } from '../../protocol/swarmfile/parse.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { peerNames } from '../local-peers.js'
import { copyBeside, loadSavedOptions, storedSet } from './saved-options.js'

/** With the values of `--set`. Null if there is no valid one, as after `skein join`. */
export function savedSwarm(folder: string): SwarmFile | null {
  const places = [
    runPaths(folder),
    ...(existsSync(runPaths(folder).events) ? peerNames(folder) : []).map((name) => peerPaths(folder, name)),
  ]
  for (const { given } of places) {
    const [options, copy] = [loadSavedOptions(given), copyBeside(given)]
    if (options !== null && existsSync(copy))
      return checked(new SwarmDocument(readSwarmText(copy), copy, storedSet(options)).value).swarm
  }
  return null
}
