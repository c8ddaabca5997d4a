// Whether a pseudo-gradient may be applied.
import assert from 'node:assert/strict'
import { realWorld } from '../../../src/peer/real-world.js'
import { runJob } from '../../../src/peer/runtime/jobs.js'
import { fp32 } from '../../../src/protocol/vectors/fp32.js'

/** Checks a whole pseudo-gradient `g`, of all parameters or of a fragment. */
async function checkContribution(g: Float32Array, { norm }: { norm: number }, length: number) {
  const request = { payload: fp32.encode(g), codec: fp32.name, density: 1, norm, length }
  return (await runJob(realWorld, 'checkPayload', request)).problem
}

describe('A pseudo-gradient', () => {
  const g = Float32Array.of(3, -4)

  it('is accepted with the size and norm in its manifest', async () => {
    assert.equal(await checkContribution(g, { norm: 5 }, 2), null)
  })
  it('is accepted if its norm was summed less precisely, and refused if it differs by more than 1 in 1000', async () => {
    assert.equal(await checkContribution(g, { norm: 5.0049 }, 2), null)
    assert.equal(await checkContribution(g, { norm: 4.9951 }, 2), null)
    assert.match(
      (await checkContribution(g, { norm: 5.0051 }, 2)) ?? '',
      /norm 5\.00000, but its manifest says 5\.0051/,
    )
    assert.notEqual(await checkContribution(g, { norm: 4.9949 }, 2), null)
  })
  it('is refused if its size differs', async () => {
    assert.match(
      (await checkContribution(g, { norm: 5 }, 3)) ?? '',
      /3 values must have 12 bytes, but this one has 8/,
    )
  })
  it('is refused if any value is not finite, naming the first one', async () => {
    for (const value of [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]) {
      const reason = await checkContribution(Float32Array.of(1, value, Number.NaN), { norm: value }, 3)
      assert.match(reason ?? '', new RegExp(`is ${value} at parameter 1`))
    }
  })
  it('is refused if the announced norm is not a finite number', async () => {
    assert.notEqual(await checkContribution(g, { norm: Number.NaN }, 2), null)
    assert.notEqual(await checkContribution(g, { norm: Number.POSITIVE_INFINITY }, 2), null)
  })
  it('may be all zeros, as after steps at a learning rate of 0', async () => {
    assert.equal(await checkContribution(new Float32Array(2), { norm: 0 }, 2), null)
    assert.notEqual(await checkContribution(new Float32Array(2), { norm: 1e-9 }, 2), null)
  })
})
