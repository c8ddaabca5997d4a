// Saturated links.
import assert from 'node:assert/strict'
import type { Host } from './bed.js'
import { MeshPeer } from './mesh-peer.js'
import { flockOn, onBed } from './on-bed.js'
import { passes } from './tools.js'

describe('A link of 20 Mbit/s', () => {
  const bed = onBed()

  it('lets control messages through while a transfer saturates it', async () => {
    bed().network('lan', '192.168.5')
    const [near, far] = [bed().host('a', 'lan', 2), bed().host('b', 'lan', 3)]
    const [a, b] = await Promise.all([near, far].map((host) => MeshPeer.start(bed(), host, { mdns: true })))
    bed().rate(far, 20)
    await b.reaches(a, 'lan')
    await a.reaches(b, 'lan')
    b.order({ do: 'fetch', from: [a.self] })
    const delays: number[] = []
    let done = false
    const fetched = b.heard('fetched').then((told) => {
      done = true
      return told
    })
    // Let the transfer get going first.
    await passes(1)
    for (let count = 1; !done && count <= 40; count++) {
      const startedMs = performance.now()
      a.order({ do: 'send', peer: b.self, count: 1 })
      const isNext = () => b.told.filter(({ what }) => what === 'message').length >= count
      await b.heard('message', isNext)
      delays.push(performance.now() - startedMs)
      await passes(0.1)
    }
    const { ms } = await fetched
    delays.sort((one, other) => one - other)
    const [half, most] = [delays[delays.length >> 1], delays.at(-1) as number]
    console.log(
      `      16 MiB in ${Math.round(ms as number)} ms; a message meanwhile took ${Math.round(half)} ms, ${Math.round(most)} ms at most`,
    )
    // The shortest election timeout is longer than this.
    assert(most < 2_000)
  })
})

describe('A swarm whose links of 20 Mbit/s are all saturated by bulk', () => {
  const bed = onBed()
  const flock = flockOn(bed)
  const MBIT = 20
  /** The share of a link that bulk must fill at least. The rest is lost between requests. */
  const FULL = 0.8
  /** Two voters split their votes if they campaign at the same moment. Their random delays make each repeat unlikely. */
  const MAX_TERMS = 4

  it('misses no heartbeat, and elects a new leader when the first one is killed', async () => {
    bed().network('lan', '192.168.5')
    const names = ['anser', 'branta', 'cygnus']
    const hosts = names.map((name, i) => bed().host(name, 'lan', i + 2))
    for (const host of hosts) bed().rate(host, MBIT)
    const run = { membership: 'open', localSteps: 12, startPeers: 2, stop: { versions: 1_000_000 } }
    // The built-in text is long enough to fill a link for a while.
    const file = flock().swarm('full', names, { ...run, data: {} }, { secondsPerStep: [0.2] })
    const start = (host: Host) => flock().start(host, host.name, ['peer', file])
    const [, ...rest] = hosts
    const [, last] = rest
    for (const host of hosts) if (host !== last) start(host)
    const leech = await MeshPeer.start(bed(), bed().host('leech', 'lan', 20), {
      mdns: true,
      reach: null,
      run: await flock().runOf('anser'),
    })
    /** Saturates the peer's link from now on. */
    const fill = async (name: string) => {
      const { id } = await flock().next('listening', ({ peer }) => peer === name)
      // From then on it has content that others may request.
      await flock().next('contributed', ({ peer }) => peer === name)
      await leech.heard('connected', ({ peer }) => peer === id)
      // Two at a time, so that one continues while the next starts.
      for (const _ of [1, 2])
        leech.order({ do: 'fetch', from: [id], name: { kind: 'corpus' }, times: 1_000_000 })
    }
    await Promise.all(['anser', 'branta'].map(fill))
    start(last)
    await fill(last.name)
    // A peer that misses a heartbeat within five seconds does not become a voter.
    await flock().next('voters', ({ voters, next }) => voters.length === 3 && next === null)
    const seconds = await full(hosts, 10)
    assert.deepEqual(
      flock()
        .of('leader')
        .map(({ leader }) => leader),
      ['anser'],
    )

    const since = flock().records.length
    const killedMs = performance.now()
    const atKill = rest.map((host) => bed().sent(host))
    await flock().kill('anser')
    const { leader, term } = await flock().next('leader', () => true, since)
    const electedMs = performance.now() - killedMs
    const meanwhile = filled(rest, atKill, killedMs)
    await flock().next('applied', (record) => record.term === term, since)
    console.log(
      `      links were full in 10 of ${seconds} s; ${leader} led term ${term} ${Math.round(electedMs)} ms after the kill, with links full to ${percent(meanwhile)}`,
    )
    // The two remaining voters may split their votes. Nobody may be dropped as silent in the meantime.
    for (const { name } of rest)
      await flock().next('applied', (record) => record.term >= term && record.worker === name, since)
    assert.deepEqual(
      flock()
        .of('left')
        .filter(({ name }) => name !== 'anser'),
      [],
    )
    const terms = flock()
      .of('leader')
      .map((record) => record.term)
    assert(Math.max(...terms) - terms[0] <= MAX_TERMS, `the leaders had the terms ${terms.join(', ')}`)
    flock().assertKept()
  })

  /**
   * Waits until every link has been saturated for this many seconds.
   * @returns how many seconds that took
   */
  async function full(hosts: readonly Host[], seconds: number): Promise<number> {
    for (let found = 0, all = 1; ; all++) {
      const [before, sinceMs] = [hosts.map((host) => bed().sent(host)), performance.now()]
      await passes(1)
      if (filled(hosts, before, sinceMs).every((share) => share > FULL) && ++found === seconds) return all
    }
  }

  /** The share of each cable's capacity that has been used since then. */
  const filled = (hosts: readonly Host[], before: readonly number[], sinceMs: number): number[] =>
    hosts.map((host, i) => {
      const seconds = (performance.now() - sinceMs) / 1000
      return (8 * (bed().sent(host) - before[i])) / (MBIT * 1e6 * seconds)
    })
  const percent = (shares: readonly number[]) =>
    shares.map((share) => `${Math.round(100 * share)} %`).join(', ')
})
