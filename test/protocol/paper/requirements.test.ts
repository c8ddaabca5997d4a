// How fast a connection must be to keep devices busy, by the scaling laws of local SGD across clusters and on the edge
// (arXiv 2409.13198).
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { exchangeSeconds, minimumRate } from '../../../src/lab/experiments/requirements.js'

const exchanges = fc.record({
  bytes: fc.double({ min: 1, max: 1e12, noNaN: true }),
  parties: fc.integer({ min: 2, max: 64 }),
  trainingSeconds: fc.double({ min: 0.01, max: 1e5, noNaN: true }),
  latencySeconds: fc.double({ min: 0, max: 10, noNaN: true }),
})

describe('The minimum bandwidth for a utilisation u', () => {
  it('makes H t_step / (H t_step + t_comm) equal to u, for a ring and for a leader', async () => {
    const share = fc.double({ min: 0.01, max: 0.99, noNaN: true })
    await fc.assert(
      fc.property(exchanges, share, fc.constantFrom('ring', 'leader'), (exchange, u, way) => {
        const rate = minimumRate(exchange, way, u)
        const { trainingSeconds, latencySeconds } = exchange
        if (rate === null) return assert.ok(trainingSeconds / (trainingSeconds + latencySeconds) <= u + 1e-9)
        const reached = trainingSeconds / (trainingSeconds + exchangeSeconds(exchange, way, rate))
        assert.ok(Math.abs(reached - u) < 1e-6, `${reached} for ${u}`)
      }),
    )
  })

  it('is 2 b N (1 - 1/C) u / (1 - u) / (H t_step) for a ring without latency', () => {
    const exchange = { bytes: 4e6, parties: 4, trainingSeconds: 60, latencySeconds: 0 }
    assert.ok(Math.abs(minimumRate(exchange, 'ring', 0.9)! - (2 * 4e6 * 0.75 * 9) / 60) < 1e-3)
  })
})
