// What the leader of a cluster sends to the upper swarm on its behalf.
import assert from 'node:assert/strict'
import { assignmentId, type Index, type Version } from '../../../src/base/ids.js'
import type { PeerState } from '../../../src/protocol/core/state.js'
import { reportOfRound } from '../../../src/protocol/core/upper/speaking.js'

describe('The report of a cluster', () => {
  const id = assignmentId(7 as Index)
  const base = 12 as Version
  const report = { assignment: id, base }
  const state = { replica: { ledger: { parent: { report } } } } as unknown as PeerState

  it('is sent again by the next leader, whose worker starts that round again', () => {
    assert.equal(reportOfRound(state, { id, base }), report)
  })

  it('is not used for another round, or for one that reuses its id after a forced recovery', () => {
    assert.equal(reportOfRound(state, { id: assignmentId(8 as Index), base }), null)
    assert.equal(reportOfRound(state, { id, base: 9 as Version }), null)
  })
})
