// Checks that the corpus named in a swarm file exists, before anything else is done for the run.
import { resolve } from 'node:path'
import { sourcesOf } from '../../protocol/swarmfile/mixture.js'
import type { Checks } from '../../protocol/swarmfile/parse.js'
import { isHubReference } from '../hub/reference.js'
import { builtinName } from './corpus.js'
import { placesOf } from './files.js'

/** Datasets on the hub are not looked up until they are fetched. */
export const isLocalCorpus = (corpus: string): boolean =>
  corpus === builtinName ||
  placesOf(corpus).length > 0 ||
  sourcesOf(corpus).every((one) => isHubReference(one.corpus) || placesOf(one.corpus).length > 0)

/** For `parseSwarmFile` and `parseSweep`, which report a missing path together with its line in the file. */
export function corpusCheck(): Checks {
  // A sweep uses one corpus for many runs, and a pattern may match many files.
  const known = new Map<string, boolean>()
  return ({ run }) => {
    const { corpus } = run.data
    if (known.getOrInsertComputed(corpus, isLocalCorpus)) return []
    const missing = sourcesOf(corpus).find((one) => !isLocalCorpus(one.corpus))!
    const text = `run.data.corpus: ${resolve(missing.corpus)} does not exist; paths are relative to where the command is run`
    return [{ path: ['run', 'data', 'corpus'], text }]
  }
}
