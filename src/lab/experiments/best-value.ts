// Chooses the best value of a tuned key. If it is at the edge of the grid, the grid was too narrow, and
// further values are tried.
import type { Values } from '../../protocol/swarmfile/sweep.js'

/** One value for each tuned key, and the resulting loss. */
export interface Tried {
  readonly point: Values
  /** In nats; infinite if the run diverged. */
  readonly loss: number
}

/**
 * Maximum number of values added to a grid. If the loss keeps falling beyond that, tuning is not the
 * problem.
 */
const MAX_ADDED = 4

/** The point with the lowest loss; if all diverged, the smallest values, next to which others may work. */
export function bestOf(tried: readonly Tried[]): Tried {
  const isSmaller = (a: Tried, b: Tried) =>
    Object.entries(a.point).every(([key, value]) => Number(value) <= Number(b.point[key]))
  return tried.reduce((best, one) =>
    one.loss < best.loss || (one.loss === Infinity && best.loss === Infinity && isSmaller(one, best))
      ? one
      : best,
  )
}

/**
 * The next points beyond each edge of the grid on which the best point lies; empty if it is not on an
 * edge.
 *
 * @param allows whether these values are valid for a run
 */
export function pointsBeyond(
  grids: readonly Values[],
  tried: readonly Tried[],
  allows: (point: Values) => boolean,
): readonly Values[] {
  const { point } = bestOf(tried)
  return Object.entries(point).flatMap(([key, best]) => {
    const values = valuesOf(
      key,
      tried.map((one) => one.point),
    )
    const isFull = values.length >= valuesOf(key, grids).length + MAX_ADDED
    const next = isFull ? null : nextValue(values, best)
    return next !== null && allows({ ...point, [key]: next }) ? [{ ...point, [key]: next }] : []
  })
}

/** All values of a key that were tried, in ascending order. */
export const valuesOf = (key: string, points: readonly Values[]): readonly unknown[] =>
  [...new Set(points.map((point) => point[key]))].sort((a, b) => Number(a) - Number(b))

/**
 * Extrapolates the grid by the ratio of its last two values at that edge; null if the best value is not at an
 * edge, or the grid is not numeric.
 */
function nextValue(values: readonly unknown[], best: unknown): number | null {
  const at = values.indexOf(best)
  const inner = at === 0 ? values[1] : at === values.length - 1 ? values[at - 1] : undefined
  if (typeof best !== 'number' || typeof inner !== 'number' || best <= 0 || inner <= 0) return null
  return Number(((best * best) / inner).toPrecision(2))
}
