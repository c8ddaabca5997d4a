// Peers that accept WebRTC connections on a UDP port, as browsers make them.
import assert from 'node:assert/strict'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { generateIdentity } from '../../../src/network/identity.js'
import { certificateOf } from '../../../src/network/reach/webrtc-certificate.js'
import { closePeers, contributionOf, gossips, payloadOf, startPeer } from '../peers.js'

const reach = { relays: [], relayBytesPerSecond: null, upnp: false }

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
    // node-datachannel 0.33.4 may leave a stopped listener open, and a caller's next STUN request then crashes the process.
    await caller.mesh.close()
  })
})
