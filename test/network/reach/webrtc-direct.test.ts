// Peers that accept WebRTC connections on a UDP port, as browsers make them.
import assert from 'node:assert/strict'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { webRTCDirect } from '@libp2p/webrtc'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { generateIdentity } from '../../../src/network/identity.js'
import { certificateOf } from '../../../src/network/reach/webrtc-certificate.js'
import { script, start } from '../../cli/processes.js'
import { closePeers, contributionOf, gossips, payloadOf, startPeer } from '../peers.js'

const reach = { relays: [], relayBytesPerSecond: null, upnp: false }

/** A binding request (RFC 8489): the header, a user name that is too short to be accepted, and a blank checksum. */
const stunRequest = Buffer.concat([
  Buffer.from(`000100282112a442${'01'.repeat(12)}`, 'hex'),
  Buffer.from('\x00\x06\x00\x0ccalled:guest'),
  Buffer.from(`00080014${'00'.repeat(20)}`, 'hex'),
])
/** Its user name is longer than the whole request. */
const malformedRequest = Buffer.from(`000100082112a442${'01'.repeat(12)}0006004000000000`, 'hex')

/** Makes glibc overwrite freed memory, so that a use after a free crashes every time. */
const strictHeap = { GLIBC_TUNABLES: 'glibc.malloc.perturb=165:glibc.malloc.tcache_count=0' }

describe('A peer that listens for WebRTC', () => {
  afterEach(closePeers)

  it('always has the same certificate, derived from its key', async () => {
    const [identity, other] = [await generateIdentity(), await generateIdentity()]
    const { pem, privateKey, certhash } = certificateOf(identity)
    const certificate = new X509Certificate(pem)
    assert(certificate.verify(certificate.publicKey))
    assert(certificate.checkPrivateKey(createPrivateKey(privateKey)))
    assert.equal(certificateOf(identity).certhash, certhash)
    assert.notEqual(certificateOf(other).certhash, certhash)
  })

  it('advertises forwarded ports with the certificate hash that callers need', async () => {
    const outside = '/ip4/45.0.0.2/udp/4002/webrtc-direct'
    const listen = ['/ip4/127.0.0.1/udp/0/webrtc-direct']
    const { mesh } = await startPeer({ listen, announce: [outside], reach })
    const addresses = mesh.addresses()
    assert.equal(addresses.length, 1)
    assert.match(addresses[0], new RegExp(`^${outside}/certhash/uEi[^/]+/p2p/${mesh.self}$`))
  })

  it('can exchange control messages, gossip and bulk', async () => {
    const called = await startPeer({ listen: ['/ip4/127.0.0.1/udp/0/webrtc-direct'], reach })
    const caller = await startPeer({ listen: [], reach })
    const [address] = called.mesh.addresses()
    assert.match(address, /^\/ip4\/127\.0\.0\.1\/udp\/\d+\/webrtc-direct\/certhash\//)
    assert.equal(await caller.mesh.dial(address), called.mesh.self)
    await gossips(called, { kind: 'assignments', cluster: 'here' }, [caller])
    const payload = payloadOf(3_000_000)
    const manifest = contributionOf(payload)
    called.mesh.serve(async () => payload)
    const fetched = await caller.mesh.fetch(
      { kind: 'payload', hash: manifest.payload },
      [called.mesh.self],
      manifest.payload,
    )
    assert.deepEqual(fetched, payload)
  })

  it('accepts a caller that cannot choose its ICE credentials, as in version 2 of WebRTC Direct', async () => {
    const called = await startPeer({ listen: ['/ip4/127.0.0.1/udp/0/webrtc-direct'], reach })
    const transports = [webRTCDirect({ dialerVersion: 2, rtcConfiguration: { iceServers: [] } })]
    const caller = await createLibp2p({ transports })
    try {
      const { remotePeer } = await caller.dial(multiaddr(called.mesh.addresses()[0]))
      assert.equal(remotePeer.toString(), called.mesh.self)
    } finally {
      await caller.stop()
    }
  })

  it('accepts callers on the port of a peer that has closed', async () => {
    const earlier = await startPeer({ listen: ['/ip4/127.0.0.1/udp/0/webrtc-direct'], reach })
    const [address] = earlier.mesh.addresses()[0].split('/certhash')
    await earlier.mesh.close()
    const called = await startPeer({ listen: [address], reach })
    const caller = await startPeer({ listen: [], reach })
    assert.equal(await caller.mesh.dial(called.mesh.addresses()[0]), called.mesh.self)
  })

  it('says so if another program has its port', async () => {
    const socket = createSocket('udp4').bind(0, '127.0.0.1').unref()
    await once(socket, 'listening')
    const listen = [`/ip4/127.0.0.1/udp/${socket.address().port}/webrtc-direct`]
    await assert.rejects(startPeer({ listen, reach }), /the port is in use/)
    socket.close()
  })

  for (const [ending, exitCode] of [
    ['has nothing left to do', 0],
    ['calls process.exit', 7],
  ] as const)
    it(`lets its program go on, and prints nothing, while requests keep arriving, until it ${ending}`, async () => {
      const program = start(script('../network/reach/closing-listener.js'), [`${exitCode}`], '.', strictHeap)
      const port = Number.parseInt(await program.shows('\n'), 10)
      const socket = createSocket('udp4')
      const calling = setInterval(() => {
        for (const request of [stunRequest, malformedRequest]) socket.send(request, port, '127.0.0.1')
      }, 1)
      const { code, stdout, stderr } = await program.ended
      clearInterval(calling)
      socket.close()
      assert.equal(code, exitCode, stderr)
      assert.equal(stdout, `${port}\n`.repeat(5))
    })
})
