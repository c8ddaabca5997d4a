// A loss curve over versions, with a limited number of points so that it is cheap to copy and draw.
import type { ExactMatch } from '../../protocol/inner/exact-match.js'

/** The loss at a version, in nats per token. */
export interface LossPoint {
  readonly version: number
  readonly loss: number
  /** Share of samples that were classified correctly, if the model is a classifier. */
  readonly accuracy?: number
  /** The counts behind that share. */
  readonly exact?: ExactMatch
}

// More than the columns of a terminal, but few enough to copy for every version of a long run.
const CURVE_POINTS = 512

export function withPoint(
  curve: readonly LossPoint[],
  { version, loss, accuracy, exact }: LossPoint,
): readonly LossPoint[] {
  const point = { version, loss, ...(accuracy !== undefined && { accuracy, ...(exact && { exact }) }) }
  return inserted(curve, point, CURVE_POINTS)
}

/** Adds a point in order of version. Ignores versions that are already there, and thins out a curve that gets too long. */
export function inserted<Point extends LossPoint>(
  curve: readonly Point[],
  point: Point,
  most: number,
): readonly Point[] {
  if (curve.some(({ version }) => version === point.version)) return curve
  const at = curve.findLastIndex(({ version }) => version < point.version) + 1
  return thinned(curve.toSpliced(at, 0, point), most)
}

/** Drops every other point of a curve that is too long, so that it still covers the whole run. */
export const thinned = <Point>(curve: readonly Point[], most: number): readonly Point[] =>
  curve.length <= most ? curve : curve.filter((_, at) => at % 2 === 0 || at === curve.length - 1)
