// Relays on loopback: the traffic they forward, their reservations, and what failed attempts leave behind.
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { circuitRelayServer } from '@libp2p/circuit-relay-v2'
import type { Stream } from '@libp2p/interface'
import type { TransportManager } from '@libp2p/interface-internal'
import { multiaddr } from '@multiformats/multiaddr'
import { addressFrom } from '../../../src/network/address.js'
import { sink, source } from '../../../src/network/flow/streams.js'
import { RelayListeners } from '../../../src/network/reach/relays/relay-listeners.js'
import type { RelayNode } from '../../../src/network/reach/relays/relay-node.js'
import { PAUSE_MS, RECORDS_MS } from '../../../src/network/reach/run-discovery.js'
import type { BulkName } from '../../../src/protocol/ports/mesh.js'
import { isLoopbackOnly } from '../../../src/protocol/ports/paths.js'
import {
  closePeers,
  contributionOf,
  gossips,
  numbered,
  numberOf,
  payloadOf,
  startPeer,
  until,
} from '../peers.js'
import { startBare, startBareAt, startRelay, stopAll } from './relays.js'

const PROTOCOL = '/test/relay/1'

describe('A relay', () => {
  afterEach(stopAll)

  it('carries bulk for two peers that can only reach each other through it, within its rate limit', async () => {
    const relay = await startRelay()
    const options = {
      listen: [],
      reach: { relays: relay.addresses(), relayBytesPerSecond: null, upnp: false },
    }
    const donor = await startPeer(options)
    const asker = await startPeer(options)
    assert.equal(relay.count().places, 2)
    const bytes = payloadOf(2_000_000)
    donor.mesh.serve(({ kind }) => (kind === 'theta' ? bytes : payloadOf(4)))
    await asker.mesh.dial(`${relay.addresses()[0]}/p2p-circuit/p2p/${donor.mesh.self}`)
    assert.deepEqual(
      asker.mesh.paths().map(({ kind }) => kind),
      ['relayed'],
    )
    const startedMs = performance.now()
    const fetch = (name: BulkName) => asker.mesh.fetch(name, [donor.mesh.self], null)
    for (const version of [0, 1]) assert.deepEqual(await fetch({ kind: 'theta', version }), bytes)
    // The relay forwards a full window before it waits. Only the next transfer has waited for all 4 MB.
    await fetch({ kind: 'tokenizer' })
    const tookMs = performance.now() - startedMs
    // At 4 MB/s, with a burst of 1 MB, this takes 750 ms. A timer may fire a millisecond early, and a direct
    // path may have replaced the relay.
    if (asker.mesh.paths()[0].kind === 'relayed') assert(tookMs > 748, `4 MB in ${tookMs} ms`)
  })

  it('loses nothing of data that arrives faster than it may forward it', async () => {
    const relay = await startRelay({ bytesPerSecond: 20e6 })
    const [address] = relay.addresses()
    const receiver = await startBareAt(address)
    const sender = await startBare([])
    const arrived = new Promise<Stream>((resolve) => {
      void receiver.handle(PROTOCOL, resolve)
    })
    const path = addressFrom(`${address}/p2p-circuit/p2p/${receiver.peerId}`)
    const stream = await sender.dialProtocol(path, PROTOCOL)
    const pieces = Array.from({ length: 24 }, () => new Uint8Array(2 ** 20))
    const sent = sink(stream)(pieces).then(() => stream.close())
    let bytes = 0
    for await (const { byteLength } of source(await arrived)) bytes += byteLength
    await sent
    assert.equal(bytes, pieces.length * 2 ** 20)
  })

  it('of another make, which limits its connections, carries gossip, and bulk is refused with the reason', async () => {
    const relay = circuitRelayServer({ reservations: { defaultDataLimit: 2n ** 26n } })
    const relays = (await startBare(['/ip4/127.0.0.1/tcp/0'], { relay })).getMultiaddrs().map(String)
    const options = { listen: [], reach: { relays, relayBytesPerSecond: null, upnp: false } }
    const [donor, asker] = [await startPeer(options), await startPeer(options)]
    const bytes = payloadOf(2_000_000)
    donor.mesh.serve(() => bytes)
    await asker.mesh.dial(`${relays[0]}/p2p-circuit/p2p/${donor.mesh.self}`)
    // First, as a direct path may replace the relay while gossip starts.
    const fetched = asker.mesh.fetch({ kind: 'theta', version: 0 }, [donor.mesh.self], null)
    await assert.rejects(fetched, /a relay that limits.*skein relay/)
    const topic = { kind: 'gradients', cluster: 'here' } as const
    asker.mesh.subscribe(topic)
    await gossips(donor, topic, [asker])
    await donor.mesh.publishContribution(topic, contributionOf(bytes), bytes)
    assert.equal((await asker.heard('contribution')).payload.length, bytes.length)
  })

  it('is replaced by a direct connection without a loss of gossip', async () => {
    const relay = await startRelay()
    const reach = { relays: relay.addresses(), relayBytesPerSecond: null, upnp: false }
    const [publisher, listener] = [await startPeer({ reach }), await startPeer({ listen: [], reach })]
    const topic = { kind: 'assignments', cluster: 'here' } as const
    listener.mesh.subscribe(topic)
    await publisher.mesh.dial(`${relay.addresses()[0]}/p2p-circuit/p2p/${listener.mesh.self}`)
    await gossips(publisher, topic, [listener])
    const dialed = listener.mesh.dial(publisher.mesh.addresses().find((one) => !one.includes('circuit'))!)
    // Several messages are always on their way, and a lost one ends this loop with a timeout.
    const inFlight = 8
    for (let sent = 0, direct = 0; direct < 10 * inFlight; sent++) {
      publisher.mesh.publish(topic, numbered(sent))
      await setImmediate()
      if (sent >= inFlight)
        await listener.heard('message', ({ message }) => numberOf(message) === sent - inFlight)
      if (publisher.mesh.paths()[0].kind !== 'relayed') direct++
    }
    await dialed
  })

  it('releases the reservation of a peer that disconnects', async () => {
    const relay = await startRelay()
    const reach = { relays: relay.addresses(), relayBytesPerSecond: null, upnp: false }
    await startPeer({ listen: [], reach })
    assert.equal(relay.count().places, 1)
    await closePeers()
    await until(() => relay.count().places === 0)
  })

  it('of a private network serves only peers with its key', async () => {
    const psk = new TextEncoder().encode(`/key/swarm/psk/1.0.0/\n/base16/\n${'5e'.repeat(32)}`)
    const relay = await startRelay({ psk })
    const reach = { relays: relay.addresses(), relayBytesPerSecond: null, upnp: false }
    const inside = { listen: [], reach, psk }
    const [host, guest] = [await startPeer(inside), await startPeer(inside)]
    await startPeer({ listen: [], reach })
    assert.equal(relay.count().places, 2)
    await guest.mesh.dial(`${relay.addresses()[0]}/p2p-circuit/p2p/${host.mesh.self}`)
    await host.heard('connected', ({ peer }) => peer === guest.mesh.self)
    assert(guest.mesh.send(host.mesh.self, numbered(4)))
    await host.heard('message')
  })

  it('that knows another one lets the peers of both find each other', async function () {
    // Peers do not advertise a relay's loopback address.
    const elsewhere = (relay: RelayNode) => relay.addresses().filter((address) => !isLoopbackOnly(address))
    const first = await startRelay({ listen: ['/ip4/0.0.0.0/tcp/0'] })
    if (elsewhere(first).length === 0) this.skip()
    const second = await startRelay({ listen: ['/ip4/0.0.0.0/tcp/0'], relays: elsewhere(first) })
    const at = (relay: RelayNode) =>
      startPeer({ listen: [], reach: { relays: elsewhere(relay), relayBytesPerSecond: null, upnp: false } })
    const [one, other] = [await at(first), await at(second)]
    await other.heard('connected', ({ peer }) => peer === one.mesh.self)
  })

  it('does not count as a peer, and its address must contain its peer id', async () => {
    const relay = await startRelay()
    const [address] = relay.addresses()
    const reach = { relays: [address], relayBytesPerSecond: null, upnp: false }
    const peer = await startPeer({ reach })
    await until(() => relay.count().peers === 1)
    assert.deepEqual(peer.mesh.peers(), [])
    assert(!peer.told.some(({ what }) => what === 'connected'))
    const nameless = address.replace(/\/p2p\/.*/, '')
    await assert.rejects(
      startPeer({ reach: { ...reach, relays: [nameless] } }),
      /does not contain the peer id/,
    )
  })
})

describe('Attempts to reserve a slot at a relay', () => {
  afterEach(stopAll)

  const relay = multiaddr(
    '/ip4/127.0.0.1/tcp/1/p2p/12D3KooWATcTB9VkZi8x498PiRVc5QruTwWCYxSwgywqBgNaguj7/p2p-circuit',
  )

  it('leave a single listener behind, however often they fail', async () => {
    const node = await startBare([])
    const transports = (node as unknown as { components: { transportManager: TransportManager } }).components
      .transportManager
    const listeners = new RelayListeners(transports)
    for (let i = 0; i < 3; i++) await assert.rejects(listeners.listen(relay))
    assert.equal(transports.getListeners().length, 1)
  })
})

describe('Peers with more addresses than fit into 8 KiB', () => {
  afterEach(closePeers)

  it('gossip with each other', async () => {
    const relay = '12D3KooWATcTB9VkZi8x498PiRVc5QruTwWCYxSwgywqBgNaguj7'
    const announce = Array.from(
      { length: 200 },
      (_, i) => `/ip4/127.0.0.${i + 1}/tcp/1/p2p/${relay}/p2p-circuit`,
    )
    const [many, other] = [await startPeer({ announce }), await startPeer()]
    assert.equal(many.mesh.addresses().length, 200)
    const topic = { kind: 'gradients', cluster: 'here' } as const
    many.mesh.subscribe(topic)
    await many.mesh.dial(other.mesh.addresses()[0])
    await gossips(other, topic, [many])
  })
})

describe('A DHT record', () => {
  it('outlives the pause between announcements, but not the addresses of its peer', () => {
    const addressesMs = 60 * 60_000
    assert(RECORDS_MS.validity > 2 * PAUSE_MS.most)
    assert(RECORDS_MS.validity + RECORDS_MS.interval < addressesMs)
  })
})
