// The leader's table of clusters.

import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { sum } from '../../../src/base/statistics.js'
import { ClusterTable } from '../../../src/peer/status/cluster-table.js'
import { peerStatusSchema } from '../../../src/protocol/wire/status.js'
import { clusterColumns } from '../../../src/views/format/clusters-text.js'
import { join, leading, other, third } from '../../protocol/core/driven.js'

describe('The table of clusters', () => {
  it('keeps what a machine sent before it restarted or left, and ignores strangers', () => {
    const [driven, table] = [leading(), new ClusterTable()]
    table.count(driven.state, third, { interClusterBytes: 999 })
    for (const peer of [other, third]) join(driven, peer, { cluster: 'attic' })
    for (const bytes of [100, 300, 20]) table.count(driven.state, other, { interClusterBytes: bytes })
    driven.from(other, { type: 'leave', reason: 'bye' })
    assert.deepEqual(table.rows(driven.state)?.[0], {
      cluster: 'attic',
      size: 1,
      machines: ['third'],
      voters: [],
      heads: [],
      interClusterBytes: 320,
    })
  })

  it('fits into a status with any number of clusters, and still counts every machine', () => {
    const driven = leading()
    for (let i = 0; i < 80; i++)
      join(driven, peerId(`id-${i}`), { cluster: i < 20 ? `lab-${i}` : 'zoo', role: 'worker' })
    const rows = peerStatusSchema.shape.byCluster.parse(new ClusterTable().rows(driven.state)) ?? []
    assert.equal(sum(rows.map(({ size }) => size)), 81)
    assert.deepEqual([rows[0].cluster, rows.at(-1)?.cluster], ['zoo', '11 others'])
    assert.match(clusterColumns.machines(rows[0]), / and 56 more$/)
  })
})
