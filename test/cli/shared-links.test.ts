// Emulated links that the peers on one machine share.
import assert from 'node:assert/strict'
import type { ChildListener } from '../../src/cli/supervisor/child-process.js'
import { withSharedLinks } from '../../src/cli/supervisor/shared-links.js'
import { LinkQueues } from '../../src/protocol/swarmfile/link-queues.js'

describe('The emulated link between two clusters', () => {
  it('carries the bytes of all peers one after another, separately in each direction', () => {
    const lines = new LinkQueues([{ between: ['north', 'south'], bytesPerSecond: 1_000, latencyMs: 40 }])
    const told: { readonly leftMs: number }[] = []
    const heard: string[] = []
    const ask = (name: string, from: string, cluster: string) => {
      const listeners: ChildListener[] = []
      const child = {
        kill: () => {},
        giveWay: () => {},
        tell: (message: object) => void told.push(message as { leftMs: number }),
      }
      const own = { message: ({ kind }: { kind: string }) => void heard.push(kind), ended: () => {} }
      withSharedLinks(lines, name, own, (all) => {
        listeners.push(all)
        return child
      })
      const [{ message }] = listeners
      message({ kind: 'line', id: 1, from, to: { name: 'anyone', cluster }, bytes: 60_000 })
      message({ kind: 'outcome', outcome: { kind: 'stopped' } })
    }
    ask('anser', 'north', 'south')
    ask('branta', 'north', 'south')
    ask('cygnus', 'south', 'north')
    // Minutes, compared with which the duration of this test is negligible.
    assert.deepEqual(
      told.map(({ leftMs }) => Math.round(leftMs / 60_000)),
      [1, 2, 1],
    )
    assert.deepEqual(heard, ['outcome', 'outcome', 'outcome'])
  })
})
