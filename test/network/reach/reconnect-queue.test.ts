// Whom a peer dials, when, and at which addresses.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import { leadsToSelf } from '../../../src/network/address.js'
import { type ReconnectOptions, ReconnectQueue } from '../../../src/network/reach/reconnect-queue.js'
import type { Attempt } from '../../../src/protocol/ports/paths.js'
import { HIGH, LOW, MIDDLE } from '../ordered-ids.js'

describe('The reconnect queue', () => {
  const address = (port: number) => multiaddr(`/ip4/127.0.0.1/tcp/${port}`)

  function dialing({
    foreign = [],
    answers = true,
    ...replaced
  }: { foreign?: PeerId[]; answers?: boolean } & Partial<ReconnectOptions> = {}) {
    const addresses: string[] = []
    const detours: PeerId[] = []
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
      connected: () => [...connected],
      mayDial: (peer) => !foreign.includes(peer),
      isOwn: (text) => text.includes('/tcp/4001'),
      dial: async (address: Multiaddr) => {
        addresses.push(address.toString())
        onDial()
        wake()
        if (!answers) throw new Error('nobody is there')
      },
      // No member ever answers.
      detour: (peer) => new Promise(() => detours.push(peer)),
      attempted: (attempt) => attempts.push(attempt),
      ...replaced,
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
    return { queue, connected, dialed, attempts, onEachDial, addresses, detours }
  }

  it('gives up an address where nobody answers, but not a slow handshake', async () => {
    mock.timers.enable({ apis: ['setTimeout'] })
    try {
      const signals: AbortSignal[] = []
      const { queue } = dialing({
        dial: (address, signal, onAnswer) => {
          if (String(address).endsWith(HIGH)) onAnswer()
          return new Promise(() => signals.push(signal))
        },
      })
      for (const peer of [MIDDLE, HIGH]) queue.connectTo(peer, ['/ip4/127.0.0.1/tcp/3'], 'exchange')
      mock.timers.tick(0)
      await new Promise(setImmediate)
      mock.timers.tick(10_000)
      queue.close()
      assert.deepEqual(
        signals.map(({ aborted }) => aborted),
        [true, false],
      )
    } finally {
      mock.timers.reset()
    }
  })

  it('looks for one detour at a time, only to needed peers, and keeps dialing meanwhile', async () => {
    const { queue, dialed, detours } = dialing({ answers: false })
    queue.discovered({ id: peerIdFromString(MIDDLE), multiaddrs: [address(1)] }, 'mdns')
    queue.connectTo(HIGH, [`${address(2)}`], 'exchange')
    assert.equal((await dialed(4)).filter((one) => one.endsWith(HIGH)).length, 2)
    assert.deepEqual(detours, [HIGH])
  })

  it('dials discovered peers, except those of other runs and those already connected', async () => {
    const { queue, connected, dialed } = dialing({ foreign: [MIDDLE] })
    connected.add(peerId(`${HIGH}`.replace('SoLz', 'SoLy')))
    queue.discovered({ id: peerIdFromString(MIDDLE), multiaddrs: [address(1)] }, 'mdns')
    queue.discovered({ id: peerIdFromString(LOW), multiaddrs: [address(2)] }, 'mdns')
    queue.discovered({ id: peerIdFromString(HIGH), multiaddrs: [address(3)] }, 'mdns')
    assert.deepEqual(await dialed(1), [`/ip4/127.0.0.1/tcp/3/p2p/${HIGH}`])
  })

  it('dials only three of a crowd, and a needed peer all the same', async () => {
    const { queue, dialed, connected, onEachDial, addresses } = dialing()
    const keys = await Promise.all(
      Array.from({ length: 40 }, (_, at) => generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(at))),
    )
    // Those with a smaller id would be dialed later.
    const crowd = keys.map((key) => peerId(`${peerIdFromPrivateKey(key)}`)).filter((id) => id > LOW)
    onEachDial(() => connected.add(peerId(addresses.at(-1)?.split('/').at(-1) ?? '')))
    queue.introduced(crowd.map((peer) => ({ peer, addresses: [address(1).toString()] })))
    queue.connectTo(HIGH, [address(2).toString()], 'exchange')
    assert.deepEqual(await dialed(4), [
      ...crowd.slice(0, 3).map((peer) => `${address(1)}/p2p/${peer}`),
      `${address(2)}/p2p/${HIGH}`,
    ])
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
