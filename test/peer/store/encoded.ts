// Snapshots as other peers receive them, and as they are loaded.

import { copyOf } from '../../../src/base/vectors.js'
import { loadSnapshot, snapshotPieces } from '../../../src/peer/store/snapshot.js'
import type { Snapshot } from '../../../src/protocol/outer/snapshot.js'

export const encodeSnapshot = (snapshot: Snapshot): Uint8Array => Buffer.concat(snapshotPieces(snapshot))

/** Like `loadSnapshot`, with the vectors in memory. */
export async function loadWholeSnapshot(folder: string) {
  const loaded = await loadSnapshot(folder)
  if (loaded === null) return null
  const { theta, slots, phases } = loaded.snapshot.outer
  const copies = await Promise.all(
    Object.entries(slots).map(async ([name, values]) => [name, await copyOf(values)]),
  )
  const outer = { theta: await copyOf(theta), slots: Object.fromEntries(copies), phases }
  return { ...loaded, snapshot: { ...loaded.snapshot, outer } }
}
