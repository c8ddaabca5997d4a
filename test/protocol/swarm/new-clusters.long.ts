// Clusters that members name after the run has begun.

import assert from 'node:assert/strict'
import { maxClusters, ungrouped } from '../../../src/protocol/core/ledger/crowd.js'
import { equalDevices, simulate } from './swarms.js'

const swarmOf = (clusters: readonly string[], known = clusters.slice(0, 1)) =>
  simulate({
    clusters: known,
    devices: equalDevices(clusters.length).map((device, i) => ({ ...device, cluster: clusters[i] })),
    changes: { startPeers: 1, replicas: 3, stop: { minutes: 1 } },
  })

describe('A cluster with a new name', () => {
  it('is subscribed to by every replica, whether it learns the name from an entry, a snapshot or its disk', async () => {
    const swarm = swarmOf(['north', 'south', 'north', 'east'])
    for (const [i, name] of [...swarm.peers.keys()].entries()) {
      swarm.start(name)
      await swarm.run(8_000 * (i + 1))
    }
    swarm.crash('peer-0')
    await swarm.run(36_000)
    swarm.start('peer-0')
    await swarm.run(40_000)
    for (const name of ['peer-0', 'peer-1', 'peer-2'])
      for (const cluster of ['north', 'south', 'east'])
        assert.ok(swarm.peer(name).subscribes({ kind: 'gradients', cluster }), `${name}, ${cluster}`)
    await swarm.run()
    assert.ok(swarm.of('applied').some(({ worker, term }) => worker === 'peer-3' && term > 1))
    for (const { name, outcome } of swarm.peers.values()) assert.equal(outcome, 'finished', name)
  })

  it('gets as many rounds as one that the genesis lists', async () => {
    const clusters = ['north', 'north', 'north', 'east']
    const roundsOf = async (known: string[]) => {
      const swarm = await swarmOf(clusters, known).startAll().run()
      return swarm.of('applied').filter(({ worker }) => worker === 'peer-3').length
    }
    assert.equal(await roundsOf(['north']), await roundsOf(['north', 'east']))
  })

  it('is refused beyond the limit of clusters, with a list of the existing names', async () => {
    const known = Array.from({ length: maxClusters }, (_, i) => `lab-${i}`)
    const swarm = await swarmOf(['lab-0', 'east'], known).startAll().run(2_000)
    assert.equal(swarm.peer('peer-1').outcome, 'turned-away')
    assert.match(swarm.of('refused')[0].reason, /at most 40 clusters; with --cluster, choose one of: lab-0, /)
  })

  it('takes the place of clusters whose machines have left', async () => {
    const clusters = Array.from({ length: maxClusters + 1 }, (_, i) => `lab-${i}`)
    const swarm = swarmOf(clusters)
    const last = `peer-${maxClusters}`
    for (const [i, name] of [...swarm.peers.keys()].entries()) {
      swarm.start(name)
      await swarm.run(500 * (i + 1))
      if (i > 0 && name !== last) swarm.stop(name)
    }
    await swarm.run(40_000)
    assert.ok(swarm.of('applied').some(({ worker }) => worker === last))
    const hears = (cluster: string) => swarm.peer('peer-0').subscribes({ kind: 'gradients', cluster })
    assert.deepEqual(['lab-0', 'lab-1', `lab-${maxClusters}`].map(hears), [true, false, true])
  })

  it('is not needed by a peer that stays ungrouped', async () => {
    const known = Array.from({ length: maxClusters }, (_, i) => `lab-${i}`)
    const swarm = await swarmOf(['lab-0', ungrouped], known).startAll().run(2_000)
    assert.ok(swarm.of('joined').some(({ cluster }) => cluster === ungrouped))
  })
})
