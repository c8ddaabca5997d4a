// The view that the upper swarm of a hierarchical run has of the network.
import assert from 'node:assert/strict'
import { upperMesh } from '../../../src/peer/runtime/swarm-mesh.js'
import type { Message } from '../../../src/protocol/core/messages.js'
import type { Mesh } from '../../../src/protocol/ports/mesh.js'

describe('The network of the upper swarm', () => {
  it("passes what is published to the peer's own cluster, because gossip does not return it to the sender", () => {
    const told: string[] = []
    const mesh = { publish: () => void told.push('the others') } as unknown as Mesh
    const above = upperMesh(mesh, {
      send: () => true,
      published: ({ type }) => void told.push(`the own cluster: ${type}`),
      peers: (donors) => donors,
      here: () => Promise.resolve(null),
    })
    const message: Message = { type: 'entries', epoch: 0, term: 1, entries: [] }
    above.publish({ kind: 'assignments', cluster: 'north' }, message)
    assert.deepEqual(told, ['the others', 'the own cluster: entries'])
  })
})
