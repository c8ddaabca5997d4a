// Setups that the manual describes: containers, IPv6, two links, and cloned machines.
import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { readStatus } from '../../../src/peer/status/last-status.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import type { Host } from './bed.js'
import { MeshPeer } from './mesh-peer.js'
import { flockOn, onBed } from './on-bed.js'
import { passes, run } from './tools.js'

const ip = ({ space }: Host, command: string) => run('ip', ['-n', space, ...command.split(' ')])
const addIpv6 = (host: Host, last: number) =>
  ip(host, `address add 2a00:45::${last}/64 dev ${host.port} nodad`)
const slow = { secondsPerStep: [0.5] }
const endless = { stop: { versions: 1_000_000 } }

describe('Machines in common setups', () => {
  const bed = onBed()
  const flock = flockOn(bed)
  const warning = (name: string, pattern: RegExp) =>
    flock().next('warning', ({ peer, message }) => peer === name && pattern.test(message))

  it('warn if containers of one cluster talk through another, and connect directly once a port is published', async () => {
    bed().network('wan', '45.0.0')
    bed().network('south', '10.0.2')
    bed().nat('router', 'symmetric', 'south', 'wan', 2)
    const [one, other] = [5, 6].map((number) => {
      bed().network(`bridge${number}`, '172.17.0')
      const host = bed().nat(`host${number}`, 'preserving', `bridge${number}`, 'south', number)
      ip(host, 'route add default via 10.0.2.1')
      return { host, container: bed().host(`container${number}`, `bridge${number}`, 2) }
    })
    const file = flock().swarm('labs', ['anser'], { recipe: 'auto', ...endless }, slow)
    flock().start(bed().host('anser', 'wan', 11), 'anser', ['peer', file])
    const joining = ['join', await flock().ticketOf('anser'), '--cluster', 'south', '--role', 'holder']
    flock().start(one.container, 'branta', joining)
    flock().start(other.container, 'cygnus', joining)
    await warning(
      'branta',
      /reaches cygnus of its own cluster south only through an outside relay.*--announce/,
    )

    await flock().kill('cygnus')
    const publish = `table ip published {
      chain in { type nat hook prerouting priority -100; ip daddr 10.0.2.6 tcp dport 4001 dnat to 172.17.0.2; }
    }`
    run('ip', ['netns', 'exec', other.host.space, 'nft', '-f', '-'], publish)
    const published = '/ip4/10.0.2.6/tcp/4001'
    flock().start(other.container, 'cygnus', [
      'join',
      '--resume',
      '--listen',
      '0.0.0.0:4001',
      '--announce',
      published,
    ])
    const { id } = await flock().next('listening', ({ peer }) => peer === 'cygnus')
    const status = () => readStatus(peerPaths(flock().folder('branta'), 'branta').status)
    while (!status()?.paths.some((path) => path.id === id && path.kind === 'lan')) await passes(0.2)
  })

  it('train with only IPv6, and are told about a misspelled cluster, a cloned folder and an old ticket', async () => {
    bed().network('lan', '10.0.1')
    const [first, second, third] = [1, 2, 3].map((number) => {
      const host = bed().host(`machine${number}`, 'lan', number)
      ip(host, `-4 address flush dev ${host.port}`)
      addIpv6(host, number)
      return host
    })
    flock().start(first, 'anser', ['peer', flock().swarm('six', ['anser'], endless, slow)])
    const ticket = await flock().ticketOf('anser')
    const contributes = () =>
      flock().next('applied', ({ worker }) => worker === 'branta', flock().records.length)
    const branta = flock().start(second, 'branta', ['join', ticket, '--cluster', 'One'], 8)
    await contributes()
    for (const name of ['anser', 'branta'])
      await warning(name, /^One and one are two clusters.* --cluster one\.$/)

    branta.process.kill('SIGINT')
    await branta.ended
    cpSync(flock().folder('branta'), flock().folder('copy'), { recursive: true })
    const since = flock().records.length
    flock().start(second, 'branta', ['join', '--resume'], 8)
    await flock().next('listening', () => true, since)
    const { code, stderr } = await flock().run(third, 'copy', [
      'join',
      '--resume',
      '--out',
      flock().folder('copy'),
    ]).ended
    assert.match(
      stderr,
      /this peer, branta, already runs at 2a00:45::2,.*\nwhat to do: .* skein join TICKET --name/,
    )
    assert.equal(code, 6)
    await contributes()

    await Promise.all([flock().kill('anser'), flock().kill('branta')])
    await MeshPeer.start(bed(), first)
    const late = await flock().start(third, 'late', ['join', ticket]).ended
    assert.match(
      late.stderr,
      /the machine at 2a00:45::1 has another run now.*ask for the ticket of that run/s,
    )
    assert.equal(late.code, 5)
  })

  it('listen without IPv6, and on the same ports there once it is switched on', async () => {
    bed().network('lan', '10.0.1')
    const host = bed().host('anser', 'lan', 1)
    const disable = (value: number) =>
      run('ip', ['netns', 'exec', host.space, 'sysctl', '-qw', `net.ipv6.conf.all.disable_ipv6=${value}`])
    disable(1)
    const peer = await MeshPeer.start(bed(), host, {
      listen: ['/ip4/0.0.0.0/tcp/0', '/ip4/0.0.0.0/tcp/0/ws'],
    })
    const portsAt = async (prefix: string) =>
      (await peer.look()).addresses
        .flatMap((one) => (one.startsWith(prefix) ? one.slice(prefix.length) : []))
        .sort()
    assert.deepEqual(await portsAt('/ip6'), [])
    disable(0)
    addIpv6(host, 1)
    while ((await portsAt('/ip6/2a00:45::1')).length < 2) await passes(0.1)
    assert.deepEqual(await portsAt('/ip6/2a00:45::1'), await portsAt('/ip4/10.0.1.1'))
  })

  it('use the cable between them if they listen only there, and Wi-Fi for the others', async () => {
    bed().network('wifi', '192.168.1')
    bed().network('cable', '10.9.0')
    const founder = await MeshPeer.start(bed(), bed().host('anser', 'wifi', 1), { mdns: true })
    const [one, other] = await Promise.all(
      [2, 3].map((number) => {
        const [wifi, cable] = bed().between(`machine${number}`, 'wifi', 'cable', number)
        ip(wifi, `route add default dev ${wifi.port}`)
        return MeshPeer.start(bed(), wifi, { mdns: true, listen: [`/ip4/${cable.address}/tcp/4001`] })
      }),
    )
    assert.match((await one.reaches(other, 'lan')).address, /^\/ip4\/10\.9\.0\.3\//)
    assert.match((await one.reaches(founder, 'lan')).address, /^\/ip4\/192\.168\.1\.1\//)
  })
})
