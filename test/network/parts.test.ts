// Network parts that can be tested without a network: request window, queue, scores, gater, heartbeats,
// reconnect queue.
import assert from 'node:assert/strict'
import { peerIdFromString } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import fc from 'fast-check'
import { type PeerId, peerId, runId } from '../../src/base/ids.js'
import { leadsToSelf } from '../../src/network/address.js'
import { Gater } from '../../src/network/admission/connection-gater.js'
import { RequestWindow, WINDOW_BYTES } from '../../src/network/bulk/request-window.js'
import { Liveness } from '../../src/network/direct/liveness.js'
import { Queue } from '../../src/network/flow/queue.js'
import { SmallMessageCache } from '../../src/network/gossip/cache.js'
import { isTopicOf, topicName } from '../../src/network/gossip/topics.js'
import { ReconnectQueue } from '../../src/network/reach/reconnect-queue.js'
import { BAN_THRESHOLD, Scores } from '../../src/network/scores.js'
import type { Attempt } from '../../src/ports/paths.js'
import { OTHER_RUN, RUN } from './peers.js'

const [LOW, MIDDLE, HIGH] = [
  '12D3KooW9pNAk8aiBuGVQtWRdbkLmo5qVL3e2h5UxbN2Nz9ttwiw',
  '12D3KooWGRUyYqJuKZbGYnVAGNvKYcWv6ATVK8fmCm3V4mT1mWcL',
  '12D3KooWSoLzampfxc4t3sy9z7yq1Cgzbi7zGXpV7nvt5hfeKUhR',
].map(peerId)

describe('A request window', () => {
  it('never exceeds its size by more than a chunk, and always has room when nothing is pending', () => {
    const chunk = 256 * 1024
    const frames = fc.array(
      fc.record({ bytes: fc.integer({ min: 1, max: chunk }), ms: fc.integer({ min: 0, max: 300 }) }),
    )
    fc.assert(
      fc.property(frames, (arrivals) => {
        let nowMs = 0
        const window = new RequestWindow(() => nowMs)
        for (const { bytes, ms } of arrivals) {
          while (window.hasRoom) window.asked(chunk)
          assert(window.outstanding >= chunk && window.outstanding < WINDOW_BYTES.most + chunk)
          nowMs += ms
          window.received(bytes)
          assert(window.timeoutMs >= 10_000 && window.timeoutMs <= 60_000)
        }
        window.withdrawn(window.outstanding)
        assert(window.hasRoom)
      }),
    )
  })

  it('shrinks to 400 ms of a slow link and grows with a fast one', () => {
    const settled = (bytesPerSecond: number) => {
      let nowMs = 0
      const window = new RequestWindow(() => nowMs)
      window.asked(2 ** 30)
      for (let i = 0; i < 400; i++) {
        nowMs += (65536 / bytesPerSecond) * 1000
        window.received(65536)
      }
      return window.size
    }
    assert(settled(1.25e6) <= 525_000)
    assert(settled(500e6) > 6e6)
  })

  it('reports a falling rate for a donor that has gone silent', () => {
    let nowMs = 0
    const window = new RequestWindow(() => nowMs)
    window.asked(2e6)
    nowMs += 100
    window.received(1e6)
    assert.equal(window.rate(1e5), 1e7)
    nowMs += 1000
    assert.equal(window.rate(1e5), 1e5)
  })
})

describe('A queue', () => {
  it('keeps the remaining items in order for the next reader', async () => {
    const queue = new Queue<number>(3)
    assert.deepEqual(
      [1, 2, 3, 4].map((item) => queue.push(item)),
      [true, true, true, false],
    )
    let live = true
    const read: number[] = []
    for await (const item of queue.while(() => live)) {
      read.push(item)
      live = read.length < 2
    }
    queue.end()
    assert.equal(queue.push(5), false)
    assert.equal(queue.finished, false)
    for await (const item of queue.while(() => true)) read.push(item)
    assert.deepEqual(read, [1, 2, 3])
    assert(queue.finished)
  })

  it('releases a waiting reader that is woken after it has gone stale', async () => {
    const queue = new Queue<number>(3)
    let live = true
    const read = queue.while(() => live).next()
    live = false
    queue.wake()
    assert.equal((await read).done, true)
  })
})

describe('A score', () => {
  it('grows with every offence, decays over time, and bans repeat offenders', () => {
    let nowMs = 0
    const scores = new Scores(() => nowMs)
    for (let i = 1; i < BAN_THRESHOLD; i++) assert.equal(scores.penalize(LOW), false)
    assert.equal(scores.penalize(LOW), true)
    assert.equal(scores.of(HIGH), 0)
    nowMs = 60_000
    assert.equal(scores.of(LOW), 5)
    nowMs = 20 * 60_000
    assert.equal(scores.of(LOW), 0)
  })
})

describe('The connection gater', () => {
  it('does not dial a peer of another run until it joins this one', () => {
    const gater = new Gater(() => 0)
    gater.setForeign(LOW, 'another run')
    assert(!gater.mayDial(LOW))
    const { denyInboundEncryptedConnection } = gater.connectionGater
    assert.equal(denyInboundEncryptedConnection?.(peerIdFromString(LOW), null as never), false)
    gater.setOurs(LOW)
    assert(gater.mayDial(LOW))
  })

  it('blocks a banned peer in both directions for five minutes', () => {
    let nowMs = 0
    const gater = new Gater(() => nowMs)
    gater.ban(LOW)
    assert(!gater.mayDial(LOW))
    const id = peerIdFromString(LOW)
    assert.equal(gater.connectionGater.denyInboundEncryptedConnection?.(id, null as never), true)
    assert.equal(gater.connectionGater.denyDialPeer?.(id), true)
    nowMs = 5 * 60_000
    assert(gater.mayDial(LOW))
  })
})

describe('Heartbeats', () => {
  function watched() {
    const seen: string[] = []
    const state = { nowMs: 0, gossips: true }
    const liveness = new Liveness(
      {
        peers: () => [LOW],
        sendHeartbeat: () => seen.push('beat'),
        gossips: () => state.gossips,
        drop: (_peer, reason) => seen.push(reason),
      },
      () => state.nowMs,
    )
    return { seen, state, liveness }
  }

  it('are sent, and a peer that sends none for 20 s is dropped', () => {
    const { seen, state, liveness } = watched()
    liveness.heardFrom(LOW)
    for (state.nowMs = 5000; state.nowMs <= 25_000; state.nowMs += 5000) liveness.tick()
    assert.deepEqual(seen, ['beat', 'beat', 'beat', 'beat', 'nothing received for 20 s'])
  })

  it('keep a peer connected that sends anything', () => {
    const { seen, state, liveness } = watched()
    for (state.nowMs = 0; state.nowMs < 100_000; state.nowMs += 5000) {
      liveness.heardFrom(LOW)
      liveness.tick()
    }
    assert.deepEqual(new Set(seen), new Set(['beat']))
  })

  it('check for a gossip stream, which may be missing once while it is being opened', () => {
    const { seen, state, liveness } = watched()
    state.gossips = false
    liveness.tick()
    state.gossips = true
    liveness.tick()
    state.gossips = false
    liveness.tick()
    liveness.tick()
    assert.deepEqual(seen.slice(0, 3), ['beat', 'beat', 'beat'])
    assert.match(seen[3], /gossip stream is gone/)
  })
})

describe('The reconnect queue', () => {
  const address = (port: number) => multiaddr(`/ip4/127.0.0.1/tcp/${port}`)

  function dialing({ foreign = [] as PeerId[], answers = true } = {}) {
    const addresses: string[] = []
    const attempts: Attempt[] = []
    let wake = () => {}
    let onDial = () => {}
    const onEachDial = (then: () => void) => {
      onDial = then
    }
    const connected = new Set<PeerId>()
    const queue = new ReconnectQueue({
      self: LOW,
      isConnected: (peer) => connected.has(peer),
      mayDial: (peer) => !foreign.includes(peer),
      isOwn: (text) => text.includes('/tcp/4001'),
      dial: async (address: Multiaddr) => {
        addresses.push(address.toString())
        onDial()
        wake()
        if (!answers) throw new Error('nobody is there')
      },
      attempted: (attempt) => attempts.push(attempt),
    })
    const dialed = async (times: number) => {
      while (addresses.length < times) {
        await new Promise<void>((resolve) => {
          wake = resolve
        })
      }
      queue.close()
      return addresses
    }
    return { queue, connected, dialed, attempts, onEachDial }
  }

  it('dials discovered peers, except those of other runs and those already connected', async () => {
    const { queue, connected, dialed } = dialing({ foreign: [MIDDLE] })
    connected.add(peerId(`${HIGH}`.replace('SoLz', 'SoLy')))
    queue.discovered({ id: peerIdFromString(MIDDLE), multiaddrs: [address(1)] }, 'mdns')
    queue.discovered({ id: peerIdFromString(LOW), multiaddrs: [address(2)] }, 'mdns')
    queue.discovered({ id: peerIdFromString(HIGH), multiaddrs: [address(3)] }, 'mdns')
    assert.deepEqual(await dialed(1), [`/ip4/127.0.0.1/tcp/3/p2p/${HIGH}`])
  })

  it('dials a needed peer only at addresses that can belong to it', async () => {
    const { queue, dialed } = dialing()
    const others = ['nonsense', `/ip4/127.0.0.1/tcp/6/p2p/${MIDDLE}`]
    queue.connectTo(LOW, [address(5).toString()], 'exchange')
    queue.connectTo(HIGH, [...others, address(7).toString()], 'exchange')
    const expected = `/ip4/127.0.0.1/tcp/7/p2p/${HIGH}`
    assert.deepEqual(await dialed(2), [expected, expected])
  })

  it('dials a new address at once, however long the pause was', async () => {
    const { queue, dialed } = dialing({ answers: false })
    queue.connectTo(HIGH, [address(3).toString()], 'exchange')
    queue.connectTo(HIGH, [address(4).toString()], 'exchange')
    assert.deepEqual(
      await dialed(2),
      [4, 3].map((port) => `/ip4/127.0.0.1/tcp/${port}/p2p/${HIGH}`),
    )
  })

  it('dials peers at relays that this one uses too, but not where this one listens', () => {
    const relay = `/ip4/127.0.0.1/tcp/7/p2p/${MIDDLE}/p2p-circuit`
    const own = [`${relay}/p2p/${LOW}`, `/ip4/127.0.0.1/tcp/4001/p2p/${LOW}`]
    assert.equal(leadsToSelf(`${relay}/p2p/${HIGH}`, own), false)
    assert.equal(leadsToSelf(`/ip4/127.0.0.1/tcp/4001/p2p/${HIGH}`, own), true)
  })

  it('prefers the addresses that a peer announced itself over outdated ones from others', () => {
    const { queue } = dialing()
    const [old, now, unheard] = [3, 4, 5].map((port) => `/ip4/127.0.0.1/tcp/${port}/p2p/${HIGH}`)
    queue.addAddresses(HIGH, [address(3).toString()])
    queue.addAddresses(HIGH, [address(4).toString()])
    queue.connectTo(HIGH, [old], 'exchange')
    queue.close()
    assert.deepEqual(queue.addressesOf(HIGH), [now, old])
    assert.deepEqual(queue.dialAddresses(HIGH, [old, unheard, 'nonsense']).map(String), [now, old, unheard])
  })

  it('shares the addresses that others can dial, wherever they are among the many that a peer announces', () => {
    const hops = [
      '/webrtc',
      '/ip4/127.0.0.1/tcp/1',
      '/ip4/10.0.0.1/tcp/1',
      '/ip4/45.0.0.1/udp/2/webrtc-direct',
    ]
    const through = (hop: string) => `${hop}/p2p/${LOW}/p2p-circuit`
    const needed = [through('/ip4/45.0.0.1/tcp/1'), '/ip4/192.168.0.7/tcp/1']
    const others = [
      ...hops.flatMap((hop) => [through(hop), `${through(hop)}/webrtc`]),
      ...Array.from({ length: 12 }, (_, i) => `/ip4/127.0.0.1/tcp/${i + 1}`),
    ]
    for (let at = 0; at <= others.length; at++) {
      const { queue } = dialing()
      queue.addAddresses(HIGH, others.toSpliced(at, 0, ...needed))
      queue.close()
      assert.deepEqual(
        queue.addressesOf(HIGH).slice(0, 2),
        needed.map((one) => `${one}/p2p/${HIGH}`),
      )
    }
  })

  it('tries an address that is announced while another one is being dialed', async () => {
    const { queue, dialed, onEachDial } = dialing({ answers: false })
    onEachDial(() => queue.addAddresses(HIGH, [address(4).toString()]))
    queue.connectTo(HIGH, [address(3).toString()], 'exchange')
    assert.deepEqual(
      await dialed(2),
      [3, 4].map((port) => `/ip4/127.0.0.1/tcp/${port}/p2p/${HIGH}`),
    )
  })

  it('retries all known addresses until the peer is connected, and reports every attempt', async () => {
    const { queue, dialed, attempts } = dialing({ answers: false })
    queue.addAddresses(HIGH, [address(4).toString()])
    queue.discovered({ id: peerIdFromString(HIGH), multiaddrs: [address(3)] }, 'mdns')
    const both = [3, 4].map((port) => `/ip4/127.0.0.1/tcp/${port}/p2p/${HIGH}`)
    assert.deepEqual(await dialed(4), [...both, ...both])
    const told = attempts.slice(0, 2).map(({ ms, ...rest }) => rest)
    const failed = { peer: HIGH, outcome: 'failed', reason: 'nobody is there' }
    assert.deepEqual(told, [
      { ...failed, address: both[0], by: 'mdns' },
      { ...failed, address: both[1], by: 'itself' },
    ])
  })

  it('starts with the last working address, tries relays before private networks, and never dials itself', async () => {
    const { queue, dialed } = dialing({ answers: false })
    const elsewhere = '/ip4/10.255.254.253/tcp/1'
    const relayed = `/ip4/45.0.0.1/tcp/2/p2p/${MIDDLE}/p2p-circuit`
    const open = '/ip4/45.0.0.2/tcp/3'
    const last = '/ip4/10.255.254.252/tcp/4'
    const own = '/ip4/127.0.0.1/tcp/4001'
    queue.markReached(HIGH, last)
    queue.connectTo(HIGH, [own, elsewhere, relayed, open], 'exchange')
    const expected = [last, open, relayed, elsewhere].map((text) => `${text}/p2p/${HIGH}`)
    assert.deepEqual(await dialed(4), expected)
  })
})

describe('The gossip cache', () => {
  const id = (name: string) => ({ msgId: new TextEncoder().encode(name), msgIdStr: name })
  const topics = new Set(['ledger'])

  it('keeps small messages for some heartbeats, announces the recent ones, and never keeps chunks', () => {
    const cache = new SmallMessageCache(2, 3)
    cache.put(id('chunk'), { topic: 'ledger', data: new Uint8Array(300_000) })
    cache.put(id('entry'), { topic: 'ledger', data: new Uint8Array(300) })
    cache.put(id('other'), { topic: 'elsewhere', data: new Uint8Array(3) })
    assert.deepEqual(cache.getGossipIDs(topics), new Map([['ledger', [id('entry').msgId]]]))
    assert.equal(cache.getWithIWantCount('chunk', 'p'), null)
    assert.equal(cache.getWithIWantCount('entry', 'p')?.count, 1)
    assert.equal(cache.getWithIWantCount('entry', 'p')?.count, 2)
    cache.shift()
    cache.shift()
    assert.equal(cache.getGossipIDs(topics).size, 0)
    assert.equal(cache.getWithIWantCount('entry', 'q')?.count, 1)
    cache.shift()
    assert.equal(cache.size, 0)
  })
})

describe('Topics', () => {
  it('are allowed if they belong to the run, or to any run while none is known', () => {
    const ledger = topicName(RUN, { kind: 'ledger' }, null)
    assert.equal(ledger, `skein/${RUN}/ledger`)
    assert.equal(topicName(RUN, { kind: 'gradients', cluster: 'east' }, null), `skein/${RUN}/gradients/east`)
    assert(isTopicOf(RUN, ledger))
    assert(isTopicOf(null, ledger))
    assert(!isTopicOf(OTHER_RUN, ledger))
    assert(!isTopicOf(runId('c'.repeat(64)), ledger))
    assert(!isTopicOf(null, 'weather'))
    assert(!isTopicOf(RUN, `skein/${RUN}/everything`))
  })
})
