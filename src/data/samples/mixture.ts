// Points from a mixture of mixtures of Gaussians: each class consists of several, with centres in random
// directions. This is the task of the toy example published with arXiv 2401.09135, on which asynchronous
// Nesterov momentum fails as it does on text.
import { fillNormal, randomStream } from '../../base/random-stream.js'
import type { SampleSplits } from './sample-set.js'

export interface Mixture {
  readonly points: number
  readonly dimensions: number
}

/** As published: 128,000 points of 512 dimensions. */
export const publishedMixture: Mixture = { points: 128_000, dimensions: 512 }

/** Enough to tell methods apart in seconds. */
export const smallMixture: Mixture = { points: 16_384, dimensions: 64 }

/**
 * As published: the number of classes, the Gaussians per class, and their standard deviation. Centres have
 * distance 1 from the origin.
 */
const CLASSES = 4
const GAUSSIANS = 8
const DEVIATION = 0.5

/**
 * The byte steps in a coordinate of 1. A byte covers 4 standard deviations to each side, in steps of 1/32 of
 * one.
 */
const STEPS = 64
const MIDDLE = 127.5

/** Size of a table of normal random numbers for the coordinates; drawing each separately would take seconds. */
const TABLE = 2 ** 16

/** The points depend only on the seed, not on the machine. */
export function gaussianMixture({ points, dimensions }: Mixture, seed = 1): SampleSplits {
  const normal = new Float32Array(TABLE)
  fillNormal(normal, DEVIATION, seed, 0)
  const centres = Array.from({ length: CLASSES * GAUSSIANS }, (_, i) => direction(dimensions, seed, i + 1))
  const write = (index: number, record: Uint8Array) => {
    const uniform = randomStream(seed, index, 0)
    const gaussian = Math.floor(uniform() * centres.length)
    const centre = centres[gaussian]
    for (let i = 0; i < dimensions; i++) {
      const value = centre[i] + normal[Math.floor(uniform() * TABLE)]
      record[i] = Math.max(0, Math.min(255, Math.round(MIDDLE + STEPS * value)))
    }
    record[dimensions] = gaussian % CLASSES
  }
  return { shape: [dimensions], classes: CLASSES, train: { count: points, write }, test: null }
}

/** A random vector of length 1. */
function direction(dimensions: number, seed: number, stream: number): Float32Array {
  const values = new Float32Array(dimensions)
  fillNormal(values, 1, seed, stream)
  const length = Math.sqrt(values.reduce((sum, value) => sum + value * value, 0))
  return values.map((value) => value / length)
}
