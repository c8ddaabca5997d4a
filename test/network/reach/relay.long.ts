import { setImmediate } from 'node:timers/promises'
import type { Libp2p } from 'libp2p'
import { startPeer } from '../peers.js'
import { startBare, startRelay, stopAll } from './relays.js'

describe('A relay', () => {
  afterEach(stopAll)

  it('carries more than 64 connections of a peer that is no relay itself', async () => {
    const [address] = (await startRelay()).addresses()
    const caller = await startPeer({
      listen: [],
      reach: { relays: [address], relayBytesPerSecond: null, upnp: false },
    })
    const called: Libp2p[] = []
    for (let i = 0; i < 66; i++) called.push(await startBare([`${address}/p2p-circuit`]))
    const missing = () => called.find((node) => !node.getPeers().map(String).includes(caller.mesh.self))
    // On a busy machine, the caller drops a node that it could not identify in time. A dial beyond the limit throws.
    for (let node = missing(); node !== undefined; node = missing()) {
      await caller.mesh.dial(`${address}/p2p-circuit/p2p/${node.peerId}`)
      await setImmediate()
    }
  })
})
