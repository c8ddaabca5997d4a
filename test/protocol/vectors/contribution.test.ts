// Whether a pseudo-gradient may be applied.
import assert from 'node:assert/strict'
import { ContributionCheck } from '../../../src/protocol/vectors/contribution.js'

/** Checks a whole pseudo-gradient `g`, of all parameters or of a fragment. */
function checkContribution(g: Float32Array, manifest: { norm: number }, values: number): string | null {
  const check = new ContributionCheck()
  check.add(g)
  return check.problem(manifest, values)
}

describe('A pseudo-gradient', () => {
  const g = Float32Array.of(3, -4)

  it('is accepted with the size and norm in its manifest', () => {
    assert.equal(checkContribution(g, { norm: 5 }, 2), null)
  })
  it('is accepted if its norm was summed less precisely, and refused if it differs by more than 1 in 1000', () => {
    assert.equal(checkContribution(g, { norm: 5.0049 }, 2), null)
    assert.equal(checkContribution(g, { norm: 4.9951 }, 2), null)
    assert.match(
      checkContribution(g, { norm: 5.0051 }, 2) ?? '',
      /norm 5\.00000, but its manifest says 5\.0051/,
    )
    assert.notEqual(checkContribution(g, { norm: 4.9949 }, 2), null)
  })
  it('is refused if its size differs', () => {
    assert.match(checkContribution(g, { norm: 5 }, 3) ?? '', /has 2 values, but 3 were expected/)
  })
  it('is refused if any value is not finite, naming the first one', () => {
    for (const value of [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]) {
      const reason = checkContribution(Float32Array.of(1, value, Number.NaN), { norm: value }, 3)
      assert.match(reason ?? '', new RegExp(`is ${value} at parameter 1`))
    }
  })
  it('is refused if the announced norm is not a finite number', () => {
    assert.notEqual(checkContribution(g, { norm: Number.NaN }, 2), null)
    assert.notEqual(checkContribution(g, { norm: Number.POSITIVE_INFINITY }, 2), null)
  })
  it('may be all zeros, as after steps at a learning rate of 0', () => {
    assert.equal(checkContribution(new Float32Array(2), { norm: 0 }, 2), null)
    assert.notEqual(checkContribution(new Float32Array(2), { norm: 1e-9 }, 2), null)
  })
})
