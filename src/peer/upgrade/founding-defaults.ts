// A stored run keeps the defaults that it was founded with, although its swarm file would get others today.

import { assignment } from '../../protocol/swarmfile/assignments.js'
import type { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { group } from '../../protocol/swarmfile/unvalidated.js'
import { storedGenesis } from '../join/founding.js'
import { runPaths } from '../store/run-paths.js'

/** Assignments for the keys that the document leaves to their defaults. There are none if the folder has no run. */
export function foundingDefaults(folder: string, { value }: SwarmDocument): readonly string[] {
  const { run } = storedGenesis(runPaths(folder).genesis) ?? {}
  const { recipe, compression, apart, data } = group(value.run)
  if (run === undefined) return []
  if (run.recipe === undefined && recipe !== undefined) return []
  if (run.recipe === undefined) {
    const shards = group(data).shards === undefined ? [assignment('run.data.shards', run.data.shards)] : []
    return [assignment('run.recipe', 'off'), ...shards]
  }
  const { codec } = run.compression
  return [
    ...(group(compression).codec === undefined && codec === 'fp32'
      ? [assignment('run.compression.codec', codec)]
      : []),
    ...(apart === undefined && run.apart !== 'train' ? [assignment('run.apart', 'wait')] : []),
  ]
}
