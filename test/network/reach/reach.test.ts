// Reaching other networks, as far as this can be tested on one machine: addresses and paths, STUN, relays,
// peer exchange.
import assert from 'node:assert/strict'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { multiaddr } from '@multiformats/multiaddr'
import * as fc from 'fast-check'
import { PathThroughput } from '../../../src/network/reach/path-throughput.js'
import { dialOrder, pathKind, reachabilityOf } from '../../../src/network/reach/paths.js'
import { RelayBudget } from '../../../src/network/reach/relays/relay-budget.js'
import { keyOf } from '../../../src/network/reach/run-discovery.js'
import { bindingAnswer, startStun } from '../../../src/network/reach/stun.js'
import { linkAddresses, ticketAddresses } from '../../../src/network/reach/ticket-addresses.js'
import { acceptOnlyConnected, responderAt } from '../../../src/network/reach/webrtc.js'
import { closePeers, join, numbered, OTHER_RUN, RUN, startPeer } from '../peers.js'

const A = '12D3KooWATcTB9VkZi8x498PiRVc5QruTwWCYxSwgywqBgNaguj7'
const relayed = `/ip4/45.0.0.1/tcp/1/p2p/${A}/p2p-circuit`

describe('A path', () => {
  it('is classified by its address: local, public, hole-punched or relayed', () => {
    const kinds = {
      '/ip4/192.168.1.7/tcp/1': 'lan',
      '/ip4/10.1.2.3/tcp/1/ws': 'lan',
      '/ip4/172.31.0.1/tcp/1': 'lan',
      '/ip6/fe80::1/tcp/1': 'lan',
      '/ip4/127.0.0.1/tcp/1': 'lan',
      '/ip4/172.32.0.1/tcp/1': 'direct',
      '/ip4/45.0.0.1/tcp/1': 'direct',
      '/dns4/attic.example.org/tcp/443/tls/ws': 'direct',
      [relayed]: 'relayed',
      [`/webrtc/p2p/${A}/p2p-circuit`]: 'relayed',
      [`${relayed}/webrtc`]: 'punched',
      [`/webrtc/p2p/${A}`]: 'punched',
    }
    for (const [address, kind] of Object.entries(kinds)) {
      assert.equal(pathKind(multiaddr(address)), kind, address)
    }
  })

  it('makes a peer reachable from anywhere if it is public or relayed, and from its own network if it is private', () => {
    assert.equal(reachabilityOf(['/ip4/10.0.0.1/tcp/1', relayed, '/dns4/x.org/tcp/1']), 'public')
    assert.equal(reachabilityOf(['/ip4/127.0.0.1/tcp/1', '/ip4/10.0.0.1/tcp/1', relayed]), 'relayed')
    assert.equal(reachabilityOf(['/ip4/127.0.0.1/tcp/1', '/ip4/10.0.0.1/tcp/1', 'nonsense']), 'lan')
    assert.equal(reachabilityOf(['/ip4/127.0.0.1/tcp/1']), 'none')
  })

  it('to each address is tried exactly once, in any order', async () => {
    const some = [
      '/ip4/10.9.9.9/tcp/1',
      relayed,
      '/ip4/45.0.0.2/tcp/1',
      '/ip4/127.0.0.1/tcp/1',
      '/dns4/x.org/tcp/1',
    ]
    await fc.assert(
      fc.property(fc.shuffledSubarray(some), fc.option(fc.constantFrom(...some)), (addresses, worked) => {
        const order = dialOrder(addresses, worked).map(({ address }) => address)
        assert.deepEqual([...order].sort(), [...addresses].sort())
        if (worked !== null && addresses.includes(worked)) assert.equal(order[0], worked)
        // A relay is sure to answer, but private networks are not.
        if (addresses.includes(some[0]) && addresses.includes(relayed) && worked !== some[0]) {
          assert(order.indexOf(relayed) < order.indexOf(some[0]))
        }
      }),
    )
  })

  it('is rated by its best second within the last minute', () => {
    let nowMs = 0
    const throughput = new PathThroughput(() => nowMs)
    const peer = A as never
    assert.equal(throughput.bytesPerSecond(peer), null)
    throughput.passed(peer, 300)
    throughput.passed(peer, 200)
    nowMs = 1_000
    throughput.passed(peer, 100)
    assert.equal(throughput.bytesPerSecond(peer), 500)
    nowMs = 61_500
    assert.equal(throughput.bytesPerSecond(peer), 100)
  })
})

describe('A ticket', () => {
  const lan = Array.from({ length: 9 }, (_, i) => `/ip4/192.168.${i}.2/tcp/1`)
  const others = ['/ip4/127.0.0.1/tcp/1', '/dns4/attic.example.org/tcp/1', relayed]

  it('contains an address of every kind, however many networks the machine is on', async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray([...lan, ...others]), (addresses) => {
        const named = ticketAddresses([...addresses, ...addresses])
        assert.equal(named.length, Math.min(6, addresses.length))
        assert.equal(new Set(named).size, named.length)
        for (const other of others) assert.equal(named.includes(other), addresses.includes(other))
      }),
    )
  })

  it('of a login node behind NAT contains its inner network, although relays would fill it', () => {
    const many = [...others, relayed.replace('/p2p-circuit', '/p2p-circuit/webrtc'), '/ip4/45.0.0.1/tcp/1']
    assert.ok(ticketAddresses([...many, lan[0], lan[1]]).includes(lan[1]))
  })
})

describe('A link for browsers', () => {
  const certificate = 'certhash/uEiDsICrFxqKtVGRCg3xY9LY9ThcFIEuRfYwP3GhcKgUTFw'
  const here = ['/ip4/127.0.0.1/tcp/2/ws', `/ip4/127.0.0.1/udp/3/webrtc-direct/${certificate}`]
  const near = ['/ip4/192.168.1.2/tcp/2/ws', `/ip4/192.168.1.2/udp/3/webrtc-direct/${certificate}`]
  const far = `/ip4/45.0.0.2/udp/3/webrtc-direct/${certificate}/p2p/${A}/p2p-circuit`

  it('contains addresses that browsers can dial from as many places as possible, or else from this machine', () => {
    const all = [...here, '/ip4/192.168.1.2/tcp/1', ...near, far, relayed]
    assert.deepEqual(linkAddresses(all), [far, near[1], near[0]])
    assert.deepEqual(linkAddresses(here), [here[1], here[0]])
    assert.deepEqual(linkAddresses(['/ip4/192.168.1.2/tcp/1']), [])
  })
})

describe('A STUN server', () => {
  const request = (transaction: Uint8Array) =>
    new Uint8Array([0, 1, 0, 0, 0x21, 0x12, 0xa4, 0x42, ...transaction])
  const transactions = fc.uint8Array({ minLength: 12, maxLength: 12 })

  it('returns the address and port, encoded so that routers do not rewrite them', async () => {
    await fc.assert(
      fc.property(transactions, fc.ipV4(), fc.nat(65535), (transaction, address, port) => {
        const answer = bindingAnswer(request(transaction), address, port)
        assert(answer !== null)
        assert.deepEqual([...answer.subarray(0, 4)], [1, 1, 0, 12])
        assert.deepEqual(answer.subarray(8, 20), transaction)
        const view = new DataView(answer.buffer)
        assert.equal(view.getUint16(26) ^ 0x2112, port)
        const word = (view.getUint32(28) ^ 0x2112a442) >>> 0
        assert.equal([24, 16, 8, 0].map((bits) => (word >>> bits) & 255).join('.'), address)
      }),
    )
  })

  it('ignores everything except binding requests', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (bytes) => {
        assert.equal(bindingAnswer(bytes, '10.0.0.1', 5), null)
      }),
    )
    const answer = bindingAnswer(request(new Uint8Array(12)), '10.0.0.1', 5)
    assert.equal(bindingAnswer(answer as Uint8Array, '10.0.0.1', 5), null)
  })

  it('answers over UDP', async () => {
    const responder = await startStun(0)
    const socket = createSocket('udp4')
    socket.send(request(new Uint8Array(12)), responder.port, '127.0.0.1')
    const [answer] = (await once(socket, 'message')) as [Buffer]
    assert.equal(answer.readUInt16BE(26) ^ 0x2112, socket.address().port)
    socket.close()
    responder.close()
  })

  it("is found at a relay's address, on the UDP port with the same number", () => {
    assert.equal(responderAt(multiaddr(`/ip4/45.0.0.1/tcp/4001/p2p/${A}`)), 'stun:45.0.0.1:4001')
    assert.equal(
      responderAt(multiaddr('/dns4/relay.example.org/tcp/443/tls/ws')),
      'stun:relay.example.org:443',
    )
    assert.equal(responderAt(multiaddr('/ip6/2001:db8::1/tcp/4001')), null)
  })
})

describe('An incoming WebRTC connection', () => {
  const taken = async (states: readonly string[]) => {
    const peerConnection = Object.assign(new EventTarget(), { connectionState: states[0] })
    const upgrader = { upgradeInbound: async () => {} }
    acceptOnlyConnected(upgrader as never)
    const upgrade = upgrader.upgradeInbound as (inbound: unknown) => Promise<void>
    const outcome = upgrade({ peerConnection })
    for (const state of states.slice(1)) {
      peerConnection.connectionState = state
      peerConnection.dispatchEvent(new Event('connectionstatechange'))
    }
    await outcome
  }

  it('is accepted only once it is established, not if the other peer gave up', async () => {
    await taken(['connected'])
    await taken(['connecting', 'connected'])
    await assert.rejects(taken(['connecting', 'closed']), /gave up/)
    await assert.rejects(taken(['new']), /gave up/)
  })
})

describe('A relay budget', () => {
  it('never exceeds its rate in the long run, whatever the size of the pieces', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 1, max: 50_000 }), { minLength: 20, maxLength: 60 }),
        (pieces) => {
          let nowMs = 0
          const budget = new RelayBudget(10_000, () => nowMs)
          for (const piece of pieces) nowMs += budget.take(piece)
          const total = pieces.reduce((sum, piece) => sum + piece, 0)
          assert(nowMs >= (total / 10_000) * 1000 - 250 - 1e-6)
          assert(nowMs <= (total / 10_000) * 1000 + 1e-6)
        },
      ),
    )
  })
})

describe('A run in the DHT', () => {
  it('has its own key', () => {
    assert.equal(keyOf(RUN).toString(), keyOf(RUN).toString())
    assert.notEqual(keyOf(RUN).toString(), keyOf(OTHER_RUN).toString())
  })
})

describe('Peer exchange', () => {
  afterEach(closePeers)

  it('tells a peer about other members, which it then dials', async () => {
    const [asker, member, third] = await Promise.all([startPeer(), startPeer(), startPeer()])
    await join(asker, member)
    member.mesh.tellPeers(() => [{ peer: third.mesh.self, addresses: third.mesh.addresses() }])
    await asker.mesh.askForPeers(member.mesh.self)
    await third.heard('connected', ({ peer }) => peer === asker.mesh.self)
    const call = asker.mesh.attempts().find(({ peer }) => peer === third.mesh.self)
    assert.deepEqual([call?.by, call?.outcome], ['exchange', 'connected'])
  })

  it('names relay candidates apart from other members', async () => {
    const [asker, member, third, open] = await Promise.all([
      startPeer(),
      startPeer(),
      startPeer(),
      startPeer(),
    ])
    await Promise.all([join(asker, member), join(third, member)])
    const candidates = [{ peer: open.mesh.self, addresses: open.mesh.addresses() }]
    member.mesh.tellRelayCandidates(() => candidates)
    assert.deepEqual(await asker.mesh.askForRelayCandidates(member.mesh.self), candidates)
  })

  it('names members from which the peer can download before they have connected', async () => {
    const [asker, member, third] = await Promise.all([startPeer(), startPeer(), startPeer()])
    await Promise.all([join(asker, member), join(third, member)])
    const base = Uint8Array.of(1, 2, 3)
    third.mesh.serve(async () => base)
    const others = await asker.mesh.askForPeers(member.mesh.self)
    assert.deepEqual(asker.mesh.peers(), [member.mesh.self])
    assert.deepEqual(await asker.mesh.fetch({ kind: 'base' }, [member.mesh.self, ...others], null), base)
  })

  it('includes connected peers, even if a member knows of no others yet', async () => {
    const [asker, member, third] = await Promise.all([startPeer(), startPeer(), startPeer()])
    await Promise.all([join(asker, member), join(third, member)])
    member.mesh.tellPeers(() => [])
    await asker.mesh.askForPeers(member.mesh.self)
    await third.heard('connected', ({ peer }) => peer === asker.mesh.self)
  })

  it('does not give away the proxies of a peer in a run with faults', async () => {
    const [asker, member, third] = await Promise.all([startPeer(), startPeer({ announce: [] }), startPeer()])
    await Promise.all([join(member, asker), join(member, third)])
    assert.deepEqual(await asker.mesh.askForPeers(member.mesh.self), [])
  })

  it('tells nothing to peers of other runs, or without a source', async () => {
    const [asker, silent] = await Promise.all([startPeer(), startPeer({ run: OTHER_RUN })])
    await join(asker, silent)
    await asker.mesh.askForPeers(silent.mesh.self)
    silent.mesh.tellPeers(() => [{ peer: asker.mesh.self, addresses: ['/ip4/10.0.0.1/tcp/1'] }])
    // A message from another run.
    asker.mesh.send(silent.mesh.self, numbered(1))
    await silent.heard('refused')
    await asker.mesh.askForPeers(silent.mesh.self)
    assert.equal(asker.mesh.attempts().filter(({ by }) => by === 'exchange').length, 0)
  })
})
