// Tests what happens if a model that was trained without a leader cannot be merged.

import assert from 'node:assert/strict'
import { assignmentId } from '../../../src/base/ids.js'
import { noBranch } from '../../../src/protocol/core/apart/state.js'
import { founder } from './driven.js'
import { assign, entries, member, round, start } from './joined.js'

describe('A worker whose model diverged while it trained without a leader', () => {
  it("tries four times to merge it, then warns and continues from the run's model", () => {
    const driven = member(true)
    const apart = {
      trained: { since: 0, ran: 0, steps: 12, rounds: 2 },
      phase: 'standing',
      failures: 0,
      branch: noBranch,
    } as const
    driven.state = { ...driven.state, worker: { ...driven.state.worker, apart } }
    for (let index = start + 1; index <= start + 5; index++) {
      const id = assignmentId(index)
      entries(driven, assign({ ...round, id, steps: 0, merge: { ran: 0, merged: [] } }, index))
      driven.event({ type: 'training-failed', assignment: id, reason: 'the loss is NaN' })
    }
    assert.deepEqual(
      driven.of('merge-apart').map((effect) => effect.apart.steps),
      [12, 12, 12, 12],
    )
    assert.deepEqual(
      driven.sent(founder, 'give-up').map((message) => message.apart),
      [true, true, true, undefined, undefined],
    )
    const warnings = driven
      .of('report')
      .flatMap(({ report }) => (report.type === 'warning' ? report.message : []))
    assert.match(warnings.join(), /^4 attempts failed .* 12 steps .* checkpoints\.$/)
  })
})
