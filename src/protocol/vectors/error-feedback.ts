// Error feedback: whatever encoding a pseudo-gradient loses stays with its worker and is sent with the next one.
//
// The invariant, for any verdicts in any order and up to fp32 rounding:
//   decoded values of the applied rounds + residual = pseudo-gradients of the applied rounds,
// where a round without a verdict counts as applied. Each round adds `g - sent` to the residual, so
// `after = before + g - sent`. If the round is refused, neither `g` nor `sent` counts, and exactly this change is
// undone: `residual - (after - before)`. This returns to the residual, once, whatever the round had sent for earlier
// rounds, and takes back what later rounds sent of its own loss. For the newest round, the result is `before`.
//
// With `feedback` below 1, each round first shrinks the residual by that factor (SparseLoCo, arXiv 2508.15706). What
// it drops is missing on the left of the invariant.
//
// In a run with fragments, a round sends only one of them. Its progress in the others goes into the residual like
// everything else that was not sent, until it is their turn.

import type { Vector } from '../../base/vectors.js'
import type { Codec } from './blocks.js'
import { compute } from './elementwise.js'
import { subtract } from './vector.js'

/** How encoding a round's pseudo-gradient changed the residual. */
export interface Residual<Values extends Vector = Float32Array> {
  /** Everything lost up to then. */
  readonly before: Values
  /** Everything lost now. This is valid if the round is applied, or as long as it has no verdict. */
  readonly after: Values
}

/**
 * Adds what was lost before to a pseudo-gradient. Returns whether the sum is finite.
 *
 * @param feedback the share of `before` that is kept
 */
export const addResidual = (
  g: Float32Array,
  before: Float32Array | undefined,
  feedback: number,
  whole: Float32Array,
): boolean =>
  before === undefined
    ? compute('whole = g', { g }, { whole })
    : compute('whole = g + feedback * before', { g, feedback, before }, { whole })

/** Encodes `whole`, and leaves in it only what that has lost. @returns `sent`, with the decoded values */
export function sendFrom(
  whole: Float32Array,
  codec: Codec,
  payload: Uint8Array,
  sent: Float32Array,
): Float32Array {
  subtract(whole, codec.decode(codec.encode(whole, payload), whole.length, sent), whole)
  return sent
}

/** The residual after a round that counted as applied turned out not to be. */
export const undoingRound = 'rest = residual - (after - before)'

/** The given vectors stay unchanged. */
export function withoutRound(residual: Float32Array, { before, after }: Residual): Float32Array {
  if (residual === after) return before
  const rest = new Float32Array(residual.length)
  compute(undoingRound, { residual, before, after }, { rest })
  return rest
}

/**
 * The worker's position after a round that began at `start`: `start - g`, and not what the server makes of
 * the payload. The worker's inner state and next steps belong to the position that it actually reached. As `g
 * - sent` is in the residual, it would be sent twice if the next round had to make up for it.
 */
export const positionAfter = 'end = start - (sent + (after - before))'
