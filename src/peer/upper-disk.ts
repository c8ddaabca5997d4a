// What a peer stores for the upper swarm, restored from disk or created with that swarm.
import type { PeerId } from '../base/ids.js'
import { noData } from '../protocol/swarmfile/hierarchy.js'
import type { RunConfig } from '../protocol/swarmfile/run-schema.js'
import type { PeerDisk } from './peer-disk.js'
import { beginReplica, restoreReplica } from './restore.js'
import type { OpenedStore } from './runtime/upper/upper-peer.js'
import { largeState } from './state/installing.js'
import { type OnHeld, OuterStates } from './state/outer-states.js'
import { SnapshotFiles } from './state/snapshot-files.js'
import type { StorableSnapshot } from './store/snapshot.js'
import { loadSnapshot } from './store/snapshot.js'

export type Opened = OpenedStore<StorableSnapshot>

/**
 * @param run the configuration of the upper swarm
 * @param parameters the model's parameter count
 * @param first the parameters that the run starts from, if this peer founds it; otherwise null
 * @returns null if this peer must not vote again because a record of its votes is lost
 */
export async function openUpper(
  disk: PeerDisk,
  self: PeerId,
  run: RunConfig,
  parameters: number,
  first: Float32Array | null,
  warn: (message: string) => void,
  tell: OnHeld,
): Promise<Opened | null> {
  const { upper } = disk.paths
  const owner = await disk.owner(upper)
  const replica = await disk.replica(self, warn, upper)
  if (owner !== null && (owner !== self || replica.isEmpty)) {
    warn(
      "This peer's record of its votes in the upper swarm is lost or belongs to another peer, so it will not hold that swarm's state.",
    )
    return null
  }
  const states = new OuterStates(run, undefined, tell, largeState(upper, parameters))
  const snapshots = new SnapshotFiles(upper.snapshots)
  const close = async () => {
    await snapshots.settled()
    await states.close()
  }
  const { log, payloads } = replica
  const opened = { log, payloads, snapshots, states, close }
  const loaded = owner === null ? null : await loadSnapshot(upper.snapshots)
  if (loaded !== null) return { ...opened, held: await restoreReplica(replica, loaded, states, warn) }
  if (first === null) return { ...opened, held: null }
  const held = await beginReplica(states, first, noData, self)
  const begun = await states.snapshot(0)
  if (begun !== undefined) await snapshots.save(begun)
  await replica.log.persist(held.hard, [])
  return { ...opened, held }
}
