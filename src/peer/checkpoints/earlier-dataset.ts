// Keeps a model that has learned a user's dataset from going on with the built-in data by accident.

import { UserError } from '../../base/user-error.js'
import { builtinName } from '../../data/corpus/corpus.js'
import type { DataManifest } from '../../protocol/swarmfile/genesis.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { ensureLocalModel } from '../pretrained/hub-model.js'
import { checkpointMetadata } from './checkpoints.js'
import { datasetSizeInCard, originIn } from './origin.js'
import { checkpointAt, isHuggingFaceFolder } from './stored-model.js'

/**
 * The two datasets are compared by their sizes, which do not depend on how they were split.
 *
 * @throws UserError if a new run falls back on the built-in data, and its model was trained on other data
 */
export async function checkDatasetIsChosen({ run, asksForBuiltin }: SwarmFile, builtin: DataManifest) {
  if (run.warmStart === undefined || run.data.corpus !== builtinName || asksForBuiltin) return
  const size = await earlierSize(await ensureLocalModel(run.warmStart))
  if (size === undefined || size === builtin.trainTokens + builtin.heldOutTokens) return
  throw new UserError(
    'usage',
    `${run.warmStart} was trained on a dataset of its own, but this run names none, so it would train on the built-in data`,
    'name a dataset with --corpus PATH, or ask for the built-in data with --corpus builtin',
  )
}

async function earlierSize(place: string): Promise<number | undefined> {
  if (isHuggingFaceFolder(place)) return datasetSizeInCard(place)
  const { data } = originIn(await checkpointMetadata(await checkpointAt(place)))
  return data && data.trainTokens + data.heldOutTokens
}
