// Which earlier versions a replica keeps.

import assert from 'node:assert/strict'
import { type AssignmentId, assignmentId, type PeerId } from '../../../src/base/ids.js'
import { entriesOf } from '../../../src/base/records.js'
import { tableOf } from '../../../src/base/table.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import type { LedgerState } from '../../../src/protocol/core/ledger/ledger.js'
import { neededVersions } from '../../../src/protocol/core/needed-versions.js'
import { createPeer } from '../../../src/protocol/core/peer.js'
import type { PeerState } from '../../../src/protocol/core/state.js'
import { founder, heldAfter, leading, ledgerOf, other, setupOf } from './driven.js'

describe('The versions that a replica needs', () => {
  const { lead } = leading()
  /** The founder at version 9, with a validation every three versions, the last one of version 3. */
  function at(replicas: readonly PeerId[], changes: Partial<LedgerState> = {}): PeerState {
    const validation = { first: 3, last: { version: 3, loss: 2 } }
    const held = heldAfter({ ...ledgerOf(replicas), version: 9, validation, ...changes })
    return { ...createPeer(setupOf(founder, { validation: { everyVersions: 3 } }, held)), lead }
  }
  const versions = [3, 4, 5, 6, 7, 8, 9, 10]
  const thetas = (state: PeerState) => versions.filter(neededVersions(state).theta)
  const states = (state: PeerState) => versions.filter(neededVersions(state).state)

  it('are only the current one and later ones if it is alone', () => {
    assert.deepEqual(thetas(at([founder])), [9, 10])
    assert.deepEqual(states(at([founder])), [9, 10])
  })

  it('include earlier states only on a leader that another replica may join', () => {
    assert.deepEqual(states(at([founder, other])), versions)
    assert.deepEqual(states({ ...at([founder, other]), lead: null }), [9, 10])
  })

  it('include the bases of open rounds', () => {
    const open = { [assignmentId(7)]: { base: 5 } as Assignment }
    assert.deepEqual(
      thetas(at([founder, other], { open: tableOf(entriesOf<AssignmentId, Assignment>(open)) })),
      [5, 9, 10],
    )
  })

  it('include all thetas once there has been a plain worker, which fetches one even as it leaves', () => {
    const { members } = ledgerOf([founder, other])
    const left = { ...members.get(other)!, replica: false, present: false, left: true }
    assert.deepEqual(thetas(at([founder], { members: members.set(other, left) })), versions)
  })

  it('include those that it validates, until their loss is in the ledger', () => {
    const alone = at([founder])
    const validation = { ...alone.validation, running: 8, measured: { version: 4, loss: 1 } }
    assert.deepEqual(thetas({ ...alone, validation }), [4, 8, 9, 10])
  })

  it('include those that another replica may find to be the best', () => {
    const together = at([founder, other])
    assert.deepEqual(thetas({ ...together, setup: { ...together.setup, examples: 100 } }), [6, 9, 10])
  })
})
