// A mutant whose code has changed would fail only in the long tests. This finds it within `npm test`.
import assert from 'node:assert/strict'
import { lawMutants, placementMutants } from './law-mutants.js'
import { mutants, mutatedCode } from './mutants.js'
import { recoveryMutants } from './recovery-mutants.js'
import { waitingMutants } from './waiting-mutants.js'

describe('Every mutant', () => {
  it('replaces code that occurs once in its file', () => {
    for (const mutant of [
      ...mutants,
      ...lawMutants,
      ...placementMutants,
      ...recoveryMutants,
      ...waitingMutants,
    ])
      mutatedCode(mutant)
  })

  it('is refused, by the name of its rule, if its code is gone or occurs twice', () => {
    const [mutant] = mutants
    for (const code of ['no such code', 'const'])
      assert.throws(() => mutatedCode({ ...mutant, code }), RegExp(mutant.rule))
  })
})
