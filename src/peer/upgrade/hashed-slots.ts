// Until 0.26, the state digest of a large model had hashes of the outer optimizer's slots, where it now has checksums.
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import type { Vector } from '../../base/vectors.js'
import { digestsOf, type StateDigests } from '../../protocol/outer/snapshot.js'
import { realWorld } from '../real-world.js'
import { digestOf } from '../runtime/contents.js'
import type { OuterStates } from '../state/outer-states.js'
import type { SnapshotOf } from '../store/snapshot.js'

/**
 * Installs a snapshot from this machine's disk, and returns its digests in today's form.
 *
 * @throws Error unless the snapshot matches its own state digest in either form
 */
export async function installStored(
  states: OuterStates,
  snapshot: SnapshotOf<Vector>,
): Promise<StateDigests> {
  const { outer, ledger, stateDigest } = snapshot
  const digests = await states.install(snapshot, null)
  if (digests.stateDigest === stateDigest) return digests
  const slots: Record<string, Hash> = {}
  for (const [name, values] of Object.entries(outer.slots)) slots[name] = await digestOf(values, realWorld)
  if (digestsOf(ledger.version, outer.phases, digests.digest, slots, sha256).stateDigest === stateDigest)
    return digests
  throw new Error(`its digest is ${digests.stateDigest}, not ${stateDigest}`)
}
