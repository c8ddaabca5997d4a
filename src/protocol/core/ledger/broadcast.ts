// The broadcast: the model as workers without the outer state get it. It follows theta by coded changes:
//
//   delta = encode(theta - broadcast)        broadcast += decode(delta)
//
// What one delta loses is part of the next difference, so errors do not add up. Decoding is exact, so every worker
// computes the same bits and checks them against a digest. Only the leader keeps it, and a new one begins at theta.
import type { CodecName } from '../../../base/codec-names.js'
import type { Hash } from '../../../base/ids.js'

export interface Delta {
  readonly payload: Hash
  readonly codec: CodecName
}

/** A broadcast, and the delta that led to it; null if it began at theta. */
export interface Link {
  readonly digest: Hash
  readonly delta: Delta | null
  /** Set if the delta was added to zeros, so that a joiner needs nothing else. */
  readonly fromZeros?: true
}

/** How a worker gets the broadcast that its round starts from. */
export interface Broadcast {
  readonly digest: Hash
  /** The way from the vector that it was last assigned, or from zeros (null); absent if it has to fetch the whole. */
  readonly since?: { readonly digest: Hash | null; readonly deltas: readonly Delta[] }
}

/** Eight deltas in 4 bits are larger than the whole. */
export const deltasKept = 7
