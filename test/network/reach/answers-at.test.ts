// The check by which a newcomer learns whether a peer is on its local network.

import assert from 'node:assert/strict'
import { withoutPeer } from '../../../src/network/address.js'
import { closePeers, startPeer } from '../peers.js'

describe('A peer that may be on the local network', () => {
  afterEach(closePeers)

  it('answers at its address, but not at one that another peer has here', async () => {
    const [newcomer, near, far] = await Promise.all([startPeer(), startPeer(), startPeer()])
    const addresses = near.mesh.addresses().map(withoutPeer)
    const { signal } = new AbortController()
    assert.equal(await newcomer.mesh.answersAt(far.mesh.self, addresses, signal), false)
    assert.equal(await newcomer.mesh.answersAt(near.mesh.self, addresses, signal), true)
  })
})
