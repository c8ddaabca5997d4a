// A resumed run uses the configuration and the files in its folder, even if its swarm file has changed.

import { loadGenesis } from '../../peer/join/founding.js'
import { type Resumed, withOriginalConfig } from '../../peer/join/resuming.js'
import { withStoredFiles } from '../../peer/join/stored-files.js'
import { isReadyMadeEnd } from '../../peer/options/swarm-source.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { assignment } from '../../protocol/swarmfile/assignments.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { namedLimits } from '../../protocol/swarmfile/stop-schema.js'

/**
 * The swarm file, with the configuration that the run was founded with.
 *
 * @param folder null for a new run
 * @param typed assignments from this command line, without those stored in the folder
 * @param tell receives a note if a file in the folder replaces the user's
 * @param remedy says how to get a change that the run cannot take
 * @param next the genesis of a stage that the folder does not have yet
 */
export async function withStoredRun(
  read: SwarmFile,
  folder: string | null,
  corpus: string | null | undefined,
  typed: readonly string[],
  tell: (text: string) => void = () => {},
  remedy?: (key: string) => string,
  next?: Genesis,
): Promise<Resumed> {
  const withRun = (run: RunConfig) => ({
    ...read,
    run: { ...run, data: { ...run.data, corpus: corpus ?? run.data.corpus } },
  })
  const genesis = folder === null ? null : (next ?? (await loadGenesis(runPaths(folder).genesis)))
  if (folder === null || genesis === null) return { swarm: withRun(read.run), note: null }
  return withOriginalConfig(
    genesis,
    withRun(withStoredFiles(read.run, genesis, runPaths(folder), tell)),
    typed,
    remedy,
  )
}

/**
 * The run's own stop rule as an assignment, so that `--set` changes that rule, whatever the file says now. The rule of a
 * ready-made file is cleared instead, as the user's replaces it.
 */
export async function storedStopRule(folder: string): Promise<readonly string[]> {
  const genesis = await loadGenesis(runPaths(folder).genesis)
  if (genesis === null) return []
  const stop = namedLimits(genesis.stopOfFile ?? genesis.run.stop)
  return [assignment('run.stop', isReadyMadeEnd(genesis.name, stop) ? {} : stop)]
}
