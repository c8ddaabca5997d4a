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
import { type Fragment, lengthOf, wholeVector } from './fragments.js'
import { firstNonFinite, subtract, sumOfSquares } from './vector.js'

/** How encoding a round's pseudo-gradient changed the residual. */
export interface Residual<Values extends Vector = Float32Array> {
  /** Everything lost up to then. */
  readonly before: Values
  /** Everything lost now. This is valid if the round is applied, or as long as it has no verdict. */
  readonly after: Values
}

export interface Compressed {
  readonly payload: Uint8Array
  /** Null if nothing was lost, now or before. */
  readonly residual: Residual | null
  /** Euclidean norm of the decoded values. */
  readonly norm: number
  /** Its square, from which the next slice continues. */
  readonly squares: number
}

/**
 * Encodes a pseudo-gradient together with what was lost before.
 *
 * @param g must be finite
 * @param before null if nothing was ever lost
 * @param fragment the part to send
 * @param feedback the share of `before` that is kept
 * @param earlier if `g` is a slice: where it begins, and `squares` of the slice before it
 * @throws Error if the sum is not finite
 */
export function compress(
  g: Float32Array,
  before: Float32Array | null,
  codec: Codec,
  fragment: Fragment = wholeVector(g),
  feedback = 1,
  earlier = { at: 0, squares: 0 },
): Compressed {
  const measured = (sent: Float32Array) => {
    const squares = sumOfSquares(sent, earlier.squares)
    return { squares, norm: Math.sqrt(squares) }
  }
  if (before === null && codec.name === 'fp32' && lengthOf(fragment) === g.length) {
    return { payload: codec.encode(g), residual: null, ...measured(g) }
  }
  const lost = before ?? new Float32Array(g.length)
  const whole = new Float32Array(g.length)
  for (let i = 0; i < g.length; i++) whole[i] = g[i] + feedback * lost[i]
  const bad = firstNonFinite(whole)
  if (bad >= 0)
    throw new Error(`together with the residual it is ${whole[bad]} at parameter ${earlier.at + bad}`)
  const due = whole.subarray(fragment.start, fragment.end)
  const payload = codec.encode(due)
  const sent = codec.decode(payload, due.length)
  subtract(due, sent, due)
  return { payload, residual: { before: lost, after: whole }, ...measured(sent) }
}

/** The residual after a round that counted as applied turned out not to be. The given vectors stay unchanged. */
export function withoutRound(residual: Float32Array, { before, after }: Residual): Float32Array {
  if (residual === after) return before
  const rest = new Float32Array(residual.length)
  for (let i = 0; i < rest.length; i++) rest[i] = residual[i] - (after[i] - before[i])
  return rest
}

/**
 * The worker's position after a round that began at `start`: `start - g`, and not what the server makes of
 * the payload. The worker's inner state and next steps belong to the position that it actually reached. As `g
 * - sent` is in the residual, it would be sent twice if the next round had to make up for it.
 *
 * @param residual of the round; `g` is the sum of what was sent and what was lost
 */
export function positionAfter(
  start: Float32Array,
  sent: Float32Array,
  residual: Residual | null,
): Float32Array {
  const end = new Float32Array(start.length)
  if (residual === null) for (let i = 0; i < end.length; i++) end[i] = start[i] - sent[i]
  else {
    const { before, after } = residual
    for (let i = 0; i < end.length; i++) end[i] = start[i] - (sent[i] + (after[i] - before[i]))
  }
  return end
}

/**
 * Subtracts values from a position, in place. In a run with fragments, a worker's position is theta minus its
 * residual, minus those of its own contributions that theta does not include yet. If it continued without the
 * progress that it has not sent, it would make that progress again. If the outer step applies contributions
 * unchanged, this position is where the worker's latest round ended.
 *
 * @param from index of the first value to change
 */
export function subtractInPlace(position: Float32Array, values: Float32Array, from = 0): void {
  for (let i = 0; i < values.length; i++) position[from + i] -= values[i]
}
