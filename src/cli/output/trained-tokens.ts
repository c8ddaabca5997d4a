// Completes what a checkpoint says about its training.

import { existsSync } from 'node:fs'
import type { Origin } from '../../peer/checkpoints/origin.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { stateInHistory } from '../supervisor/previous-events.js'

/**
 * A machine may get the final model without the ledger that leads to it. Then only the run's history has its tokens.
 *
 * @param name of the model, such as `version 48`
 */
export async function withTrainedTokens(origin: Origin, folder: string, name: string): Promise<Origin> {
  const { training } = origin
  if (training === undefined || training.tokens !== undefined || !existsSync(runPaths(folder).history))
    return origin
  const { finished } = stateInHistory(folder)
  if (finished === null || name !== `version ${finished.versions}`) return origin
  const abandoned = (await loadGenesis(runPaths(folder).genesis))?.handover?.abandonedTokens ?? 0
  return { ...origin, training: { ...training, tokens: finished.tokens - abandoned } }
}
