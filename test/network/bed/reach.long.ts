// Meshes on real networks: which peers find each other, and over which paths.
import assert from 'node:assert/strict'
import type { Host } from './bed.js'
import { MeshPeer, type Told } from './mesh-peer.js'
import { onBed } from './on-bed.js'
import { type NatKind, passes, run } from './tools.js'

describe('Peers', () => {
  const bed = onBed()

  it('on one network find each other by mDNS alone', async () => {
    bed().network('lan', '192.168.5')
    const hosts = [bed().host('a', 'lan', 2), bed().host('b', 'lan', 3)]
    const [a, b] = await Promise.all(
      hosts.map((host) => MeshPeer.start(bed(), host, { mdns: true, reach: null })),
    )
    await a.reaches(b, 'lan')
    await b.reaches(a, 'lan')
  })

  it('that listen only on loopback find all peers on their machine, and send nothing to the network', async () => {
    bed().network('lan', '192.168.5')
    const [host, other] = [bed().host('a', 'lan', 2), bed().host('b', 'lan', 3)]
    const far = await MeshPeer.start(bed(), other, { mdns: true, reach: null })
    const inside = (...command: readonly string[]) => run('ip', ['netns', 'exec', host.space, ...command])
    inside('nft', 'add table ip told; add chain ip told out { type filter hook output priority 0; }')
    inside('nft', 'add rule ip told out oifname != "lo" counter')
    const here = { mdns: true, reach: null, listen: ['/ip4/127.0.0.1/tcp/0'] }
    const [one, two] = await Promise.all([1, 2].map(() => MeshPeer.start(bed(), host, here)))
    await one.reaches(two, 'lan')
    assert.match(inside('nft', 'list', 'table', 'ip', 'told'), /packets 0 bytes 0/)
    const open = await MeshPeer.start(bed(), host, { mdns: true, reach: null })
    await one.reaches(open, 'lan')
    await open.reaches(far, 'lan')
    const known = (await one.paths()).map(({ peer }) => peer)
    assert.deepEqual(known.sort(), [two.self, open.self].sort())
  })

  it('of two runs on one network never mix', async () => {
    bed().network('lan', '192.168.5')
    const runs = ['a', 'a', 'b', 'b'].map((letter) => letter.repeat(64))
    const hosts = runs.map((_, i) => bed().host(`h${i}`, 'lan', i + 2))
    const peers = await Promise.all(
      hosts.map((host, i) => MeshPeer.start(bed(), host, { mdns: true, reach: null, run: runs[i] })),
    )
    for (const [one, other] of [
      [0, 1],
      [2, 3],
    ])
      await peers[one].reaches(peers[other], 'lan')
    // Each peer has met both peers of the other run, and either refused them or been refused.
    for (const stranger of [2, 3]) {
      await Promise.race([refusal(peers[0], peers[stranger]), refusal(peers[stranger], peers[0])])
    }
    // The refused peer hangs up, which the other one notices a moment later.
    for (const stranger of [2, 3])
      await peers[0].heard('disconnected', ({ peer }) => peer === peers[stranger].self)
    // Simultaneous dials may make two peers meet once more, and refuse each other again.
    let paths = await peers[0].paths()
    for (; paths.length > 1; paths = await peers[0].paths()) await passes(0.1)
    const others = paths.map(({ peer }) => peer)
    assert.deepEqual(others, [peers[1].self])
  })

  it('behind routers that keep ports connect through a relay, and then directly', async () => {
    const { one, two } = await behindRouters('preserving')
    await one.reaches(two, 'punched')
    await two.reaches(one, 'punched')
    await speaks(one, two)
    await speaks(two, one)
    // The relayed connection is closed after data in flight has arrived. No peer may be reported as lost
    // because of that.
    assert.equal(one.told.filter(({ what }) => what === 'disconnected').length, 0)
  })

  it('behind symmetric routers stay connected through the relay', async () => {
    const { one, two } = await behindRouters('symmetric')
    const path = await one.reaches(two, 'relayed')
    assert.match(path.address, /p2p-circuit/)
    await speaks(one, two)
    await speaks(two, one)
    one.order({ do: 'fetch', from: [two.self] })
    const fetched = await one.heard('fetched')
    assert.equal(fetched.bytes, 16 * 2 ** 20)
    console.log(`      16 MiB by relay in ${Math.round(fetched.ms as number)} ms`)
  })

  it('of a run with admission control connect just the same, while outsiders reach neither of them', async () => {
    const { relay, hub, one, two } = await behindRouters('preserving', 'swordfish')
    await one.reaches(two, 'punched')
    await two.reaches(one, 'punched')
    await speaks(one, two)
    const outsider = await MeshPeer.start(bed(), bed().host('outsider', 'wan', 20), {
      reach: { relays: [relay.addressOn(hub)], relayBytesPerSecond: null, upnp: false },
      password: 'marlin',
    })
    const told = one.told.length
    const { addresses } = await one.look()
    outsider.order({ do: 'call', peer: one.self, addresses })
    // Either side may have dialed, as a member could have found the outsider in the DHT. Both are refused.
    await Promise.race([
      outsider.heard('log', ({ message }) => String(message).includes(`dropping ${one.self}`)),
      one.heard('log', ({ message }) => String(message).includes(`dropping ${outsider.self}`)),
    ])
    assert.deepEqual(await outsider.paths(), [])
    assert.deepEqual(
      one.told
        .slice(told)
        .filter(({ what, peer, from }) => what !== 'attempt' && [peer, from].includes(outsider.self)),
      [],
    )
  })

  it('behind a router replace a lost relay with a member that has punched a hole to them', async () => {
    bed().network('wan', '45.0.0')
    bed().network('home', '192.168.1')
    bed().nat('nat', 'preserving', 'home', 'wan', 1)
    const hubs = [8, 9].map((number) => bed().host(`relay${number}`, 'wan', number))
    const relays = await Promise.all(hubs.map((hub) => MeshPeer.startRelay(bed(), hub, 100e6)))
    // With two relays, the home asks no member until both connections are open.
    const given = relays.map((relay, i) => relay.addressOn(hubs[i]))
    const reach = { relays: given, relayBytesPerSecond: 5e6, upnp: false }
    const [member, home] = await Promise.all(
      [bed().host('member', 'wan', 11), bed().host('peer', 'home', 7)].map((host) =>
        MeshPeer.start(bed(), host, { reach }),
      ),
    )
    const atMember = member.addressOn(member.host)
    home.order({ do: 'call', peer: member.self, addresses: [atMember] })
    await member.reaches(home, 'direct')
    member.order({ do: 'probe', address: `${given[0]}/p2p-circuit/webrtc/p2p/${home.self}` })
    await member.heard('probed')
    await relays[0].kill()
    const { message } = await home.heard('log', (told) => `${told.message}`.includes(`relay ${atMember}`))
    assert.match(`${message}`, /^this peer can be reached/)
    const { addresses } = await home.look()
    assert(addresses.includes(`${atMember}/p2p-circuit/p2p/${home.self}`), addresses.join('\n'))
  })

  /** Two peers that know a relay and the run, but not each other. */
  async function behindRouters(kind: NatKind, password?: string) {
    bed().network('wan', '45.0.0')
    const hub = bed().host('relay', 'wan', 10)
    const relay = await MeshPeer.startRelay(bed(), hub, 100e6)
    const reach = { relays: [relay.addressOn(hub)], relayBytesPerSecond: null, upnp: false }
    const [one, two] = await Promise.all(
      [home(1), home(2)].map((host) => MeshPeer.start(bed(), host, { reach, password })),
    )
    return { relay, hub, one, two }

    function home(number: number): Host {
      bed().network(`home${number}`, `192.168.${number}`)
      bed().nat(`nat${number}`, kind, `home${number}`, 'wan', number)
      return bed().host(`peer${number}`, `home${number}`, 7)
    }
  }
})

const refusal = (peer: MeshPeer, other: MeshPeer) =>
  peer.heard('answer', (told) => told.peer === other.self && told.accepted === false)

/** Checks that all control messages arrive in order. */
async function speaks(from: MeshPeer, to: MeshPeer): Promise<void> {
  const since = to.told.length
  from.order({ do: 'send', peer: to.self, count: 50 })
  const isLast = (told: Told) => (told.message as { version?: number }).version === 49
  await to.heard('message', (told) => told.from === from.self && isLast(told), since)
  const versions = to.told
    .slice(since)
    .filter(({ what, from: sender }) => what === 'message' && sender === from.self)
    .map(({ message }) => (message as { version: number }).version)
  assert.deepEqual(versions, [...Array(50).keys()])
}
