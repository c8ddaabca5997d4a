// Small generated images for tests and trials: eight patterns with random positions, sizes and shades of grey.
import { randomStream } from '../../base/random-stream.js'
import type { SampleSplits } from './sample-set.js'

const SIDE = 16
const COUNT = 4096

/**
 * Whether a pattern covers a point, relative to its centre; `size` is half its height or the width of a
 * stripe.
 */
type Pattern = (x: number, y: number, size: number) => boolean

const isEven = (value: number, size: number): boolean => (Math.floor((2 * value) / size) & 1) === 0

const patterns: readonly Pattern[] = [
  (_x, y, size) => isEven(y, size),
  (x, _y, size) => isEven(x, size),
  (x, y, size) => isEven(x + y, size),
  (x, y, size) => isEven(x, size) === isEven(y, size),
  (x, y, size) => x * x + y * y < size * size,
  (x, y, size) => Math.abs(x * x + y * y - size * size) < 2 * size,
  (x, y, size) => Math.max(Math.abs(x), Math.abs(y)) < size,
  (x, y, size) => Math.min(Math.abs(x), Math.abs(y)) < 1 && Math.max(Math.abs(x), Math.abs(y)) < size + 1,
]

/** The images depend only on the seed, not on the machine. */
export function drawnImages(seed = 1): SampleSplits {
  const write = (index: number, record: Uint8Array) => {
    const uniform = randomStream(seed, index)
    const between = (low: number, high: number) => low + uniform() * (high - low)
    const label = Math.floor(between(0, patterns.length))
    const [middleX, middleY, size] = [between(5, 11), between(5, 11), between(3, 5)]
    const ground = between(40, 215)
    const contrast = between(50, 120) * (ground > 127 ? -1 : 1)
    for (let y = 0; y < SIDE; y++)
      for (let x = 0; x < SIDE; x++) {
        const drawn = patterns[label](x - middleX, y - middleY, size) ? contrast : 0
        record[y * SIDE + x] = Math.max(0, Math.min(255, ground + drawn + between(-25, 25)))
      }
    record[SIDE * SIDE] = label
  }
  return { shape: [SIDE, SIDE, 1], classes: patterns.length, train: { count: COUNT, write }, test: null }
}
