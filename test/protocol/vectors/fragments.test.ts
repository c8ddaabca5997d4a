// Which part of the parameters each fragment covers.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { fragmentAt, lengthOf, maxFragments } from '../../../src/protocol/vectors/fragments.js'

const splits = fc
  .integer({ min: 1, max: 20_000 })
  .chain((parameters) =>
    fc.tuple(fc.constant(parameters), fc.integer({ min: 1, max: Math.min(64, maxFragments(parameters)) })),
  )

describe('The fragments of a parameter vector', () => {
  it('cover every parameter once, in order, and none of them is empty', async () => {
    await fc.assert(
      fc.property(splits, ([parameters, count]) => {
        const all = Array.from({ length: count }, (_, index) => fragmentAt(parameters, count, index))
        const ends = all.map(({ end }) => end)
        assert.deepEqual(
          all.map(({ start }) => start),
          [0, ...ends.slice(0, -1)],
        )
        assert.equal(ends.at(-1), parameters)
        assert.ok(all.every((fragment) => lengthOf(fragment) > 0))
      }),
    )
  })

  it('start at whole SIMD vectors and differ by at most one of them in size', async () => {
    await fc.assert(
      fc.property(splits, ([parameters, count]) => {
        const all = Array.from({ length: count }, (_, index) => fragmentAt(parameters, count, index))
        assert.ok(all.every(({ start }) => start % 4 === 0))
        const units = all.map((fragment) => Math.ceil(lengthOf(fragment) / 4))
        assert.ok(Math.max(...units) - Math.min(...units) <= 1)
      }),
    )
  })

  it('are the whole vector if there is only one', () => {
    assert.deepEqual(fragmentAt(7, 1, 0), { start: 0, end: 7 })
  })

  it('are refused if one would be empty, or if the index does not exist', () => {
    assert.equal(maxFragments(9), 3)
    assert.throws(() => fragmentAt(9, 4, 0), /no fragment 0 when 9 parameters are divided into 4 fragments/)
    assert.throws(() => fragmentAt(9, 2, 2), /no fragment 2/)
  })
})
