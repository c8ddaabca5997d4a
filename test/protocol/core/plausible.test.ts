// Tests the bound on the norm of a contribution.
import assert from 'node:assert/strict'
import type { PeerId } from '../../../src/base/ids.js'
import { tableOf } from '../../../src/base/table.js'
import { movedBy, normProblem } from '../../../src/protocol/core/leading/plausible.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import { emptyLedger, type LedgerState, type Member } from '../../../src/protocol/core/ledger/ledger.js'
import { founder, other, setupOf, third } from './driven.js'

const setup = setupOf(founder, {})
const roundOf = (steps: number) => ({ worker: founder, shard: 0, position: 100, steps }) as Assignment
const moved = (norm: number, steps = 10) => movedBy(norm, roundOf(steps), setup)

/** A ledger in which each worker has made five contributions with the given norm. */
const ledgerWithNorms = (norms: Readonly<Record<PeerId, number>>): LedgerState => ({
  ...emptyLedger([100], founder),
  moved: Object.entries(norms).flatMap(([worker, norm]) =>
    Array.from({ length: 5 }, () => ({ worker: worker as PeerId, ...moved(norm) })),
  ),
})

const verdict = (norm: number, ledger: LedgerState, steps = 10) =>
  normProblem(moved(norm, steps), roundOf(steps), ledger, setup)

describe('The norm check', () => {
  const usual = ledgerWithNorms({ [founder]: 2, [other]: 2 })

  it('accepts three times the typical norm, and rejects a thousand times', () => {
    assert.equal(verdict(6, usual), null)
    assert.match(verdict(2_000, usual) ?? '', /1000 times as far as usual/)
  })

  it('raises the bound for a longer round, but does not lower it for a shorter one', () => {
    assert.equal(verdict(60, usual, 100), null)
    assert.equal(verdict(6, usual, 1), null)
  })

  it('rejects a huge norm even if its worker has always sent such norms, whichever worker contributed first', () => {
    for (const norms of [
      { [founder]: 2_000, [other]: 2 },
      { [founder]: 2, [other]: 2_000 },
      { [founder]: 2_000, [other]: 2, [third]: 2 },
    ])
      assert.notEqual(verdict(2_000, ledgerWithNorms(norms)), null)
    assert.equal(verdict(2, ledgerWithNorms({ [founder]: 2_000 })), null)
  })

  it('ignores the old norms of workers on standby, unless a single worker would judge itself', () => {
    const idle = ['a', 'b', 'c'] as PeerId[]
    const withStandby = (norms: Readonly<Record<PeerId, number>>): LedgerState => ({
      ...ledgerWithNorms({ ...Object.fromEntries(idle.map((id) => [id, 2])), ...norms }),
      members: tableOf(idle.map((id) => [id, { batch: { share: 0 } } as Member])),
    })
    assert.equal(verdict(2_000, withStandby({ [founder]: 2_000, [other]: 2_000 })), null)
    assert.notEqual(verdict(2_000, withStandby({ [founder]: 2_000 })), null)
  })

  const fullSteps = moved(0).reach * Math.sqrt(setup.parameters)

  it('accepts any norm that an optimizer can produce if the only other worker sends tiny updates', () => {
    const ledger = ledgerWithNorms({ [other]: 1e-6 })
    assert.equal(verdict(3 * fullSteps, ledger), null)
    assert.notEqual(verdict(5 * fullSteps, ledger), null)
  })

  it("accepts a joiner's steps at the full learning rate after the other workers have converged", () => {
    const ledger = ledgerWithNorms({ [other]: 1e-6, [third]: 1e-6 })
    assert.equal(verdict(fullSteps, ledger), null)
    assert.notEqual(verdict(3 * fullSteps, ledger), null)
  })

  it('bounds the first contribution by its steps and the learning rate', () => {
    const farthest = setup.run.inner.learningRate * 10 * Math.sqrt(setup.parameters)
    const none = emptyLedger([100], founder)
    assert.equal(verdict(farthest, none), null)
    assert.match(verdict(100 * farthest, none) ?? '', /farther than its steps could/)
  })
})

describe("The norm check for a user's loop, if the only other loop sends tiny updates,", () => {
  const loop = { ...setup, run: { ...setup.run, model: { ...setup.run.model, kind: 'loop' as const } } }

  /** Judges an update after the loop's earlier ones, all of norm 50, had these outcomes. */
  function isAccepted(norm: number, ...outcomes: readonly ('apply' | 'refuse')[]): boolean {
    const member = { settled: outcomes.map((outcome) => ({ outcome })) } as unknown as Member
    const earlier = outcomes.map(() => ({ worker: founder, norm: 50, reach: 10 }))
    const ledger = {
      ...emptyLedger([100], founder),
      members: tableOf([[founder, member]]),
      moved: [{ worker: other, norm: 1e-6, reach: 10 }, ...earlier],
    }
    return normProblem({ norm, reach: 10 }, roundOf(10), ledger, loop) === null
  }

  it("compares an update with the loop's own applied updates", () => {
    assert.ok(isAccepted(60, 'apply') && isAccepted(60, 'apply', 'refuse'))
    assert.ok(!isAccepted(600, 'apply'))
  })

  it('accepts a first update of ordinary size, and keeps rejecting repeated huge ones', () => {
    assert.ok(isAccepted(0.005 * Math.sqrt(setup.parameters)))
    assert.ok(!isAccepted(50, 'refuse', 'refuse', 'refuse'))
  })
})
