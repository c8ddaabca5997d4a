// How long a peer may take to stop.
import assert from 'node:assert/strict'
import { ShutdownTimeout } from '../../src/cli/supervisor/shutdown-timeout.js'
import type { EventRecord } from '../../src/protocol/core/reports.js'

function msAfter(...records: object[]): number {
  const timeout = new ShutdownTimeout()
  for (const record of records) timeout.heard(record as EventRecord)
  return timeout.ms
}
const step = (peer: string, ms: number) => ({ type: 'step-loss', peer, ms })

describe('The time that a peer has to stop', () => {
  it('is under 2 s for a small model with quick steps', () => {
    assert.ok(msAfter({ type: 'run-started', parameters: 320_000 }, step('a', 300)) < 2000)
  })

  it("lets the slowest peer end its step, or it would lose its optimizer's state", () => {
    assert.equal(msAfter(step('a', 8000), step('b', 100)), 16_000)
    assert.equal(msAfter({ type: 'engine', peer: 'a', stepsPerSecond: 0.2 }), 10_000)
  })

  it('forgets a step that was slow once', () => {
    assert.equal(msAfter(step('a', 8000), step('a', 100)), msAfter())
  })
})
