// Statistics of measurements. Median and spread are robust against a single outlier.

export function sum(values: Iterable<number>): number {
  let total = 0
  for (const value of values) total += value
  return total
}

/** The mean, or 0 for an empty list. */
export const mean = (values: readonly number[]): number => sum(values) / Math.max(1, values.length)

/** The median, or 0 for an empty list. */
export function median(values: readonly number[]): number {
  if (values.length === 0) return 0
  const sorted = inOrder(values)
  const middle = sorted.length >> 1
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
}

/** The core takes medians of a few values for every message. For so few, inserting is several times as fast as `sort`. */
function inOrder(values: readonly number[]): number[] {
  const sorted = values.slice()
  if (sorted.length > 32) return sorted.sort((a, b) => a - b)
  for (let next = 1; next < sorted.length; next++) {
    let at = next
    for (; at > 0 && sorted[at - 1] > values[next]; at--) sorted[at] = sorted[at - 1]
    sorted[at] = values[next]
  }
  return sorted
}

/** Median absolute deviation. */
export function spread(values: readonly number[]): number {
  const centre = median(values)
  return median(values.map((value) => Math.abs(value - centre)))
}

/** The 95 % Wilson score interval of a proportion, which also holds for few trials and near 0 or 1. */
export function confidenceInterval(successes: number, trials: number): [low: number, high: number] {
  const z = 1.96
  const centre = (successes + z ** 2 / 2) / (trials + z ** 2)
  const radius = (z * Math.sqrt((successes * (trials - successes)) / trials + z ** 2 / 4)) / (trials + z ** 2)
  return [successes === 0 ? 0 : centre - radius, successes === trials ? 1 : centre + radius]
}

export const clamp = (value: number, least: number, most: number): number =>
  Math.min(most, Math.max(least, value))

export const toTwoDigits = (value: number): number => Number(value.toPrecision(2))

/** 1 if both are zero. */
export function cosineSimilarity(a: ArrayLike<number>, b: ArrayLike<number>): number {
  let [ab, aa, bb] = [0, 0, 0]
  for (let i = 0; i < a.length; i++) {
    ab += a[i] * b[i]
    aa += a[i] ** 2
    bb += b[i] ** 2
  }
  return aa + bb === 0 ? 1 : ab / Math.sqrt(aa * bb)
}
