// Snapshots as other peers receive them.
import type { Snapshot } from '../../src/outer/snapshot.js'
import { snapshotPieces } from '../../src/store/snapshot.js'

export const encodeSnapshot = (snapshot: Snapshot): Uint8Array => Buffer.concat(snapshotPieces(snapshot))
