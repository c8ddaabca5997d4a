// Combines the losses of several runs into a line with a band, against updates, tokens, time or bytes.
import { type Amount, lossAt } from '../experiments/curve.js'
import type { Measures } from '../experiments/measures.js'
import { statOf } from '../experiments/statistics.js'

export interface LossPoint {
  /** Number of updates, tokens, seconds or bytes. */
  readonly x: number
  readonly mean: number
  /** One standard deviation below and above the mean; equal to the mean if there is only one run. */
  readonly low: number
  readonly high: number
}

/** More points would not be visible. */
const maxPoints = 200

/**
 * The mean at every point of any run, up to the end of the shortest one. As each seed validates at different times,
 * losses between its points are interpolated.
 */
export function lossLine(runs: readonly Measures[], amount: Amount): readonly LossPoint[] {
  const curves = runs.map(({ curve }) => curve).filter(({ length }) => length > 0)
  if (curves.length === 0) return []
  const end = Math.min(...curves.map((curve) => curve[curve.length - 1][amount]))
  const all = curves.flatMap((curve) => curve.map((point) => point[amount]))
  const places = [...new Set(all)].filter((x) => x <= end).sort((a, b) => a - b)
  return thinned(places).flatMap((x) => {
    const losses = curves.flatMap((curve) => lossAt(curve, amount, x) ?? [])
    const stat = statOf(losses.filter(Number.isFinite))
    if (stat === null) return []
    const { mean, sd } = stat
    return [{ x, mean, low: mean - (sd ?? 0), high: mean + (sd ?? 0) }]
  })
}

/** Thins out evenly, but always keeps the last one. */
function thinned(places: readonly number[]): readonly number[] {
  if (places.length <= maxPoints) return places
  const step = (places.length - 1) / (maxPoints - 1)
  return Array.from({ length: maxPoints }, (_, i) => places[Math.round(i * step)])
}
