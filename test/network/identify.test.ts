// Identify, which tells a peer the addresses and protocols of another one.
import assert from 'node:assert/strict'
import type { Libp2p, StreamHandler } from '@libp2p/interface'
import { startPeer, until } from './peers.js'
import { startBare, stopAll } from './reach/relays.js'

const IDENTIFY = '/ipfs/id/1.0.0'

describe('A peer that cannot identify another one at once', () => {
  afterEach(stopAll)

  it('asks again over the same connection', async () => {
    const node = (await startBare(['/ip4/127.0.0.1/tcp/0'])) as Libp2p<{
      identify: { handleProtocol: StreamHandler }
    }>
    const askedOver: string[] = []
    const failTwice: StreamHandler = (stream, connection) =>
      askedOver.push(connection.id) <= 2
        ? stream.abort(new Error('busy'))
        : node.services.identify.handleProtocol(stream, connection)
    await node.handle(IDENTIFY, failTwice, { force: true })
    const { mesh } = await startPeer()
    await mesh.dial(String(node.getMultiaddrs()[0]))
    // The answer shows that the node takes no part in any run.
    await until(() => mesh.peers().length === 0)
    assert.deepEqual(askedOver, Array(3).fill(node.getConnections()[0]?.id))
  })
})
