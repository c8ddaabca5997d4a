// Tests how a run's best version is chosen, and when a rising validation loss stops the run early.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { withValidation } from '../../../src/protocol/core/ledger/apply-entry.js'
import { isOverfitting, noiseMargin } from '../../../src/protocol/core/ledger/best.js'
import type { LedgerState } from '../../../src/protocol/core/ledger/ledger.js'
import { digestOf } from './driven.js'

const none: LedgerState['validation'] = { first: null, last: null }

/** The validations after these losses, of versions 0, 1 and so on. */
const validationsAfter = (losses: readonly number[], examples: number, before = none) =>
  losses.reduce(
    (known, loss, version) =>
      withValidation(known, {
        kind: 'validate',
        version,
        loss,
        candidate: { digest: digestOf(version), examples },
      }),
    before,
  )

/** The version at which the run would end; -1 if it goes on. */
const earlyStopVersion = (losses: readonly number[], examples: number) =>
  losses.findIndex((_, last) =>
    isOverfitting(validationsAfter(losses.slice(0, last + 1), examples).best, examples),
  )

describe('The best version', () => {
  const overfitting = [5.594, 3.6, 3.29, 4.2, 4.7, 5.0, 5.064]

  it('is the last one before overfitting, however small the validation set is', () => {
    for (const examples of [3, 30, 1_000])
      assert.equal(validationsAfter(overfitting, examples).best?.version, 2)
  })

  it('is a later one whose loss is within the noise margin, which depends on the size of the validation set', () => {
    const losses = [1.9, 0.4, 0.15, 0.18, 0.19]
    assert.equal(validationsAfter(losses, 12).best?.version, 4)
    assert.equal(validationsAfter(losses, 1_000).best?.version, 2)
  })

  it('does not follow a series of small rises beyond the margin', () => {
    const step = 0.4 * noiseMargin(1, 100)
    assert.equal(validationsAfter([3, ...[0, 1, 2, 3, 4, 5].map((i) => 1 + i * step)], 100).best?.version, 3)
  })

  it('is never version 0, even if no later version has a lower loss', () => {
    assert.equal(validationsAfter([1], 100).best, undefined)
    assert.equal(validationsAfter([1, 2, 3], 100).best?.version, 1)
  })

  it('is within the margin of the lowest loss, and no later version is', async () => {
    const loss = fc.double({ min: 0, max: 10, noNaN: true })
    await fc.assert(
      fc.property(fc.array(loss, { minLength: 2 }), fc.integer({ min: 1, max: 1e4 }), (losses, examples) => {
        const lowest = Math.min(...losses.slice(1))
        const expected = losses.findLastIndex((one) => one <= lowest + noiseMargin(lowest, examples))
        assert.equal(validationsAfter(losses, examples).best?.version, expected)
      }),
    )
  })

  it('has no initial loss to compare with if version 0 was never validated', () => {
    const candidate = { digest: digestOf(1), examples: 100 }
    const { best, initial } = withValidation(none, { kind: 'validate', version: 1, loss: 2, candidate })
    assert.deepEqual([best?.version, initial], [1, undefined])
  })

  it('is compared with the loss of version 0, which is recorded without a digest', () => {
    assert.equal(withValidation(none, { kind: 'validate', version: 0, loss: 3 }).initial, 3)
  })

  it('is not set by entries of earlier releases, which name no candidate', () => {
    const old = withValidation(validationsAfter([3], 100), { kind: 'validate', version: 1, loss: 2 })
    assert.deepEqual(old, { first: 3, initial: 3, last: { version: 1, loss: 2 } })
  })

  it('ends a run at the third rise, if the validation set is large enough', () => {
    assert.equal(earlyStopVersion(overfitting, 30), 5)
    assert.equal(earlyStopVersion(overfitting, 12), -1)
  })

  for (const [what, losses] of Object.entries({
    'a bump of two validations': [3, 1, 1.5, 1.9, 0.9, 0.8],
    'a bump that takes long to go down': [3, 1, 2, 2.2, 1.8, 1.5, 1.3, 0.9],
    'several bumps': [3, 1, 1.5, 1.6, 0.9, 1.5, 1.6, 0.8],
    'a start that is worse than the initial model': [1, 3, 2.5, 2, 1.5],
  }))
    it(`does not end a run after ${what}`, () => {
      assert.equal(earlyStopVersion(losses, 1_000), -1)
      assert.equal(validationsAfter(losses, 1_000).best?.version, losses.length - 1)
    })
})
