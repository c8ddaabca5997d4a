// Schedules of faults drawn from a seed.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { type Fault, scheduleFaults } from '../../../src/lab/faults/schedule.js'
import type { FaultsConfig } from '../../../src/protocol/swarmfile/schema.js'

const peers = ['anser', 'branta', 'cygnus', 'fulmar', 'petrel']
const config: FaultsConfig = {
  seed: 1,
  kills: 4,
  pauses: 2,
  partitions: 3,
  everySeconds: [4, 8],
  restartAfterSeconds: 4,
}
const kindsOf = (faults: readonly Fault[]) => faults.map(({ kind }) => kind).sort()
const configs = fc.record({
  seed: fc.nat(),
  kills: fc.nat(20),
  pauses: fc.nat(20),
  partitions: fc.nat(20),
  everySeconds: fc
    .tuple(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 0, max: 20 }))
    .map(([least, more]): [number, number] => [least, least + more]),
  restartAfterSeconds: fc.integer({ min: 1, max: 20 }),
})

describe('A schedule of faults', () => {
  it('is the same for the same seed, and differs for another one', () => {
    assert.deepEqual(scheduleFaults(config, peers, 2), scheduleFaults(config, peers, 2))
    assert.notDeepEqual(scheduleFaults(config, peers, 2), scheduleFaults({ ...config, seed: 2 }, peers, 2))
  })

  it('has the configured number of each kind, with every kind of partition in turn', () => {
    assert.deepEqual(kindsOf(scheduleFaults(config, peers, 2)), [
      'isolate',
      'kill',
      'kill',
      'kill',
      'kill',
      'mute',
      'pause',
      'pause',
      'split',
    ])
  })

  it('does not split clusters if there is only one', () => {
    const faults = scheduleFaults({ ...config, partitions: 10 }, peers, 1)
    assert.ok(!faults.some(({ kind }) => kind === 'split'))
  })

  it('keeps to the configured times, and lists every peer once', async () => {
    await fc.assert(
      fc.property(configs, (asked) => {
        let before = 0
        for (const { atMs, forMs, kind, order } of scheduleFaults(asked, peers, 2)) {
          const gap = (atMs - before) / 1000
          assert.ok(
            gap >= asked.everySeconds[0] - 0.001 && gap <= asked.everySeconds[1] + 0.001,
            `gap ${gap}`,
          )
          before = atMs
          const factor = forMs / 1000 / asked.restartAfterSeconds
          if (kind === 'kill') assert.equal(factor, 1)
          else assert.ok(factor >= 0.499 && factor <= 2.001, `factor ${factor}`)
          assert.deepEqual([...order].sort(), peers)
        }
      }),
    )
  })

  it('does not always affect the same peers in the same order', () => {
    const faults = scheduleFaults({ ...config, kills: 30 }, peers, 2)
    assert.ok(new Set(faults.map(({ order }) => order[0])).size === peers.length)
    const leaders = faults.filter(({ leader }) => leader).length
    assert.ok(leaders > 5 && leaders < 30, `${leaders} of ${faults.length} are meant for the leader`)
  })
})
