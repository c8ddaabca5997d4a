// Mixing (Streaming DiLoCo, arXiv 2501.18512): when a worker merges a fragment's new theta, it keeps a share
// of its own position, x = alpha x_local + (1 - alpha) theta. Alpha is the weight of the LOCAL model: 0 takes
// theta as it is, and 1 would never merge anything. Between these moments, the worker moves along with theta.
// What remains of its own position is kept in a separate vector, the drift: x = theta - unsent progress -
// drift. The drift is never sent.
import { compute } from './elementwise.js'
import { subtract } from './vector.js'

/** The worker's position at the end of its latest round, and the drift with which that round began. */
export interface MixingState {
  readonly end: Float32Array
  readonly drift: Float32Array
}

/**
 * Subtracts the drift from a position, in place, and computes a new drift if theta is merged. All vectors
 * cover the same range.
 *
 * @param position as it would be without any drift
 * @param end the worker's position at the end of its latest round; null if nothing is merged
 */
export function mixIn(
  position: Float32Array,
  drift: Float32Array,
  end: Float32Array | null,
  alpha: number,
): void {
  if (end !== null) compute('drift = alpha * (position - end)', { alpha, position, end }, { drift })
  subtract(position, drift, position)
}
