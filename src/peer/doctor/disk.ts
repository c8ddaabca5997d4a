// How much room a run takes on a peer's disk, and how much there is.

import { mkdtemp, rmdir, stat, statfs } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { maxUnsaved } from '../../protocol/core/following/catching-up.js'
import { entriesPerSnapshot } from '../../protocol/core/following/replica.js'
import { fragmentCount } from '../../protocol/outer/fragments.js'
import { isLarge, statesKept, thetasKept } from '../../protocol/outer/memory.js'
import { optimizerIn } from '../../protocol/outer/optimizer.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { codecsOf } from '../../protocol/vectors/codec.js'
import { retentionOf } from '../checkpoints/thinning.js'
import { errorCode } from '../store/store-error.js'
import type { Problem } from './facts.js'

/** The newest and the previous one are kept while the next is written. */
const SNAPSHOTS = 3

/**
 * The most that a replica which trains has on its disk at one time, apart from logs and downloads. What is being
 * written counts beside what it replaces.
 */
export function storedBy(
  run: RunConfig,
  parameters: number,
): readonly { readonly what: string; readonly bytes: number }[] {
  const vector = Float32Array.BYTES_PER_ELEMENT * parameters
  const slots = optimizerIn(run.outer).slots.length
  const snapshot = (1 + slots) * vector
  const values = Math.ceil(parameters / fragmentCount(run))
  const payload = Math.max(...[...codecsOf(run.compression).values()].map((one) => one.encodedBytes(values)))
  const rounds = 2 + run.roundsAhead
  const { keep, older } = retentionOf(run, parameters)
  // Besides those, the best and the next.
  const checkpoints = keep + older + 2
  // They are kept since the previous snapshot. Each takes two entries: its assignment and its verdict.
  const { everyVersions } = run.checkpoints
  const unsaved = Math.min(maxUnsaved.contributions, (maxUnsaved.share * snapshot) / payload)
  const intervals = isLarge(parameters) ? Math.ceil(unsaved / everyVersions) : 1
  const contributions = 2 * Math.min(intervals * everyVersions, entriesPerSnapshot / 2) + rounds
  const common = [
    { what: `${SNAPSHOTS} snapshots`, bytes: SNAPSHOTS * snapshot },
    { what: `${checkpoints} checkpoints`, bytes: checkpoints * vector },
    { what: `${contributions} contributions`, bytes: contributions * payload },
  ]
  const roundsOf = (vectors: number) => ({
    what: `${rounds} rounds`,
    bytes: rounds * (payload + (vectors + ((run.fragments?.mixing ?? 0) > 0 ? 2 : 0)) * vector),
  })
  // Two moments, and the residual before and after.
  if (!isLarge(parameters)) return [...common, roundsOf(4)]
  const savesResidual = codecsOf(run.compression).has('topk') || fragmentCount(run) > 1
  // The versions that are held and the next, one that is being validated, the residuals, and two for overlap.
  const temporary =
    thetasKept + 1 + (statesKept + 1) * slots + 1 + rounds + ((run.inner.overlap ?? run.recipe) ? 2 : 0)
  return [
    ...common,
    roundsOf(savesResidual ? 2 : 0),
    { what: "the optimizer's state", bytes: 2 * 2 * vector },
    { what: `${temporary} temporary copies of the model`, bytes: temporary * vector },
  ]
}

/** The free space at a folder's location, whether or not the folder exists yet. */
export async function spaceIn(folder: string): Promise<{ readonly freeBytes: number } | Problem> {
  const remedy = 'choose a folder that you can write to with --out'
  try {
    const there = await nearestFolder(resolve(folder))
    await rmdir(await mkdtemp(join(there, '.skein-doctor-')))
    const { bavail, bsize } = await statfs(there)
    return { freeBytes: bavail * bsize }
  } catch (error) {
    return { what: `cannot write to the folder ${folder}: ${(error as Error).message}`, remedy }
  }
}

/** The folder itself, or its nearest existing parent. */
async function nearestFolder(path: string): Promise<string> {
  try {
    if ((await stat(path)).isDirectory()) return path
    throw new Error(`${path} is a file`)
  } catch (error) {
    if (errorCode(error) !== 'ENOENT' || dirname(path) === path) throw error
    return nearestFolder(dirname(path))
  }
}
