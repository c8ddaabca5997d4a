// Scaling laws of a sweep (arXiv 2409.13198): how the loss falls with size, tokens and compute, and when
// additional clusters pay off.
import { type LossFloor, lossFloorOf } from './loss-floor.js'
import { fitPowerLaw, type PowerLaw, placeOf, type Sample, valueAt } from './power-law.js'
import type { Row } from './row.js'

/** The data of one row; each peer represents a cluster. */
export interface Point {
  /** The row's value on the axis `method`, if the sweep has one. Each method has laws of its own. */
  readonly method?: string
  readonly clusters: number
  /** N in the laws: parameters without embeddings. */
  readonly size: number
  /** All parameters, which determine the traffic. */
  readonly parameters: number
  readonly tokens: number
  /** H: local steps per round. */
  readonly steps: number
  readonly loss: number
}

/** How the loss of a given number of clusters depends on one quantity. */
export interface Law extends Pick<Point, 'method' | 'clusters'> {
  readonly by: Amount
  /** What the points have in common; null for compute, where each point uses the best size. */
  readonly at: { readonly size: number } | { readonly tokens: number } | null
  readonly law: PowerLaw
  /** The largest point as predicted from the others; null if too few remain to fit a law. */
  readonly heldOut: { readonly predicted: number; readonly measured: number } | null
}

/** The benefit of several clusters for a given model and number of tokens. */
export interface ClusterBenefit extends Point {
  /** Fraction of the tokens that a single cluster needs for the same loss. */
  readonly efficiency: number
  /** Equivalent number of clusters if local training had no cost. */
  readonly worth: number
  /**
   * Maximum duration of an exchange, in local steps, for additional clusters to pay off: (worth - 1) H. They
   * never do if it is 0 or less.
   */
  readonly exchangeSteps: number
  /**
   * Bytes that a cluster's link must carry per local step in fp32, for a ring and for
   * an exchange through a leader.
   */
  readonly bytesPerStep: { readonly ring: number; readonly leader: number } | null
}

export interface Scaling {
  readonly floor: LossFloor
  readonly laws: readonly Law[]
  readonly worths: readonly ClusterBenefit[]
}

const amounts = {
  size: ({ size }: Point) => size,
  tokens: ({ tokens }: Point) => tokens,
  /** 6 N D, in floating-point operations. */
  compute: ({ size, tokens }: Point) => 6 * size * tokens,
} as const

type Amount = keyof typeof amounts

export function scalingOf(points: readonly Point[]): Scaling {
  const floor = floorOf(points)
  const laws = linesOf(points).map((line) => lawOf(line, points, floor.value))
  return { floor, laws, worths: worthsOf(points, laws) }
}

export const pointsOf = (rows: readonly Row[]): readonly Point[] =>
  rows.flatMap(({ settings, peers: clusters, nonEmbedding: size, parameters, tokens, meanSteps, loss }) => {
    if (tokens === null || meanSteps === null || loss === null) return []
    const measured = { tokens: tokens.mean, steps: meanSteps.mean, loss: loss.mean }
    return [{ method: settings.method, clusters, size, parameters, ...measured }]
  })

/** The points of one law in ascending order. */
interface Line extends Pick<Law, 'method' | 'clusters' | 'by' | 'at'> {
  readonly points: readonly Point[]
}

function linesOf(points: readonly Point[]): readonly Line[] {
  const ofMethods = [...Map.groupBy(points, ({ method }) => method).values()]
  const ofClusters = ofMethods.flatMap((some) => groupsOf(some, ({ clusters }) => clusters))
  return ofClusters.flatMap((own) => {
    const { method, clusters } = own[0]
    const lineBy = (by: Amount, at: Law['at'], points: readonly Point[]) => ({
      method,
      clusters,
      by,
      at,
      points,
    })
    const lines: readonly Line[] = [
      ...groupsOf(own, amounts.tokens).map((some) =>
        lineBy('size', { tokens: some[0].tokens }, sorted(some, amounts.size)),
      ),
      ...groupsOf(own, amounts.size).map((some) =>
        lineBy('tokens', { size: some[0].size }, sorted(some, amounts.tokens)),
      ),
      lineBy('compute', null, frontierOf(own)),
    ]
    return lines.filter((line) => new Set(line.points.map(amounts[line.by])).size >= 2)
  })
}

/** Points with a lower loss than all points that used less compute. */
function frontierOf(points: readonly Point[]): readonly Point[] {
  let least = Number.POSITIVE_INFINITY
  return sorted(points, amounts.compute).filter(({ loss }) => {
    const isBetter = loss < least
    least = Math.min(least, loss)
    return isBetter
  })
}

const samplesOf = ({ by, points }: Pick<Line, 'by' | 'points'>): readonly Sample[] =>
  points.map((point) => ({ x: amounts[by](point), y: point.loss }))

/** Excludes the laws over compute, because their points are already in the others. */
const floorOf = (points: readonly Point[]): LossFloor =>
  lossFloorOf(linesOf(points).flatMap((line) => (line.by === 'compute' ? [] : [samplesOf(line)])))

function lawOf(line: Line, all: readonly Point[], floor: number): Law {
  const { method, clusters, by, at } = line
  return { method, clusters, by, at, law: fitPowerLaw(samplesOf(line), floor), heldOut: heldOutOf(line, all) }
}

/** Points of similar size are excluded from the fit, and from the estimate of the floor. */
function heldOutOf({ by, points }: Line, all: readonly Point[]): Law['heldOut'] {
  const largest = points[points.length - 1]
  const isSmaller = (point: Point) => tolerance * amounts[by](point) < amounts[by](largest)
  const others = samplesOf({ by, points: points.filter(isSmaller) })
  if (new Set(others.map(({ x }) => x)).size < 2) return null
  const law = fitPowerLaw(others, floorOf(all.filter(isSmaller)).value)
  return { predicted: valueAt(law, amounts[by](largest)), measured: largest.loss }
}

/** Requires runs of a single cluster at several lengths for comparison. */
function worthsOf(points: readonly Point[], laws: readonly Law[]): readonly ClusterBenefit[] {
  return points.flatMap((point) => {
    const { clusters, size, parameters, tokens, steps, loss } = point
    const alone = laws.find(
      ({ method, clusters, at }) =>
        method === point.method && clusters === 1 && at !== null && 'size' in at && at.size === size,
    )
    if (clusters === 1 || alone === undefined) return []
    const efficiency = placeOf(alone.law, loss) / tokens
    const worth = clusters * efficiency
    const exchangeSteps = (worth - 1) * steps
    const payload = 4 * parameters
    const bytesPerStep =
      exchangeSteps <= 0
        ? null
        : {
            ring: (2 * payload * (1 - 1 / clusters)) / exchangeSteps,
            leader: (2 * payload * (clusters - 1)) / exchangeSteps,
          }
    return [{ ...point, efficiency, worth, exchangeSteps, bytesPerStep }]
  })
}

/**
 * Tolerance for equal amounts, because runs stop only at the end of a round, and sizes do not exactly double.
 */
const tolerance = 1.2

/** Groups points with similar amounts, in ascending order. */
function groupsOf(points: readonly Point[], amount: (point: Point) => number): readonly (readonly Point[])[] {
  const groups: Point[][] = []
  for (const point of sorted(points, amount)) {
    const group = groups.at(-1)
    if (group !== undefined && amount(point) <= tolerance * amount(group[0])) group.push(point)
    else groups.push([point])
  }
  return groups
}

const sorted = (points: readonly Point[], amount: (point: Point) => number): readonly Point[] =>
  [...points].sort((a, b) => amount(a) - amount(b))
