// Who may stop a run on all machines, and who passes the order on.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { apartMs, leaseMs } from '../../../src/protocol/core/deadlines.js'
import { three } from './ballots.js'
import { acknowledge, elect, elected, founder, join, other, pulse, third, voter } from './driven.js'

const order = { type: 'stop-run', by: 'other' } as const

describe('The order to stop the whole run', () => {
  it('stops a leader, which forwards the order and does not transfer leadership', () => {
    const driven = elected(three).clear().from(other, order)
    assert.deepEqual(
      driven.outbox,
      [other, third].map((to) => ({ to, message: order })),
    )
    assert.deepEqual([driven.state.ended, driven.entries()], [true, []])
  })

  it('is refused if it comes from a plain worker', () => {
    const [driven, worker] = [elected(three), peerId('id-worker')]
    join(driven, worker, { role: 'worker' })
    driven.clear().from(worker, order).from(worker, { type: 'stopping' })
    assert.deepEqual([driven.state.ended, driven.refused().map(({ what }) => what)], [false, ['stop']])
  })

  it('is passed on by a replica without a leader', () => {
    const driven = voter(third, three)
    driven.at += apartMs
    assert.deepEqual(driven.from(other, order).sent(founder, 'stop-run'), [order])
  })

  it('is confirmed but not forwarded by a peer that is still starting, as the others may have been resumed', () => {
    const driven = voter(third, three).from(other, order)
    assert.deepEqual(
      driven.outbox,
      [founder, other].map((to) => ({ to, message: { type: 'stopping' } })),
    )
    assert.ok(driven.state.ended)
  })
})

describe('A peer that is resumed with a time limit and finds no leader', () => {
  const roundsBegun = (untilMs: number) => {
    const driven = voter(other, three, { changes: { apart: 'train' } })
    driven.state = { ...driven.state, requestedStop: { until: new Date(untilMs).toISOString() } }
    driven.at += apartMs
    return driven.timer('rejoin').of('train-apart').length
  }

  it('trains only until the time limit', () =>
    assert.deepEqual([2 * apartMs, apartMs].map(roundsBegun), [1, 0]))
})

describe('A leader that is resumed with a higher limit than the one that its run has reached', () => {
  for (const [when, lateMs] of [
    ['at once', 0],
    ['after its lease has run out', leaseMs + 1],
  ] as const)
    it(`goes on if the voters confirm its first entry ${when}`, () => {
      const driven = voter(founder, three)
      const [setup, requestedStop] = [{ ...driven.setup, stop: { steps: 0 } }, { steps: 100 }]
      driven.state = { ...driven.state, setup, requestedStop }
      elect(driven, other, third).at += lateMs
      acknowledge(driven, other, third)
      driven.from(other, pulse(driven, other)).timer('heartbeat')
      assert.deepEqual([driven.lead.proposed.finished, driven.lead.proposed.stop], [null, requestedStop])
    })
})
