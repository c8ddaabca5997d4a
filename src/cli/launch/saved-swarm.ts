// Reads the copy of the swarm file in a run folder.

import { existsSync } from 'node:fs'
import { openSwarmFile } from '../../peer/options/swarm-source.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { type DataLayout, layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { checked } from '../../protocol/swarmfile/parse.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { peerNames } from '../local-peers.js'
import { copyBeside, loadSavedOptions, type SavedOptions, storedSet } from './saved-options.js'

/** With the values of `--set`. Null if there is no valid one, as after `skein join`. */
export const savedSwarm = (folder: string): SwarmFile | null => savedIn(folder)?.swarm ?? null

/** Where this machine's user said that the run's dataset is, and how it is read. Null if they did not. */
export function savedCorpus(folder: string): (DataLayout & { readonly corpus: string }) | null {
  const { swarm, options } = savedIn(folder) ?? {}
  const corpus = options?.options.corpus ?? options?.text?.path ?? swarm?.run.data.corpus
  return typeof corpus === 'string' ? { ...layoutOf(options?.options ?? {}), corpus } : null
}

function savedIn(folder: string): { swarm: SwarmFile | null; options: SavedOptions } | null {
  const places = [
    runPaths(folder),
    ...(existsSync(runPaths(folder).events) ? peerNames(folder) : []).map((name) => peerPaths(folder, name)),
  ]
  for (const { given } of places) {
    const [options, copy] = [loadSavedOptions(given), copyBeside(given)]
    if (options !== null && existsSync(copy))
      return {
        options,
        swarm: checked(openSwarmFile(copy).with(storedSet(options)).value).swarm,
      }
  }
  return null
}
