// Which refused connections show that a run has ended. Nothing is dialed.

import assert from 'node:assert/strict'
import { endedRunProblem } from '../../../src/peer/join/ended-run.js'

describe('A refused connection', () => {
  const [own, other] = ['/ip4/127.0.0.1/tcp/4001', '/ip4/203.0.113.5/tcp/4001']
  const told = (addresses: string[], refused: string) =>
    endedRunProblem(addresses, new Map([[refused, { reason: 'connect ECONNREFUSED' }]]))?.what

  it("means that the run has ended, if it comes from the ticket's machine", () => {
    assert.equal(
      told([own, other], other),
      'the machine at 203.0.113.5 answers, but the run has ended or is stopped',
    )
    assert.ok(told([own], own))
  })

  it('means nothing if it comes from this machine instead, or from a relay', () => {
    assert.equal(told([own, other], own), undefined)
    assert.equal(told([`${other}/p2p-circuit`], `${other}/p2p-circuit`), undefined)
  })
})
