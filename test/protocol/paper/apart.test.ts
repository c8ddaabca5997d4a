// How a run chooses between the ways to merge a model that was trained without a leader.
import assert from 'node:assert/strict'
import { mergeChoice, mixChoice } from '../../../src/protocol/outer/apart.js'

const broken = Number.POSITIVE_INFINITY
const losses = (average: number, sum: number) => ({ run: 2.1, branch: 2, average, sum })

describe('A merge', () => {
  it('prefers the sum, then the average, then the better model, as far as their losses allow', () => {
    const chosen = [losses(2.03, 2.39), losses(2.03, 2.41), losses(2.05, 2.41)].map((all) =>
      mergeChoice('auto', all, false),
    )
    assert.deepEqual(chosen, ['sum', 'average', 'branch'])
  })

  it('takes the lowest loss if the run is about to end', () => {
    assert.equal(mergeChoice('auto', losses(2.01, 2.01), true), 'branch')
  })

  it('follows an explicit rule regardless of the loss', () => {
    const chosen = (['better', 'average', 'sum'] as const).map((rule) =>
      mergeChoice(rule, losses(1, 9), false),
    )
    assert.deepEqual(chosen, ['branch', 'average', 'sum'])
  })

  it('never takes a diverged model, in the run or within a branch', () => {
    for (const rule of ['auto', 'better', 'average', 'sum'] as const)
      assert.equal(mergeChoice(rule, { ...losses(broken, broken), branch: broken }, false), 'run')
    assert.equal(mixChoice({ own: 2, theirs: broken, average: broken }), 'own')
    assert.equal(mixChoice({ own: broken, theirs: broken, average: broken }), 'own')
  })
})
