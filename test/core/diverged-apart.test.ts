// Work trained without a leader from which no round can continue.
import assert from 'node:assert/strict'
import { assignmentId } from '../../src/base/ids.js'
import { assign, entries, member, round, start } from './joined.js'

describe('A worker whose model diverged while it trained apart', () => {
  it("tries four rounds from it, then warns and continues from the run's model", () => {
    const driven = member(true)
    const apart = { since: 0, ran: 0, steps: 12, rounds: 2, phase: 'standing' } as const
    driven.state = { ...driven.state, worker: { ...driven.state.worker, apart } }
    for (let index = start + 1; index <= start + 5; index++) {
      const id = assignmentId(index)
      entries(driven, assign({ ...round, id }, index))
      driven.event({ type: 'training-failed', assignment: id, reason: 'the loss is NaN' })
    }
    assert.deepEqual(
      driven.of('train').map((effect) => effect.apart?.steps),
      [12, 12, 12, 12, undefined],
    )
    const warnings = driven
      .of('report')
      .flatMap(({ report }) => (report.type === 'warning' ? report.message : []))
    assert.match(warnings.join(), /^4 rounds failed .* 12 steps .* checkpoints\.$/)
  })
})
