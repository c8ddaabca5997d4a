// A model that has learned the classes of a dataset as numbers goes on with numbers, and is scored in them.

import type { DataManifest } from '../../protocol/swarmfile/genesis.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'

/** Readers with a lower stamp knew no class names. */
const firstWithNames = 5

/** A stored run's configuration, with which today's reader gives classes in the form that its model has learned. */
export function withClassNumbers(run: RunConfig, { rules = 1, learned, packing }: DataManifest): RunConfig {
  // The manifest of a federated run tells only of its founder's dataset.
  const mayHaveClasses = packing?.labels ?? run.data.answerColumn ?? run.data.at
  if (rules >= firstWithNames || learned === undefined || mayHaveClasses === undefined) return run
  return { ...run, data: { ...run.data, classes: 'numbers' } }
}
