// Sequential streams of random numbers for bulk draws: initial parameters, synthetic data, sampling.
import { hash32 } from './random.js'

/** Mulberry32 advances its state by this, and scrambles the state into a word. */
const INCREMENT = 0x6d2b79f5

function wordOf(state: number): number {
  let word = Math.imul(state ^ (state >>> 15), state | 1)
  word ^= word + Math.imul(word ^ (word >>> 7), word | 61)
  return (word ^ (word >>> 14)) >>> 0
}

/**
 * Uniform numbers in [0, 1) with 32 random bits each, using mulberry32 seeded with a hash of the seed and the
 * purpose of the stream. It uses integer arithmetic only, so the numbers are the same on every machine.
 */
export function randomStream(...seed: readonly number[]): () => number {
  let state = hash32(...seed)
  return () => {
    state = (state + INCREMENT) | 0
    return wordOf(state) / 2 ** 32
  }
}

/** Uniform draws per value. The sum of 12 draws minus 6 has mean 0 and variance 1, and is nearly normal. */
const DRAWS = 12

/** Values drawn in one call. V8 optimizes a function that is called often far better than one long loop. */
const PIECE = 1024

/** Nearly normal numbers with mean 0, from additions and multiplications alone, whose results never differ. */
export function fillNormal(values: Float32Array, deviation: number, seed: number, stream: number): void {
  let state = hash32(seed, stream) | 0
  for (let first = 0; first < values.length; first += PIECE)
    state = fillPiece(values.subarray(first, first + PIECE), deviation, state)
}

/** Returns the state after the last draw. */
function fillPiece(values: Float32Array, deviation: number, from: number): number {
  let state = from | 0
  for (let i = 0; i < values.length; i++) {
    let sum = 0
    for (let draw = 0; draw < DRAWS; draw++) {
      state = (state + INCREMENT) | 0
      sum += wordOf(state)
    }
    values[i] = (sum / 2 ** 32 - DRAWS / 2) * deviation
  }
  return state
}
