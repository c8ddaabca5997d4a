// Listen addresses as users enter them, and how several local peers share them.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { alsoForBrowsers, atOwnPorts, listenAddress } from '../../../src/peer/options/listening.js'

describe('A listen address', () => {
  it('can be an IP address, with or without a port, or a multiaddr', () => {
    const written = ['0.0.0.0', '192.168.0.7:4001', '::', '[::]:4001', '/ip4/0.0.0.0/tcp/443/tls/ws']
    assert.deepEqual(
      written.map((text) => listenAddress(text)),
      [
        '/ip4/0.0.0.0/tcp/0',
        '/ip4/192.168.0.7/tcp/4001',
        '/ip6/::/tcp/0',
        '/ip6/::/tcp/4001',
        '/ip4/0.0.0.0/tcp/443/tls/ws',
      ],
    )
    assert.equal(listenAddress('0.0.0.0', 4001), '/ip4/0.0.0.0/tcp/4001')
    for (const wrong of ['', 'lan', '4001', ':4001', '0.0.0.0:', '0.0.0.0:70000', '1.2.3:4', '[::]x'])
      assert.throws(() => listenAddress(wrong), /IP address of this machine/, wrong)
  })
})

describe('A peer for browsers', () => {
  it('adds an address for browsers to each of its own, unless one was given', () => {
    assert.deepEqual(alsoForBrowsers(['/ip4/0.0.0.0/tcp/4001', '/ip6/::/tcp/0']), [
      ...['/ip4/0.0.0.0/tcp/4001', '/ip6/::/tcp/0'],
      ...['/ip4/0.0.0.0/tcp/0/ws', '/ip6/::/tcp/0/ws'],
      ...['/ip4/0.0.0.0/udp/0/webrtc-direct', '/ip6/::/udp/0/webrtc-direct'],
    ])
    const told = ['/ip4/0.0.0.0/tcp/4001', '/ip4/0.0.0.0/tcp/4002/ws']
    assert.deepEqual(alsoForBrowsers(told), told)
  })
})

describe('Several peers on one machine', () => {
  const listen = ['/ip4/0.0.0.0/tcp/4001', '/ip4/0.0.0.0/tcp/4002/ws', '/ip4/0.0.0.0/tcp/0']
  const announce = ['/dns4/attic.example.org/tcp/4001']

  it('use the given ports and the following ones', () => {
    const one = { listen: listen.slice(0, 1), announce }
    assert.deepEqual(
      [0, 1, 2].map((peer) => atOwnPorts(one, peer, 3)),
      [4001, 4002, 4003].map((port) => ({
        listen: [`/ip4/0.0.0.0/tcp/${port}`],
        announce: [`/dns4/attic.example.org/tcp/${port}`],
      })),
    )
    assert.deepEqual(atOwnPorts({ listen, announce }, 1, 3), {
      listen: ['/ip4/0.0.0.0/tcp/4003', '/ip4/0.0.0.0/tcp/4004/ws', '/ip4/0.0.0.0/tcp/0'],
      announce: ['/dns4/attic.example.org/tcp/4003'],
    })
  })

  it('never share a port', async () => {
    const ports = fc.uniqueArray(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 })
    await fc.assert(
      fc.property(ports, fc.integer({ min: 1, max: 8 }), (some, peers) => {
        const given = { listen: some.map((port) => `/ip4/0.0.0.0/tcp/${port}`), announce: [] }
        const all = Array.from({ length: peers }, (_, peer) => atOwnPorts(given, peer, peers).listen).flat()
        assert.equal(new Set(all).size, some.length * peers)
        assert.deepEqual(atOwnPorts(given, 0, peers), given)
      }),
    )
  })
})
