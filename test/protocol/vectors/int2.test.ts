// The codec with two bits per value.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { normal } from '../../../src/base/random.js'
import { int2 } from '../../../src/protocol/vectors/int2.js'
import { norm, subtract } from '../../../src/protocol/vectors/vector.js'

const errorOf = (values: Float32Array): number =>
  norm(subtract(values, int2.decode(int2.encode(values), values.length)))

describe('The int2 codec', () => {
  it('packs four values into a byte, after the scale', () => {
    assert.deepEqual([...int2.encode(Float32Array.of(1, -1, 3, -3))], [0, 0, 0x80, 0x3f, 0b11_10_01_00])
    assert.equal(int2.encodedBytes(129), 36 + 5)
  })

  it('loses an eighth of the variance of normal values, like the best quantizer with four levels', () => {
    const values = Float32Array.from({ length: 2 ** 14 }, (_, i) => normal(1, i))
    assert.ok(Math.abs((errorOf(values) / norm(values)) ** 2 - 0.119) < 0.01)
  })

  it('has an error that is shorter than the values, so that error feedback converges', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: -1e6, max: 1e6 }), { maxLength: 300, size: 'max' }),
        (numbers) => {
          const values = Float32Array.from(numbers)
          assert.ok(errorOf(values) <= 0.97 * norm(values))
        },
      ),
    )
  })
})
