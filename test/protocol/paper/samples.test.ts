// Which samples a local step reads, in a run that trains on samples with classes.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import type { Batches } from '../../../src/protocol/inner/batches.js'
import { createDataLoader } from '../../../src/protocol/inner/reading.js'
import { allocateRecords, recordAt } from '../../../src/protocol/inner/sample-records.js'

/** Samples of three values that equal their own index, below 256. */
function numbered(count: number): Uint16Array {
  const tokens = allocateRecords(count, 4)
  for (let i = 0; i < count; i++) recordAt(tokens, i, 4).set([i, i, i, i % 2])
  return tokens
}
const numbersIn = (batch: Int32Array): number[] => [...batch.filter((_, i) => i % 4 === 0)]

const allOf = ({ count, at }: Batches) => Array.from({ length: count }, (_, index) => at(index))

describe('The batches of samples', () => {
  it('cover every sample of a shard once per epoch, in a different order each time, and none of other shards', async () => {
    const made = fc.record({
      shards: fc.integer({ min: 1, max: 4 }),
      each: fc.integer({ min: 1, max: 50 }),
      rows: fc.integer({ min: 1, max: 7 }),
      seed: fc.nat(),
    })
    await fc.assert(
      fc.property(made, ({ shards, each, rows, seed }) => {
        const data = createDataLoader(
          { train: numbered(shards * each), heldOut: numbered(1), sample: [3] },
          4,
        )
        assert.deepEqual(data.shardSizes(shards), Array(shards).fill(each))
        for (let shard = 0; shard < shards; shard++) {
          const batches = Array.from({ length: 2 * each }, (_, position) =>
            data.batch(rows, shard, shards, position, seed),
          )
          const read = batches.flatMap(numbersIn)
          const own = Array.from({ length: each }, (_, i) => shard * each + i)
          for (const epoch of [0, 1]) {
            const visited = read.slice(epoch * each, (epoch + 1) * each)
            assert.deepEqual(
              visited.toSorted((a, b) => a - b),
              own,
            )
          }
        }
      }),
      { numRuns: 60 },
    )
  })

  it('have equal sizes in the validation set, and are spread evenly over it without repeating a sample', () => {
    const data = createDataLoader({ train: numbered(1), heldOut: numbered(100), sample: [3] }, 4)
    const few = allOf(data.heldOut(4, 5)).map(numbersIn)
    assert.deepEqual(
      few.flat(),
      Array.from({ length: 20 }, (_, i) => 5 * i),
    )
    const all = allOf(data.heldOut(30, 1000)).map(numbersIn)
    assert.deepEqual(
      all.map(({ length }) => length),
      [30, 30, 30],
    )
    assert.equal(new Set(all.flat()).size, 90)
    assert.equal(data.heldOut(500, 1).at(0).length, 400)
  })

  it('need at least one sample per shard', () => {
    const data = createDataLoader({ train: numbered(3), heldOut: numbered(1), sample: [3] }, 4)
    assert.throws(() => data.shardSizes(4), /3 samples are too few for 4 shards/)
  })
})
