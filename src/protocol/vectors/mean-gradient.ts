// Averages one piece of a team's gradients, leaving out those that are corrupt.
import { sum } from '../../base/statistics.js'
import { cosine } from './sketch.js'
import { subtract, sumOfSquares } from './vector.js'

/** A piece of one machine's gradient, with the norm and the weight of the whole gradient. */
export interface GradientPiece {
  readonly values: Float32Array
  readonly norm: number
  readonly targets: number
}

/** Honest gradients of one step do not differ by this factor, unless both are so small that clipping leaves them alone. */
const maxNormRatio = 10
/** Rounding to bfloat16 lengthens a vector by less than this factor. */
const rounding = 1.01

/**
 * The largest norm that is plausible in a step. It follows from the lower median, so that a faulty machine cannot raise
 * it, and all members get the same.
 */
export function normLimit(pieces: readonly GradientPiece[], clip: number): number {
  const norms = pieces.map(({ norm }) => norm).sort((a, b) => a - b)
  return maxNormRatio * Math.max(clip, norms[(norms.length - 1) >> 1])
}

/** Whether the values are finite, and could be part of a vector with this norm. */
export const fitsNorm = (values: Float32Array, norm: number): boolean =>
  Math.sqrt(sumOfSquares(values)) <= rounding * norm

/** The mean, weighted by the number of predictions, which is what one machine would compute from all the rows. */
export function meanOf(pieces: readonly GradientPiece[], length: number): Float32Array {
  const total = Math.max(1, sum(pieces.map(({ targets }) => targets)))
  const mean = new Float32Array(length)
  for (const { values, targets } of pieces) {
    const weight = targets / total
    for (let i = 0; i < length; i++) mean[i] += weight * values[i]
  }
  return mean
}

/** Agreement is measured on at most this many values of each piece. */
const sampledValues = 4096

/** The cosine similarity of each piece with the sum of the others. */
export function agreementAmong(pieces: readonly GradientPiece[]): number[] {
  const length = Math.min(sampledValues, pieces[0].values.length)
  const stride = Math.floor(pieces[0].values.length / length)
  const total = new Float32Array(length)
  const samples = pieces.map(({ values, targets }) => {
    const sample = new Float32Array(length)
    for (let i = 0; i < length; i++) sample[i] = targets * values[i * stride]
    for (let i = 0; i < length; i++) total[i] += sample[i]
    return sample
  })
  return samples.map((sample) => {
    const others = subtract(total, sample)
    return cosine(sample, others) / Math.sqrt(sumOfSquares(sample) * sumOfSquares(others)) || 0
  })
}
