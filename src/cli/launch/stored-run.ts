// A resumed run uses the configuration and the files in its folder, even if its swarm file has changed.

import { loadGenesis } from '../../peer/join/founding.js'
import { withOriginalConfig } from '../../peer/join/resuming.js'
import { withStoredFiles } from '../../peer/join/stored-files.js'
import { setsStopRule } from '../../peer/options/deadline.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { readSwarmFile } from '../../peer/swarm-source.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { namedLimits } from '../../protocol/swarmfile/stop-schema.js'
import type { Invocation } from '../command-line.js'
import { assignmentsOf } from '../options/run-options.js'
import { isCopy } from './saved-options.js'

/**
 * The swarm file, with the configuration that the run was founded with.
 *
 * @param folder null for a new run
 * @param typed assignments from this command line, without those stored in the folder
 * @param tell receives a note about changes in the file that have no effect
 */
export async function withStoredRun(
  read: SwarmFile,
  { operands: [file], options }: Invocation,
  folder: string | null,
  typed: readonly string[],
  tell: (text: string) => void,
): Promise<SwarmFile> {
  const { corpus } = options
  const withCorpus = (run: RunConfig) =>
    corpus === undefined ? run : { ...run, data: { ...run.data, corpus } }
  const genesis = folder === null ? null : await loadGenesis(runPaths(folder).genesis)
  if (folder === null || genesis === null) return { ...read, run: withCorpus(read.run) }
  // `--set` changes the run's own stop rule, whatever the file says now.
  const rule = `run.stop=${JSON.stringify(namedLimits(genesis.stopOfFile ?? genesis.run.stop))}`
  const { run } = typed.some(setsStopRule) ? readSwarmFile(file, [rule, ...assignmentsOf(options)]) : read
  const here = withCorpus(withStoredFiles(run, genesis, runPaths(folder), tell))
  const founded = withOriginalConfig(genesis, { ...read, run: here }, typed)
  if (founded.note !== null && !isCopy(file)) tell(founded.note)
  return founded.swarm
}
