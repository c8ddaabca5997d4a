// Points scattered around a centre, which minimises the loss of the quadratic. Shards contain different
// points, so that workers pull in different directions; so do batches, so that gradients are noisy.
import { hash32 } from '../../base/random.js'
import type { SampleSplits } from './sample-set.js'

const DIMENSIONS = 128
/** Number of distinct points, and of consecutive samples of each. */
const POINTS = 64
const EACH = 100

/**
 * In byte steps: the middle of a byte, the distance of the centre from it, and that of the points from the
 * centre.
 */
const [MIDDLE, PLACE, SCATTER] = [128, 64, 32]

const sign = (...counters: readonly number[]): number => (hash32(...counters) & 1) * 2 - 1

/**
 * Points that are equal on every machine. Their second half mirrors the first, so that their mean is exactly
 * the centre.
 */
export function scatteredPoints(): SampleSplits {
  const write = (index: number, record: Uint8Array) => {
    const point = Math.floor(index / EACH)
    const half = POINTS / 2
    const side = point < half ? 1 : -1
    for (let i = 0; i < DIMENSIONS; i++)
      record[i] = MIDDLE + PLACE * sign(0, i) + SCATTER * side * sign(1, point % half, i)
  }
  return { shape: [DIMENSIONS], classes: 1, train: { count: POINTS * EACH, write }, test: null }
}
