// Tests that steps taken without a leader count once, however many merged models include them.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { type Stint, stepsBeyond, unionOfStints } from '../../../src/protocol/core/ledger/stints.js'
import { founder, other, third } from './driven.js'

const models = (since: fc.Arbitrary<number>) => {
  const stint = fc.record({
    peer: fc.constantFrom(founder, other, third),
    since,
    steps: fc.integer({ min: 1, max: 99 }),
  })
  return fc.array(fc.uniqueArray(stint, { selector: ({ peer }) => peer }))
}

describe('Models that were trained without a leader', () => {
  it('add up to the highest step count of each peer, in any order of merging', async () => {
    await fc.assert(
      fc.property(models(fc.constant(7)), (all) => {
        let known: readonly Stint[] = []
        let counted = 0
        for (const stints of all) {
          counted += stepsBeyond(stints, known)
          known = unionOfStints(known, stints)
        }
        const longest = (id: string) =>
          Math.max(0, ...all.flat().map(({ peer, steps }) => (peer === id ? steps : 0)))
        assert.equal(counted, longest(founder) + longest(other) + longest(third))
      }),
    )
  })

  it('add no steps when they are merged again, even after later periods without a leader', async () => {
    await fc.assert(
      fc.property(models(fc.nat(3)), (all) => {
        const known = all.reduce<readonly Stint[]>(unionOfStints, [])
        for (const stints of all) assert.equal(stepsBeyond(stints, known), 0)
      }),
    )
  })
})
