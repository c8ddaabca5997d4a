// Brings a complete state to the outer thread: as copies that are transferred or, if it is large, in files.
import { copiedVector } from '../../base/node/copying.js'
import { inSlices } from '../../base/slices.js'
import { copyOf, isHandle, sliceOf, type Vector } from '../../base/vectors.js'
import { isLarge } from '../../protocol/outer/memory.js'
import { realWorld } from '../real-world.js'
import type { PeerPaths } from '../store/run-paths.js'
import type { SnapshotOf } from '../store/snapshot.js'
import type { VectorFiles } from '../store/vector-files.js'
import type { StateIndexes, TransferableState, TransferableVector } from './outer-calls.js'
import type { VectorIndex } from './outer-vectors.js'

type State = SnapshotOf<Vector>['outer']

/** The files for a large state, which takes up a multiple of the parameters but is rarely needed. */
export interface LargeState {
  readonly path: string
  readonly parameters: number
}

/** Where a large state is kept on disk; null if the state is held in memory. */
export const largeState = ({ vectors }: PeerPaths, parameters: number): LargeState | null =>
  isLarge(parameters) ? { path: vectors, parameters } : null

const copied = (values: Vector): Promise<TransferableVector> =>
  isHandle(values) ? copyOf(values) : copiedVector(values)

export async function transferable({ theta, slots, phases }: State): Promise<TransferableState> {
  const copies: Record<string, TransferableVector> = {}
  for (const [name, values] of Object.entries(slots)) copies[name] = await copied(values)
  return { theta: await copied(theta), slots: copies, phases }
}

/**
 * @param places one for each vector, none of which has a file
 * @throws Error if a vector has the wrong length
 */
export async function writeState(
  files: VectorFiles,
  { theta, slots }: State,
  places: readonly VectorIndex[],
): Promise<StateIndexes> {
  for (const [i, values] of [theta, ...Object.values(slots)].entries()) {
    if (values.length !== files.length)
      throw new Error(`it has ${values.length} values, but the model has ${files.length}`)
    await inSlices(realWorld, files.length, async (from, to) =>
      files.writeFirst(places[i], await sliceOf(values, from, to), from),
    )
  }
  const named = Object.keys(slots).map((name, i) => [name, places[i + 1]])
  return { theta: places[0], slots: Object.fromEntries(named) }
}
