// Peers that are cut off from their leader keep training by themselves. Each runs as a process on its own
// machine. How soon and how much they train is checked in virtual time, in protocol/swarm/apart.long.ts.
import assert from 'node:assert/strict'
import type { RecordOf } from '../../../src/protocol/records.js'
import { flockOn, onBed } from './on-bed.js'
import { passes } from './tools.js'

const pace = { secondsPerStep: [0.2] }
const run = {
  membership: 'open',
  apart: 'train',
  merge: 'average',
  localSteps: 10,
  stop: { versions: 1_000_000 },
}
const ms = ({ time }: { readonly time: string }) => Date.parse(time)

describe('Two friends, one of whom has the only voter, which dies and comes back,', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('lose nothing that the other one trained in the meantime', async () => {
    bed().network('lan', '192.168.5')
    const [anser, branta] = ['anser', 'branta'].map((name, i) => bed().host(name, 'lan', i + 2))
    const file = flock().swarm('friends', ['anser', 'branta'], { ...run, startPeers: 2 }, pace)
    flock().start(anser, 'anser', ['peer', file])
    flock().start(branta, 'branta', ['peer', file])
    await flock().next('digest', ({ peer, version }) => peer === 'branta' && version >= 4)
    const diedAt = Date.now()
    await flock().kill('anser')
    const first = await flock().next('apart', ({ rounds }) => rounds === 1)
    await passes(10)

    const since = flock().records.length
    flock().start(anser, 'anser', ['peer', file, '--resume'])
    const leads = await flock().next('leader', () => true, since)
    const back = await flock().next('applied', ({ apart }) => apart !== undefined, since)
    const taken = flock().of('apart').at(-1)?.steps
    assert.deepEqual([back.worker, back.apart], ['branta', taken])
    console.log(
      `      trains by itself ${ms(first) - diedAt} ms after the kill, first round included; ${taken} steps are in ${ms(back) - ms(leads)} ms after there is a leader`,
    )
    flock().assertKept()
  })
})

describe('Two friends who lose the only voter together', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('train one model, which the run takes in with a single transfer', async () => {
    bed().network('lan', '192.168.5')
    const names = ['anser', 'branta', 'cygnus']
    const hosts = names.map((name, i) => bed().host(name, 'lan', i + 2))
    const changes = {
      startPeers: 3,
      replicas: 1,
      localSteps: 10,
      merge: 'auto',
      compression: { codec: 'int4' },
    }
    const file = flock().swarm('branch', names, { ...run, ...changes }, { secondsPerStep: [0.1] })
    for (const host of hosts) flock().start(host, host.name, ['peer', file])
    for (const name of names)
      await flock().next('digest', ({ peer, version }) => peer === name && version >= 4)
    await flock().kill('anser')
    for (const name of names.slice(1))
      await flock().next('apart', ({ peer, peers, rounds }) => peer === name && peers === 2 && rounds >= 10)

    flock().start(hosts[0], 'anser', ['peer', file, '--resume'])
    const {
      worker,
      steps,
      loss,
      lossBefore = 0,
    } = await flock().next('applied', ({ apart }) => apart !== undefined)
    const own =
      flock()
        .of('apart')
        .findLast(({ peer }) => peer === worker)?.steps ?? Number.NaN
    assert(steps > 1.5 * own, `${steps} steps, ${own} of them its own`)
    assert(loss < lossBefore)
    const other = await flock().next('rejoined', ({ peer }) => peer !== worker)
    assert.equal(other.measured, null)
    flock().assertKept()
  })
})

describe('Three friends who are disconnected from each other for 20 rounds', () => {
  const bed = onBed()
  const flock = flockOn(bed)
  const stepMs = 200

  it('each keep training, and afterwards continue as one run that includes all of it', async () => {
    bed().network('lan', '192.168.5')
    const names = ['anser', 'branta', 'cygnus']
    const hosts = names.map((name, i) => bed().host(name, 'lan', i + 2))
    // Slow enough for a busy machine to keep up.
    const slow = { secondsPerStep: [stepMs / 1000] }
    const file = flock().swarm('homes', names, { ...run, startPeers: 3, localSteps: 10 }, slow)
    for (const host of hosts) flock().start(host, host.name, ['peer', file])
    await flock().next('voters', ({ voters, next }) => voters.length === 3 && next === null)
    for (const host of hosts) bed().cut(host)
    for (const name of names) await flock().next('apart', ({ peer, rounds }) => peer === name && rounds >= 20)
    const since = flock().records.length
    const taken = new Map(names.map((name) => [name, roundsOf(name)]))
    for (const host of hosts) bed().heal(host)
    const healedAt = Date.now()
    const returned = await Promise.all(
      names.map((name) =>
        flock().next('applied', ({ worker, apart }) => worker === name && apart !== undefined, since),
      ),
    )
    for (const [name, rounds] of taken) {
      const [first, last] = [rounds[0], rounds.at(-1)] as const
      if (last === undefined) assert.fail(`${name} did not train`)
      const share = ((last.steps - first.steps) * stepMs) / (ms(last) - ms(first))
      console.log(`      ${name} trained for ${(100 * share).toFixed(1)} % of the time`)
      const merged = returned[names.indexOf(name)].apart ?? 0
      assert(merged >= last.steps, `${merged} of the ${last.steps} steps of ${name} were merged`)
    }
    const version = Math.max(...returned.map((record) => record.version))
    await Promise.all(
      names.map((name) =>
        flock().next('digest', (record) => record.peer === name && record.version >= version, since),
      ),
    )
    console.log(`      all of it is in, and everywhere, ${Date.now() - healedAt} ms after they met`)
    flock().assertKept()
  })

  const roundsOf = (name: string): RecordOf<'apart'>[] =>
    flock()
      .of('apart')
      .filter(({ peer, loss }) => peer === name && loss !== null)
})
