// Tests what a peer reports after it has downloaded the final model of a run.
import assert from 'node:assert/strict'
import type { PeerState } from '../../../src/protocol/core/state.js'
import { digestOf, founder, other, voter } from './driven.js'

describe('A peer that has downloaded the final model', () => {
  function reportsDigest(changes: Partial<PeerState>): boolean {
    const driven = voter(other, [founder, other]).clear()
    const newest = {
      version: 2,
      digest: digestOf(2),
      phase: 'fetching',
    } as const
    driven.state = { ...driven.state, newest, ...changes }
    driven.event({ type: 'model-ready', version: 2 })
    return driven.of('report').some(({ report }) => report.type === 'digest')
  }

  it('reports its digest, unless it is becoming a replica and will report earlier versions first', () => {
    assert.equal(reportsDigest({ replica: null }), true)
    assert.equal(reportsDigest({ replica: null, installing: true }), false)
    assert.equal(reportsDigest({}), false)
  })
})
