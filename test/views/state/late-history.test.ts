// The state of a swarm whose history arrives late, and out of order.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { activityOf } from '../../../src/views/state/peer-view.js'
import { peerOf } from '../../../src/views/state/swarm-state.js'
import { applied, at, endRecords, joined, runRecords, stateAfter, timeAt } from '../records.js'

describe('A history that arrives late', () => {
  const started = { ...recordsOf(runRecords(0), 'run-started')[0], peer: 'olor', time: timeAt(1_000) }
  const following = at(1_001, 'olor', {
    type: 'following',
    leader: 'wren',
    term: 2,
    version: 100,
    steps: 1_000,
  })
  const here = stateAfter([started, following])
  const recalled = (records: readonly EventRecord[]) =>
    stateAfter(
      records.map((record) => ({ ...record, fromHistory: true })),
      here,
    )

  it('counts every version once, in any order, and leaves the clock alone', async () => {
    const twice = Array.from({ length: 200 }, (_, i) => applied(i, 1 + (i % 100), 'anser'))
    await fc.assert(
      fc.property(fc.shuffledSubarray(twice, { minLength: 200 }), (records) => {
        const state = recalled(records)
        assert.deepEqual(
          [state.steps, peerOf(state, 'anser').contributions, state.counted, state.nowMs],
          [1_000, 100, [[1, 100]], here.nowMs],
        )
      }),
      { numRuns: 10 },
    )
  })

  it('does not bring back an earlier leader, answer, departure or end', () => {
    const id = peerId('id-anser')
    const state = recalled([
      joined(900, 'anser'),
      ...[90, 50].map((version) => at(version, 'anser', { type: 'answers', version, answers: [] })),
      at(1, 'anser', { type: 'leader', term: 1, leader: 'anser', id, reason: 'founded' }),
      at(60, 'anser', { type: 'left', name: 'anser', id, cluster: 'north', reason: 'silent' }),
      ...recordsOf(endRecords(), 'run-finished'),
    ])
    assert.deepEqual(
      [
        state.leader,
        state.led[0].name,
        state.answers.after?.version,
        peerOf(state, 'anser').phase,
        state.finished,
      ],
      ['wren', 'anser', 90, 'joined', null],
    )
  })

  it('does not take a leader of an earlier session for present', () => {
    const leader = at(1, 'anser', { type: 'leader', term: 1, leader: 'anser', id: peerId('a'), reason: '' })
    const old = [leader, joined(2, 'anser')].map((record) => ({ ...record, fromHistory: true as const }))
    const state = stateAfter([{ ...started, resumed: true }, ...old])
    assert.deepEqual([state.leader, state.led.length, peerOf(state, 'anser').phase], [null, 1, 'absent'])
  })

  it('shows a friend as training, with the loss of its last round', () => {
    const round = {
      assignment: assignmentId(9),
      worker: 'anser',
      version: 1,
      steps: 9,
      shard: 0,
      position: 0,
    }
    const assigned = at(3, 'wren', {
      type: 'assigned',
      ...round,
      speed: 1,
      maxSpeed: 1,
      learningRate: 1,
      window: 1,
    })
    const [done] = recordsOf([applied(2, 1, 'anser')], 'applied')
    const friend = peerOf(recalled([joined(1, 'anser'), done, assigned]), 'anser')
    assert.deepEqual([activityOf(friend), friend.loss], ['training', done.loss])
  })
})
