// How long a peer may take to stop.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { packageRoot } from '../../src/base/node/package-root.js'
import { ShutdownTimeout } from '../../src/cli/supervisor/shutdown-timeout.js'
import type { EventRecord } from '../../src/protocol/core/reports.js'

function msAfter(...records: object[]): number {
  const timeout = new ShutdownTimeout()
  for (const record of records) timeout.heard(record as EventRecord)
  return timeout.ms
}
const step = (peer: string, ms: number) => ({ type: 'step-loss', peer, ms })
const started = (parameters: number) => ({ type: 'run-started', parameters })
const small = started(320_000)

describe('The time that a peer has to stop', () => {
  it('is short while it has nothing to save', () => assert.equal(msAfter(), 2_000))

  it('outlasts a stall of minutes, even if its steps were quick or are not measured yet', () => {
    assert.ok(msAfter(small, step('a', 10)) > 180_000)
    assert.ok(msAfter(small) > 180_000)
  })

  it("lets the slowest peer end its step, or it would lose its optimizer's state", () => {
    assert.ok(msAfter(small, step('a', 600_000), step('b', 100)) > 1_200_000)
    assert.ok(msAfter(small, { type: 'engine', peer: 'a', stepsPerSecond: 1 / 600 }) > 1_200_000)
  })

  it('is granted by the systemd unit, for 360M parameters and steps of 90 s', () => {
    const unit = readFileSync(new URL('peers/service/skein@.service', packageRoot), 'utf8')
    const minutes = Number(/^TimeoutStopSec=(\d+)min$/m.exec(unit)?.[1])
    assert.ok(60_000 * minutes > msAfter(started(360e6), step('a', 90_000)))
    assert.match(unit, /^KillMode=mixed$/m)
  })
})
