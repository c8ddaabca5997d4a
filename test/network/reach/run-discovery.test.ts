// Run discovery through the DHT: which peers announce themselves, which ones search, and when.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import type { PeerInfo } from '@libp2p/interface'
import { PAUSE_MS, RunDiscovery } from '../../../src/network/reach/run-discovery.js'
import { RUN } from '../peers.js'

describe('A peer', () => {
  /** Counts the DHT queries within a time, by a member or by a peer that is only looking for the run. */
  async function asked(isMember: boolean, hasCompany: boolean, withinMs: number) {
    mock.timers.enable({ apis: ['setTimeout'] })
    const count = { provided: 0, sought: 0 }
    const table = {
      provide: async () => void count.provided++,
      findProviders: (): AsyncIterable<PeerInfo> => {
        count.sought++
        return ReadableStream.from<PeerInfo>([])
      },
    }
    const run = new RunDiscovery(
      table,
      () => {},
      () => hasCompany,
      assert.fail,
    )
    if (isMember) run.enter(RUN)
    else run.seek(RUN)
    for (let ms = 0; ms < withinMs; ms += PAUSE_MS.first) {
      mock.timers.tick(PAUSE_MS.first)
      await new Promise(setImmediate)
    }
    run.close()
    mock.timers.reset()
    return count
  }

  it('announces itself in the DHT once it is a member, and looks for others while it is alone', async () => {
    assert.deepEqual(await asked(true, false, 60_000), { provided: 4, sought: 4 })
  })

  it('with connected members only searches every five minutes, for parts of the run that were cut off', async () => {
    assert.deepEqual(await asked(true, true, 60_000), { provided: 2, sought: 0 })
    const { sought } = await asked(true, true, 30 * 60_000)
    assert(sought >= 4 && sought <= 6, `${sought} times`)
  })

  it('only searches until it has joined', async () => {
    assert.deepEqual(await asked(false, false, 60_000), { provided: 0, sought: 4 })
  })
})
