// Finds the run that a trained model comes from, and the parameters that the run began with.
import { dirname, join, resolve } from 'node:path'
import { sha256 } from '../base/node/sha256.js'
import type { TrainedModel } from '../peer/checkpoints/trained-model.js'
import { initialParameters } from '../peer/checkpoints/warm-start.js'
import { loadGenesis } from '../peer/join/founding.js'
import { type RunPaths, runPaths } from '../peer/store/run-paths.js'
import { withClassNumbers } from '../peer/upgrade/class-numbers.js'
import type { Genesis } from '../protocol/swarmfile/genesis.js'
import { digestVector } from '../protocol/vectors/digest.js'
import { architectureOf } from '../training/model/kinds.js'

export interface SourceRun {
  readonly paths: RunPaths
  readonly genesis: Genesis
}

/** Finds the run that a checkpoint belongs to; null if it is not in a run folder. */
export async function runOf(checkpoint: string, warn: (message: string) => void): Promise<SourceRun | null> {
  const paths = runPaths(join(dirname(checkpoint), '..'))
  if (resolve(paths.checkpoints) !== resolve(dirname(checkpoint))) return null
  const genesis = await loadGenesis(paths.genesis).catch((error: Error) => warn(error.message))
  return genesis ? { paths, genesis: { ...genesis, run: withClassNumbers(genesis.run, genesis.data) } } : null
}

/**
 * The parameters with which a fine-tune computes its base model; null if this machine does not have them.
 * @param from where the base of a full fine-tune is
 */
export async function baseParameters(
  { theta, adapter, transformers, model, data }: TrainedModel,
  genesis: Genesis | null | undefined,
  from = genesis?.warmStartFrom,
): Promise<Float32Array | null> {
  // Adapters of zero leave their base as it is. To transformers, no parameters mean the model in its folder.
  if (adapter ?? transformers?.adapter) return new Float32Array(theta.length)
  if (transformers !== undefined) return theta.length > 0 ? new Float32Array() : null
  const first =
    from && (await initialParameters(from, architectureOf(model, data), { initial: async () => theta }))
  return first && digestVector(first, sha256) === genesis?.warmStart ? first : null
}
