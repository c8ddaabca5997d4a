// Members as relays: which ones are used, how many, and whom they serve.
import assert from 'node:assert/strict'
import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import * as fc from 'fast-check'
import { addressesAt } from '../../../src/network/reach/dial-back.js'
import { MemberRelays } from '../../../src/network/reach/relays/member-relays.js'
import { Reservations } from '../../../src/network/reach/relays/reservations.js'
import { passwordPolicy } from '../bed/password-policy.js'
import { closePeers, payloadOf, startPeer, until } from '../peers.js'

const ids = [
  '12D3KooWATcTB9VkZi8x498PiRVc5QruTwWCYxSwgywqBgNaguj7',
  '12D3KooWGRUyYqJuKZbGYnVAGNvKYcWv6ATVK8fmCm3V4mT1mWcL',
  '12D3KooWLb8o1qBpGXx9cGJMkvvMz1UKDSJ8gqDXPZpVGyr4bDKz',
]

describe('Dial-back', () => {
  const connection = (address: string) =>
    ({ remoteAddr: multiaddr(address), remotePeer: ids[0] }) as unknown as Connection

  it('uses the announced ports, but only on the machine that asked', async () => {
    const told = [
      '/ip4/192.168.1.7/tcp/4001',
      `/ip4/127.0.0.1/tcp/4001/p2p/${ids[0]}`,
      '/dns4/attic.example.org/tcp/443/tls/sni/attic.example.org/ws',
      '/ip4/10.0.0.1/tcp/4002/ws',
    ]
    const at = '/ip4/45.0.0.2'
    assert.deepEqual(addressesAt(connection(`${at}/tcp/61234`), told), [
      `${at}/tcp/4001/p2p/${ids[0]}`,
      `${at}/tcp/443/tls/sni/attic.example.org/ws/p2p/${ids[0]}`,
      `${at}/tcp/4002/ws/p2p/${ids[0]}`,
    ])
    await fc.assert(
      fc.property(fc.array(fc.oneof(fc.string(), fc.constantFrom(...told))), (any) => {
        for (const address of addressesAt(connection(`${at}/tcp/1`), any))
          assert(address.startsWith(`${at}/tcp/`))
      }),
    )
  })
})

describe('A member is used as a relay', () => {
  interface Known {
    readonly address: string
    readonly direction?: 'inbound' | 'outbound'
    /** The address at which it reaches this peer; null if it cannot. */
    readonly at?: string | null
  }

  /** The candidates once all members have answered, and the members that were asked. */
  async function taken(known: readonly Known[]) {
    const asked: string[] = []
    const reachedAt: string[] = []
    let nowMs = 0
    const connections = known.map(({ address, direction = 'outbound' }, i) => ({
      remoteAddr: multiaddr(address),
      remotePeer: ids[i],
      direction,
    })) as unknown as readonly Connection[]
    const relays = new MemberRelays(
      {
        connections: () => connections,
        dialBack: async (connection) => {
          const { address, at = null } = known[connections.indexOf(connection)]
          asked.push(address)
          if (at === 'silent') throw new Error('no answer')
          return { at, reason: '' }
        },
      },
      (address) => reachedAt.push(address),
      () => {},
      () => nowMs,
    )
    const later = async (ms: number) => {
      nowMs += ms
      let before = -1
      while (asked.length > before) {
        before = asked.length
        relays.candidates()
        await new Promise(setImmediate)
      }
      return relays.candidates()
    }
    return { relays: await later(0), asked, reachedAt, later }
  }

  it('if it cannot dial this peer, preferring public addresses', async () => {
    const [near, far] = ['/ip4/10.200.0.1/tcp/1', '/ip4/45.0.0.1/tcp/1']
    const { relays } = await taken([{ address: near }, { address: far }])
    assert.deepEqual(relays, [`${far}/p2p/${ids[1]}`, `${near}/p2p/${ids[0]}`])
  })

  it('unless it can dial this peer, connected by itself, did not answer, or is reached through a relay or on this machine', async () => {
    const relayed = `/ip4/45.0.0.9/tcp/1/p2p/${ids[2]}/p2p-circuit/p2p/${ids[0]}`
    const own = '/ip4/45.0.0.2/tcp/4001'
    for (const known of [
      { address: '/ip4/45.0.0.1/tcp/1', at: own },
      { address: '/ip4/45.0.0.1/tcp/1', at: 'silent' },
      { address: '/ip4/45.0.0.1/tcp/1', direction: 'inbound' },
      { address: relayed },
      { address: '/ip4/127.0.0.1/tcp/1' },
    ] as const) {
      const { relays, reachedAt } = await taken([known])
      assert.deepEqual(relays, [])
      assert.deepEqual(reachedAt, 'at' in known && known.at === own ? [own] : [])
    }
  })

  it('if it gave no answer at first, but does five seconds later', async () => {
    const member: { address: string; at: string | null } = { address: '/ip4/45.0.0.1/tcp/1', at: 'silent' }
    const { asked, later } = await taken([member])
    member.at = null
    assert.deepEqual(await later(4_999), [])
    assert.deepEqual(await later(1), [`${member.address}/p2p/${ids[0]}`])
    await later(60_000)
    assert.equal(asked.length, 2)
  })

  it('and is not even asked once two others at the same distance can dial this peer', async () => {
    const at = '/ip4/45.0.0.2/tcp/4001'
    const { asked } = await taken([1, 2, 3].map((n) => ({ address: `/ip4/45.0.0.${n}/tcp/1`, at })))
    assert.equal(asked.length, 2)
  })
})

describe('Relay reservations', () => {
  /** Simulates members that accept every reservation unless they are full. */
  function placesAt(members: string[], given: readonly string[], full: readonly string[] = []) {
    const held = new Set<string>()
    let nowMs = 0
    const reservations = new Reservations(
      given,
      {
        listen: async (address) => {
          const relay = address.toString().replace('/p2p-circuit', '')
          if (full.includes(relay)) throw new Error('it is full')
          held.add(relay)
        },
        addresses: () => [...held].map((relay) => `${relay}/p2p-circuit/p2p/me`),
        members: () => members,
        log: () => {},
      },
      () => nowMs,
    )
    const look = () => {
      nowMs += 2_000
      return reservations.check()
    }
    return { held, look, reservations }
  }
  const relays = ids.map((id, i) => `/ip4/45.0.0.${i}/tcp/1/p2p/${id}`)

  it('are held at two members, and replaced if one is lost', async () => {
    const members = [...relays]
    const { held, look, reservations } = placesAt(members, [])
    await look()
    await look()
    assert.deepEqual(reservations.held(), relays.slice(0, 2))
    held.delete(relays[0])
    members.shift()
    await look()
    assert.deepEqual(reservations.held(), relays.slice(1))
  })

  it('are requested from the next member if one is full, and always from configured relays', async () => {
    const full = placesAt([...relays], [], [relays[0]])
    await full.look()
    await full.look()
    assert.deepEqual([...full.held].sort(), relays.slice(1))
    const given = placesAt([relays[0]], relays.slice(0, 2))
    await given.look()
    assert.deepEqual(given.reservations.held(), relays.slice(0, 2))
  })

  it('are not requested once this peer is closing', async () => {
    const { held, look, reservations } = placesAt([...relays], relays)
    reservations.close()
    await look()
    assert.deepEqual([...held], [])
  })
})

describe('A relaying member', () => {
  afterEach(closePeers)
  const reach = { relays: [], relayBytesPerSecond: 5e6, upnp: false }

  it('serves other members, and gives strangers no reservation', async () => {
    const member = await startPeer({ reach, admissionPolicy: passwordPolicy('swordfish') })
    const relays = member.mesh.addresses()
    const behind = { listen: [], reach: { ...reach, relays } }
    const [donor, asker] = await Promise.all(
      [1, 2].map(() => startPeer({ ...behind, admissionPolicy: passwordPolicy('swordfish') })),
    )
    const refusals: string[] = []
    const stranger = await startPeer({
      ...behind,
      admissionPolicy: passwordPolicy('marlin'),
      log: (line) => refusals.push(line),
    })
    await until(() => refusals.some((line) => line.startsWith('no reservation at relay')))
    const way = `${relays[0]}/p2p-circuit/p2p/${donor.mesh.self}`
    await assert.rejects(stranger.mesh.dial(way))

    await asker.mesh.dial(way)
    await asker.heard('connected', ({ peer }) => peer === donor.mesh.self)
    const bytes = payloadOf(300_000)
    donor.mesh.serve(() => bytes)
    assert.deepEqual(await asker.mesh.fetch({ kind: 'theta', version: 0 }, [donor.mesh.self], null), bytes)
  })
})
