// What a cluster's outer state does for the upper swarm: merges and reports. They are rare, so they use the plain
// implementation.
import { sha256 } from '../../base/node/sha256.js'
import type { WholeState } from '../../protocol/outer/fragments.js'
import { merge, mergedSlot, unreported } from '../../protocol/outer/merge.js'
import { checkFinite, type OuterRules } from '../../protocol/outer/snapshot.js'
import { type Codec, type CodecName, codecNamed } from '../../protocol/vectors/codec.js'
import { firstNonFinite, norm } from '../../protocol/vectors/vector.js'
import { chunkLayoutOf } from '../../protocol/wire/chunks.js'
import type { CodedReport } from '../runtime/replica-duties.js'
import type { HeldStates, State } from './held-states.js'
import type { MergeRequest } from './outer-calls.js'

/**
 * Writes the state that follows the newest by a merge to unused places.
 *
 * @throws VersionBroken if it has values that are not finite
 */
export function mergedState(
  held: HeldStates,
  { version, upper, sent, afresh }: MergeRequest,
  hierarchy: OuterRules['hierarchy'],
  codecs: ReadonlyMap<CodecName, Codec>,
): State {
  const { vectors, newest } = held
  if (hierarchy === undefined) throw new Error('there is no upper swarm')
  if (upper.length !== vectors.length)
    throw new Error(`it has ${upper.length} values, but theta has ${vectors.length}`)
  const reported = sent === null ? null : codecNamed(codecs, sent.codec).decode(sent.bytes, vectors.length)
  const rule = afresh ? { ...hierarchy, carry: false } : hierarchy
  const next = merge(mergeState(held), upper, reported, rule)
  checkFinite(next, version)
  const [theta, merged] = held.free(2)
  vectors.write(theta.place, next.theta)
  vectors.write(merged.place, next.slots[mergedSlot])
  const { phases, vectors: others } = newest.slots
  return { version, theta, slots: { phases, vectors: { ...others, [mergedSlot]: merged } } }
}

/**
 * Encodes what the cluster has moved up to the newest version and not reported yet. Encoding losses are
 * included in the next report.
 *
 * @throws Error if any of the values is not finite
 */
export function reportOf(held: HeldStates, codec: Codec): CodedReport {
  const moved = unreported(mergeState(held))
  const bad = firstNonFinite(moved)
  if (bad >= 0) throw new Error(`the cluster's movement is ${moved[bad]} at parameter ${bad}`)
  const payload = codec.encode(moved)
  return {
    payload,
    chunkLayout: chunkLayoutOf(payload, sha256),
    norm: norm(codec.decode(payload, moved.length)),
  }
}

/** Copies of theta and of the point from which the cluster's movement is counted. */
function mergeState(held: HeldStates): WholeState {
  const { theta, slots } = held.newest
  const merged = slots.vectors[mergedSlot]
  if (merged === undefined) throw new Error('there is no upper swarm')
  return {
    theta: held.copyAt(theta.place),
    slots: { [mergedSlot]: held.copyAt(merged.place) },
    phases: slots.phases,
  }
}
