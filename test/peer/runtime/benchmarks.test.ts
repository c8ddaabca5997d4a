// The benchmark of a link, over a real connection.

import assert from 'node:assert/strict'
import { Benchmarks } from '../../../src/peer/runtime/benchmarks.js'
import { join, startPeer } from '../../network/peers.js'
import { closeAll } from '../../network/raw.js'

describe('The benchmark of a link', () => {
  afterEach(closeAll)

  it('estimates a long download from about a second of filler', async () => {
    const [taker, donor] = await Promise.all([startPeer(), startPeer()])
    await join(taker, donor)
    // The clock advances as on a link of 1 MB/s.
    let nowMs = 0
    donor.mesh.serve((name) => {
      assert.ok(name.kind === 'filler')
      nowMs += name.bytes / 1_000
      return new Uint8Array(name.bytes)
    })
    const from = donor.mesh.self
    const event = await new Promise((dispatch, warn) => {
      const benchmarks = new Benchmarks({
        mesh: taker.mesh,
        rounds: { trial: () => assert.fail() },
        world: { now: () => nowMs },
        warn,
        dispatch,
      })
      benchmarks.timeDownload({ type: 'time-download', from, bytes: 3_200_000 })
    })
    assert.deepEqual([event, nowMs], [{ type: 'download-timed', from, ms: 3_200 }, 1_050])
  })
})
