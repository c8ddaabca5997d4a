// Whole runs on difficult networks: through a relay only, over a long distance, and next to another run.
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Overview } from '../../../src/cli/output/overview.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import type { PeerStatus } from '../../../src/protocol/ports/status.js'
import type { Host } from './bed.js'
import { flockOn, onBed } from './on-bed.js'
import { run } from './tools.js'

describe('A run whose founder is behind a symmetric router', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('admits a peer behind another one, with just the ticket, and trains with it to the end', async () => {
    bed().network('wan', '45.0.0')
    const relay = bed().host('relay', 'wan', 10)
    const [north, south] = [home(1), home(2)]
    const address = await new Promise<string>((resolve) =>
      flock().run(relay, 'relay', ['relay', '--out', flock().folder('relay')], (text) => {
        const told = /\/ip4\/45\S+\/tcp\/4001\/secret\/\S+/.exec(text)?.[0]
        if (told !== undefined) resolve(told)
      }),
    )
    const file = flock().swarm('routers', ['anser'], { startPeers: 2, stop: { versions: 40 } })
    flock().start(north, 'anser', ['peer', file, '--relay', address])
    flock().start(south, 'branta', ['join', await flock().ticketOf('anser'), '--role', 'worker'])
    const { versions } = await flock().next('run-finished')
    assert(versions >= 40)
    assert.deepEqual(workers(), ['anser', 'branta'])
    flock().assertKept()
  })

  function home(number: number): Host {
    bed().network(`home${number}`, `192.168.${number}`)
    bed().nat(`nat${number}`, 'symmetric', `home${number}`, 'wan', number)
    return bed().host(`peer${number}`, `home${number}`, 7)
  }

  const workers = () =>
    [
      ...new Set(
        flock()
          .of('applied')
          .map(({ worker }) => worker),
      ),
    ].sort()
})

describe('A run without a dedicated relay', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('connects peers behind routers through its founder, and once that is killed through a member they never reached', () =>
    loseRelay(false))

  it('does so too if they were restarted, and know that member only from their ledgers', () =>
    loseRelay(true))

  async function loseRelay(restarts: boolean): Promise<void> {
    bed().network('wan', '45.0.0')
    const founder = bed().host('anser', 'wan', 10)
    const worker = bed().host('dendro', 'wan', 11)
    const kinds = { branta: 'preserving', cygnus: 'symmetric' } as const
    const homes = Object.entries(kinds).map(([name, kind], i) => {
      bed().network(`home${i}`, `192.168.${i}`)
      bed().nat(`nat${i}`, kind, `home${i}`, 'wan', i + 1)
      return bed().host(name, `home${i}`, 7)
    })
    const file = flock().swarm('relaying', ['anser'], { startPeers: 3, stop: { versions: 4000 } })
    flock().start(founder, 'anser', ['peer', file])
    const ticket = await flock().ticketOf('anser')
    const commands = homes.map((home) => flock().start(home, home.name, ['join', ticket]))
    await relayed('branta', 'cygnus')
    const { voters } = await flock().next(
      'voters',
      ({ voters, next }) => voters.length === 3 && next === null,
    )
    assert.deepEqual([...voters].sort(), ['anser', 'branta', 'cygnus'])
    const firewall = (rules: string) => run('ip', ['netns', 'exec', worker.space, 'nft', rules])
    firewall('add table ip wall; add chain ip wall in { type filter hook input priority 0; }')
    firewall('add rule ip wall in ip saddr { 45.0.0.1, 45.0.0.2 } drop')
    const next = flock().start(worker, 'dendro', ['join', ticket, '--role', 'worker'])
    const joined = await flock().next('joined', ({ name }) => name === 'dendro')
    // Paused, it cannot introduce itself while its admission reaches both ledgers.
    next.process.kill('SIGSTOP')
    const later = await flock().next('applied', () => true, flock().records.indexOf(joined))
    for (const name of Object.keys(kinds))
      await flock().next('digest', ({ peer, version }) => peer === name && version >= later.version)
    const since = flock().records.length
    await flock().kill('anser')
    for (const [at, home] of restarts ? homes.entries() : []) {
      commands[at].process.kill('SIGINT')
      await commands[at].ended
      flock().follow(home, home.name, ['join', '--resume', '--out', flock().folder(home.name), '--json'])
    }
    firewall('delete table ip wall')
    next.process.kill('SIGCONT')
    for (const name of Object.keys(kinds))
      await flock().next('applied', ({ peer, worker }) => peer !== 'anser' && worker === name, since)
    await relayed('branta', 'cygnus')
    flock().assertKept()

    async function relayed(from: string, to: string): Promise<void> {
      const { id } = await flock().next('listening', ({ peer }) => peer === to)
      const { status } = peerPaths(flock().folder(from), from)
      for (;;) {
        const text = existsSync(status) ? readFileSync(status, 'utf8') : '{"paths":[]}'
        const { paths } = JSON.parse(text) as Pick<PeerStatus, 'paths'>
        if (paths.some((path) => path.id === id && path.kind === 'relayed')) return
        await new Promise((resolve) => setTimeout(resolve, 200))
      }
    }
  }
})

describe('A run over a link with 150 ms latency in each direction', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('trains to the end under a single leader, with voters on both sides', async () => {
    bed().network('near', '192.168.5')
    bed().network('far', '192.168.6')
    const [proxyHost] = bed().between('ocean', 'near', 'far', 1)
    const [founder, ...guests] = [
      bed().host('anser', 'far', 2),
      bed().host('branta', 'near', 3),
      bed().host('cygnus', 'near', 4),
    ]
    const proxy = fileURLToPath(new URL('delay-process.js', import.meta.url))
    bed().node(proxyHost, proxy, ['4001', founder.address, '4001', '150'])
    // A replica becomes a voter only if it keeps up, so a round has to take longer than a few round trips.
    const run = { localSteps: 15, startPeers: 3, stop: { versions: 40 } }
    const file = flock().swarm('ocean', ['anser'], run)
    const announced = ['--announce', `/ip4/${proxyHost.address}/tcp/4001`]
    flock().start(founder, 'anser', ['peer', file, ...announced])
    const ticket = await flock().ticketOf('anser')
    for (const guest of guests) flock().start(guest, guest.name, ['join', ticket])
    await flock().next('voters', ({ voters, next }) => voters.length === 3 && next === null)
    const roundTrips = await roundTripsFrom(founder)
    await flock().next('run-finished')
    assert.equal(roundTrips.length, 2)
    for (const ms of roundTrips) assert(ms >= 300, `${ms} ms there and back`)
    assert.deepEqual(
      new Set(
        flock()
          .of('applied')
          .map(({ worker }) => worker),
      ).size,
      3,
    )
    assert.deepEqual(
      flock()
        .of('leader')
        .map(({ leader }) => leader),
      ['anser'],
    )
    flock().assertKept()
  })

  /** Measured round trips from a host to each of the others. */
  async function roundTripsFrom(host: Host): Promise<readonly number[]> {
    for (;;) {
      let text = ''
      const status = ['status', flock().folder(host.name), '--json']
      await flock().run(host, 'status', status, (line) => {
        text += line
      }).ended
      const { peers } = JSON.parse(text) as Overview
      const measured = peers.flatMap(({ path }) => path?.roundTripMs ?? [])
      if (measured.length === peers.length - 1) return measured
    }
  }
})

describe('Two runs on one network that are open to everyone', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('are each found by their own peers through mDNS alone, and never exchange a message', async () => {
    bed().network('lan', '192.168.5')
    const flocks = [
      ['anser', 'anas'],
      ['branta', 'bucephala'],
    ]
    const run = { membership: 'open', startPeers: 2, stop: { versions: 16 } }
    const ends = flocks.flatMap((names, i) => {
      const file = flock().swarm(`run${i}`, names, { ...run, seed: i })
      return names.map((name, j) => {
        const host = bed().host(name, 'lan', 10 * i + j + 2)
        return flock().start(host, name, ['peer', file, '--name', name]).ended
      })
    })
    for (const { code, stderr } of await Promise.all(ends)) assert.equal(code, 0, stderr)
    const runs = await Promise.all(
      flocks.map((names) => Promise.all(names.map((name) => flock().runOf(name)))),
    )
    for (const [one, other] of runs) assert.equal(one, other)
    assert.notEqual(runs[0][0], runs[1][0])
    for (const names of flocks) {
      const own = flock().records.filter(({ peer }) => names.includes(peer))
      const told = (key: 'worker' | 'name' | 'leader') =>
        new Set(own.flatMap((record) => (key in record ? [(record as never)[key] as string] : [])))
      for (const name of told('worker')) assert(names.includes(name), `${name} works in the run of ${names}`)
      assert.deepEqual([...told('worker')].sort(), [...names].sort())
    }
  })
})
