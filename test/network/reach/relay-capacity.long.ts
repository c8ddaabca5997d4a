import type { Libp2p } from 'libp2p'
import { startPeer, until } from '../peers.js'
import { startBareAt, startRelay, stopAll } from './relays.js'

describe('A relay', () => {
  afterEach(stopAll)

  it('carries more than 64 connections of a peer that is no relay itself', async () => {
    const [address] = (await startRelay()).addresses()
    const caller = await startPeer({
      listen: [],
      reach: { relays: [address], relayBytesPerSecond: null, upnp: false },
    })
    const called: Libp2p[] = []
    for (let i = 0; i < 66; i++) {
      called.push(await startBareAt(address))
      await caller.mesh.dial(`${address}/p2p-circuit/p2p/${called[i].peerId}`)
    }
    await until(() => called.every((node) => node.getPeers().map(String).includes(caller.mesh.self)))
  })
})
