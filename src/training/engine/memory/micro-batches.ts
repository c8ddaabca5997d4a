// Splits batches that do not fit in memory into micro-batches,
// and combines their gradients into that of the whole batch.
import type { RowShape } from '../../model/architecture.js'
import type { Measures } from '../engine.js'

/** Rows of a batch, [first, first + rows). */
interface Rows {
  readonly first: number
  readonly rows: number
}

export interface MicroBatch extends Rows {
  /** The rows' tokens, as a flat view into the batch. */
  readonly tokens: Int32Array
  /**
   * Its share of all predictions up to its own last row; 1 for the first micro-batch with any predictions.
   */
  readonly weight: number
}

/**
 * The smallest number of parts with at most `microBatchSize` rows, as even as possible. The last part may be smaller.
 * @param rows rows of the whole batch
 */
function evenParts(rows: number, microBatchSize: number): Rows[] {
  const parts = Math.ceil(rows / Math.min(rows, microBatchSize))
  const size = Math.ceil(rows / parts)
  return Array.from({ length: Math.ceil(rows / size) }, (_, i) => {
    const first = i * size
    return { first, rows: Math.min(rows, first + size) - first }
  })
}

/** @param tokens rows, flat */
export function microBatches(tokens: Int32Array, shape: RowShape, microBatchSize: number): MicroBatch[] {
  const length = shape.rowLength
  let before = 0
  return evenParts(tokens.length / length, microBatchSize).map(({ first, rows }) => {
    const own = tokens.subarray(first * length, (first + rows) * length)
    const predicted = predictedOf(own, shape)
    before += predicted
    return { first, rows, tokens: own, weight: before === 0 ? 0 : predicted / before }
  })
}

/** Number of targets that count. */
export function predictedOf(tokens: Int32Array, { rowLength, predictions }: RowShape): number {
  let count = 0
  for (let at = 0; at < tokens.length; at++)
    if (at % rowLength >= rowLength - predictions && tokens[at] >= 0) count += 1
  return count
}

/**
 * The distinct sizes of a batch's parts, the larger one
 * first. Compiled engines need a separate program for each.
 */
export function microBatchSizes(rows: number, microBatchSize: number): number[] {
  return [...new Set(evenParts(rows, microBatchSize).map((part) => part.rows))]
}

/**
 * Updates the mean over all predictions so far with a part of this weight. A running mean needs no scaling at
 * the end, and unlike a sum it cannot grow larger than its terms.
 */
export function runningMean(mean: number, value: number, weight: number): number {
  return mean + weight * (value - mean)
}

/** Updates the running means of all measures. */
export const meansWith = (means: Measures, { loss, accuracy }: Measures, weight: number): Measures => ({
  loss: runningMean(means.loss, loss, weight),
  ...(accuracy !== undefined && { accuracy: runningMean(means.accuracy ?? 0, accuracy, weight) }),
})

/**
 * Measures the parts of a batch one after another, and returns the means over the whole batch.
 * @param tokens rows, flat
 * @param measure gives the likeliest tokens also for the targets that do not count
 */
export async function meanOverParts(
  tokens: Int32Array,
  shape: RowShape,
  microBatchSize: number,
  measure: (tokens: Int32Array, rows: number) => Promise<Measures>,
): Promise<Measures> {
  let means: Measures = { loss: 0 }
  const { rowLength, predictions } = shape
  const likeliest: number[][] = []
  for (const part of microBatches(tokens, shape, microBatchSize)) {
    const measured = await measure(part.tokens, part.rows)
    means = meansWith(means, measured, part.weight)
    const targetAt = (i: number) =>
      part.tokens[i + (Math.floor(i / predictions) + 1) * (rowLength - predictions)]
    if (measured.likeliest !== undefined)
      likeliest.push(measured.likeliest.filter((_, i) => targetAt(i) >= 0))
  }
  return likeliest.length === 0 ? means : { ...means, likeliest: likeliest.flat() }
}
