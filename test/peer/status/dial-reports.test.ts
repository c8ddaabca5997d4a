// Which attempts to dial addresses are recorded.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { DialReports } from '../../../src/peer/status/dial-reports.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import type { Attempt } from '../../../src/protocol/ports/paths.js'

const attempt = (address: string, reason: string): Attempt => ({
  peer: null,
  address,
  by: 'ticket',
  outcome: reason === '' ? 'connected' : 'failed',
  reason,
  ms: 3,
})

describe('Attempts to dial addresses', () => {
  it('are reported with the reason, and again only if the outcome changes', () => {
    const reports: Report[] = []
    const calls = new DialReports(
      (report) => reports.push(report),
      () => 0,
    )
    for (const reason of ['refused', 'refused', '', '', 'refused'])
      calls.heard(attempt('/ip4/1.2.3.4/tcp/1', reason))
    assert.deepEqual(
      reports.map((report) => report.type === 'called' && `${report.outcome} ${report.reason}`.trim()),
      ['failed refused', 'connected', 'failed refused'],
    )
  })

  it('are reported at most 32 times in a burst, then once every ten seconds', async () => {
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(300), fc.nat(20_000)), { maxLength: 300 }), (heard) => {
        let nowMs = 0
        let count = 0
        const calls = new DialReports(
          () => count++,
          () => nowMs,
        )
        for (const [address, laterMs] of heard) {
          nowMs += laterMs
          calls.heard(attempt(String(address), 'refused'))
          assert(count <= 32 + nowMs / 10_000)
        }
      }),
    )
  })
})
