// Tests the merge of a model that was trained without a leader: its weight, and when it is rejected.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { tableOf } from '../../../src/base/table.js'
import { mergeProblem, turnProblem } from '../../../src/protocol/core/apart/merge-turns.js'
import { noBranch } from '../../../src/protocol/core/apart/state.js'
import { movedBy } from '../../../src/protocol/core/leading/plausible.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import type { LedgerState, Member } from '../../../src/protocol/core/ledger/ledger.js'
import type { Manifest } from '../../../src/protocol/core/ledger/manifest.js'
import type { PeerSetup } from '../../../src/protocol/core/state.js'
import { alice } from '../../peer/fakes.js'
import { runConfig } from '../swarm/swarms.js'
import { assign, entries, member, round, start } from './joined.js'

const returning = (ran: number, apart: number, norm = 0.1) =>
  ({ steps: 0, norm, apart: { since: 1, ran, steps: apart } }) as Manifest
const ledger = (steps: number, rest: Partial<LedgerState> = {}) =>
  ({ steps, members: tableOf(), ...rest }) as LedgerState
const setup = {
  run: runConfig({ apart: 'train' }),
  scheduleSteps: [1_000],
  parameters: 100,
} as unknown as PeerSetup
const assignment = { shard: 0, position: 10, steps: 0, worker: alice, merge: {} } as Assignment

/** The weight that a worker gives its own model, if the run has grown from `ran` to `now` steps meanwhile. */
function weightOf(ran: number, steps: number, now: number): number {
  const driven = member(true)
  const apart = {
    trained: { since: 0, ran, steps, rounds: 1 },
    phase: 'standing',
    failures: 0,
    branch: noBranch,
  } as const
  driven.state = { ...driven.state, worker: { ...driven.state.worker, apart } }
  entries(driven, assign({ ...round, steps: 0, merge: { ran: now, merged: [] } }, start + 1))
  return driven.of('merge-apart')[0].weight
}

describe('Merging a model that was trained without a leader', () => {
  it('weights each model by its steps, in whatever order the workers return', async () => {
    const steps = fc.integer({ min: 1, max: 1_000_000 })
    const absent = fc.array(steps, { minLength: 1, maxLength: 6 })
    await fc.assert(
      fc.property(steps, steps, absent, (ran, meanwhile, all) => {
        let run = ran + meanwhile
        let shares = [1]
        for (const own of all) {
          const share = weightOf(ran, own, run)
          run += own
          shares = [...shares.map((before) => before * (1 - share)), share]
        }
        const total = run - ran
        for (const [at, taken] of [meanwhile, ...all].entries())
          assert.ok(Math.abs(shares[at] - taken / total) < 1e-9)
      }),
    )
  })

  it('gives the model full weight if the run made no progress, or was recovered from an earlier state', () => {
    assert.equal(weightOf(500, 100, 500), 1)
    assert.equal(weightOf(500, 100, 300), 1)
  })

  it('requires that the run allows it, and that the ticket is not restricted to workers', () => {
    const ask = (manifest: Manifest, proposed = ledger(500), given = setup) =>
      turnProblem(alice, proposed, given) ?? mergeProblem(manifest, assignment, proposed, given)
    assert.equal(ask(returning(400, 100)), null)
    assert.match(ask(returning(400, 100), ledger(500), { ...setup, run: runConfig() }) ?? '', /run\.apart/)
    const through = { limits: { role: 'worker' } }
    const members = tableOf([[alice, { through } as Member]])
    assert.match(ask(returning(400, 100), ledger(500, { members })) ?? '', /ticket is for workers/)
  })

  it('accepts a model whose worker lost contact during the warm-up', () => {
    const { inner } = setup.run
    // The only round so far: five steps at almost no learning rate.
    const early = movedBy(0.001, { ...assignment, position: 1, steps: 5 }, setup)
    const moved = [{ worker: alice, ...early }] as LedgerState['moved']
    const full = (0.001 / early.reach) * 400 * inner.learningRate
    const manifest = returning(5, 400, full)
    assert.equal(mergeProblem(manifest, { ...assignment, position: 0 }, ledger(5, { moved }), setup), null)
  })

  it('rejects a merge if a round was assigned, and a round if a merge was assigned', () => {
    assert.match(mergeProblem(returning(400, 100), round, ledger(500), setup) ?? '', /a round was assigned/)
    assert.match(
      mergeProblem({ norm: 0.1 } as Manifest, assignment, ledger(500), setup) ?? '',
      /a merge was assigned/,
    )
  })

  it('rejects a merge whose norm exceeds the bound for its steps', () => {
    const moved = [{ worker: alice, norm: 1, reach: 0.5 }] as LedgerState['moved']
    const problemForNorm = (norm: number) =>
      mergeProblem(returning(500, 100, norm), assignment, ledger(500, { moved }), setup)
    assert.equal(problemForNorm(10), null)
    assert.match(problemForNorm(1e6) ?? '', /times as far as usual/)
  })
})
