// Half precision: its own values are restored exactly, and others are rounded to the nearest.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { bf16ToHalf, narrowToHalf, widenHalf } from '../../../src/protocol/vectors/half.js'

const halfOf = (value: number): number => narrowToHalf(Float32Array.of(value))[0]

const all = widenHalf(Uint16Array.from({ length: 2 ** 16 }, (_, bits) => bits))

describe('Half precision', () => {
  it('restores all of its values, including infinities and signed zeros', () => {
    for (const [bits, value] of all.entries())
      if (!Number.isNaN(value)) assert.equal(halfOf(value), bits, `${bits}`)
    assert.equal(halfOf(Number.NaN), 0x7e00)
  })

  it('rounds every bfloat16 value as it rounds the same value in single precision', () => {
    const patterns = new Uint16Array(2 ** 16).map((_, bits) => bits)
    const singles = new Float32Array(Uint32Array.from(patterns, (bits) => bits << 16).buffer)
    assert.deepEqual(bf16ToHalf(patterns), narrowToHalf(singles))
  })

  it('rounds to the nearest value, ties to even', async () => {
    await fc.assert(
      fc.property(fc.nat(0x7bfe), fc.nat(256), (bits, part) => {
        // A 256th of a step is exact.
        const value = all[bits] + (part / 256) * (all[bits + 1] - all[bits])
        const nearest = part === 128 ? bits + (bits % 2) : bits + Number(part > 128)
        assert.equal(halfOf(value), nearest)
      }),
    )
    assert.equal(halfOf(65_519), 0x7bff)
    assert.equal(halfOf(65_520), 0x7c00)
    assert.equal(halfOf(-1e30), 0xfc00)
    assert.equal(halfOf(2 ** -25), 0)
    assert.equal(halfOf(1e-40), 0)
  })
})
