// How far a contribution may move the parameters.
import assert from 'node:assert/strict'
import type { PeerId } from '../../../src/base/ids.js'
import { tableOf } from '../../../src/base/table.js'
import { implausible, movedBy } from '../../../src/protocol/core/leading/plausible.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import { emptyLedger, type LedgerState, type Member } from '../../../src/protocol/core/ledger/ledger.js'
import { founder, other, setupOf, third } from './driven.js'

const setup = setupOf(founder, {})
const roundOf = (steps: number) => ({ worker: founder, shard: 0, position: 100, steps }) as Assignment
const moved = (norm: number, steps = 10) => movedBy(norm, roundOf(steps), setup)

/** A ledger after five contributions from each worker that moved the parameters by these distances. */
const after5 = (norms: Readonly<Record<PeerId, number>>): LedgerState => ({
  ...emptyLedger([100], founder),
  moved: Object.entries(norms).flatMap(([worker, norm]) =>
    Array.from({ length: 5 }, () => ({ worker: worker as PeerId, ...moved(norm) })),
  ),
})

const verdict = (norm: number, ledger: LedgerState, steps = 10) =>
  implausible(moved(norm, steps), roundOf(steps), ledger, setup)

describe('A contribution that moves the parameters', () => {
  const usual = after5({ [founder]: 2, [other]: 2 })

  it('three times as far as usual is accepted, but not a thousand times as far', () => {
    assert.equal(verdict(6, usual), null)
    assert.match(verdict(2_000, usual) ?? '', /1000 times as far as usual/)
  })

  it('far because of many steps is accepted, and so is one with few steps that gets as far', () => {
    assert.equal(verdict(60, usual, 100), null)
    assert.equal(verdict(6, usual, 1), null)
  })

  it('too far is detected even if its worker always does this, whoever came first', () => {
    for (const norms of [
      { [founder]: 2_000, [other]: 2 },
      { [founder]: 2, [other]: 2_000 },
      { [founder]: 2_000, [other]: 2, [third]: 2 },
    ])
      assert.notEqual(verdict(2_000, after5(norms)), null)
    assert.equal(verdict(2, after5({ [founder]: 2_000 })), null)
  })

  const fullSteps = moved(0).reach * Math.sqrt(setup.parameters)

  it('as far as an optimizer can is accepted if the only other worker sends tiny updates', () => {
    const ledger = after5({ [other]: 1e-6 })
    assert.equal(verdict(3 * fullSteps, ledger), null)
    assert.notEqual(verdict(5 * fullSteps, ledger), null)
  })

  it('by the full learning rate is accepted from a joiner after the others have converged', () => {
    const ledger = after5({ [other]: 1e-6, [third]: 1e-6 })
    assert.equal(verdict(fullSteps, ledger), null)
    assert.notEqual(verdict(3 * fullSteps, ledger), null)
  })

  it('before any other is limited to what its steps could do', () => {
    const farthest = setup.run.inner.learningRate * 10 * Math.sqrt(setup.parameters)
    const none = emptyLedger([100], founder)
    assert.equal(verdict(farthest, none), null)
    assert.match(verdict(100 * farthest, none) ?? '', /farther than its steps could/)
  })
})

describe("A user's loop, beside one other that sends tiny updates", () => {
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
    return implausible({ norm, reach: 10 }, roundOf(10), ledger, loop) === null
  }

  it('is compared with its own applied updates', () => {
    assert.ok(isAccepted(60, 'apply') && isAccepted(60, 'apply', 'refuse'))
    assert.ok(!isAccepted(600, 'apply'))
  })

  it('may begin with steps of an ordinary size, but gains nothing by repeating huge ones', () => {
    assert.ok(isAccepted(0.005 * Math.sqrt(setup.parameters)))
    assert.ok(!isAccepted(50, 'refuse', 'refuse', 'refuse'))
  })
})
