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

/** One link in the chain of broadcasts: its digest, and the delta that produced it, or null if it is theta itself. */
export interface BroadcastLink {
  readonly digest: Hash
  readonly delta: Delta | null
  /** Set if the delta was added to zeros, so that a joiner needs nothing else. */
  readonly fromZeros?: true
}

/** How a worker gets the broadcast that its round starts from. */
export interface Broadcast {
  readonly digest: Hash
  /**
   * The deltas to add to the worker's previous broadcast, which has this digest, or to zeros if the digest is null. If
   * they are absent, the worker fetches the whole vector.
   */
  readonly since?: { readonly digest: Hash | null; readonly deltas: readonly Delta[] }
}

/** The maximum length of a chain of deltas. Eight 4-bit deltas would be larger than the uncompressed vector. */
export const deltasKept = 7
