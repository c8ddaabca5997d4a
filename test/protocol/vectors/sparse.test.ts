// The codec that sends one value in 32.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { normal } from '../../../src/base/random.js'
import { sparse } from '../../../src/protocol/vectors/sparse.js'
import { norm, subtract } from '../../../src/protocol/vectors/vector.js'

const decoded = (values: Float32Array) => sparse.decode(sparse.encode(values), values.length)
const errorOf = (values: Float32Array) => norm(subtract(values, decoded(values)))

describe('The sparse codec', () => {
  it('sends the position and the sign of the largest value in each group, after their mean magnitude', () => {
    const values = Object.assign(new Float32Array(36), { 1: 1, 2: -3, 31: 2, 32: 0.5, 35: 1 })
    assert.deepEqual([...sparse.encode(values)], [0, 0, 0, 0x40, 0b11_1_00010, 0])
    assert.deepEqual(decoded(values), Object.assign(new Float32Array(36), { 2: -2, 35: 2 }))
  })

  it('finds every position and sign again, also where a code spans two bytes', () => {
    const values = new Float32Array(32 * 70)
    for (let group = 0; group < 70; group++) values[32 * group + ((group * 7) % 32)] = group % 3 ? 1 : -1
    assert.deepEqual(decoded(values), values)
  })

  it('takes 0.22 bits for each value, and carries two thirds of the variance that those could', () => {
    const [values, bits] = [Float32Array.from({ length: 2 ** 16 }, (_, i) => normal(1, i)), 7 / 32]
    assert.equal(8 * sparse.encodedBytes(values.length), bits * values.length)
    const share = (1 - (errorOf(values) / norm(values)) ** 2) / (1 - 2 ** (-2 * bits))
    assert.ok(Math.abs(share - 2 / 3) < 0.03, `${share}`)
  })

  it('has an error that is shorter than the values, so that error feedback converges', async () => {
    const numbers = fc.array(fc.integer({ min: -1e6, max: 1e6 }), { maxLength: 1_100, size: 'max' })
    await fc.assert(
      fc.property(numbers, (some) => {
        const values = Float32Array.from(some)
        assert.ok(errorOf(values) <= 0.9996 * norm(values))
      }),
    )
  })

  it('refuses a position beyond the last value', () => {
    assert.throws(() => sparse.decode(Uint8Array.of(0, 0, 0, 0x40, 5), 3), /position 5 is beyond/)
  })
})
