// Homes that are all cut off from each other keep training at nearly full speed. This measures time, so it does not
// run beside other scenarios.
import assert from 'node:assert/strict'
import type { RecordOf } from '../../../src/faults/records.js'
import { flockOn, onBed } from './on-bed.js'
import { passes } from './tools.js'

const run = {
  membership: 'open',
  apart: 'train',
  merge: 'average',
  startPeers: 3,
  localSteps: 10,
  stop: { versions: 1_000_000 },
}
const ms = ({ time }: { readonly time: string }) => Date.parse(time)

describe('Three homes that are disconnected from each other for a minute', () => {
  const bed = onBed()
  const flock = flockOn(bed)
  const stepMs = 200

  it('each keep training, and afterwards continue as one run that includes all of it', async () => {
    bed().network('lan', '192.168.5')
    const names = ['anser', 'branta', 'cygnus']
    const hosts = names.map((name, i) => bed().host(name, 'lan', i + 2))
    // Slow enough for a busy machine to keep up.
    const slow = { secondsPerStep: [stepMs / 1000] }
    const file = flock().swarm('homes', names, run, slow)
    for (const host of hosts) flock().start(host, host.name, ['peer', file])
    await flock().next('voters', ({ voters, next }) => voters.length === 3 && next === null)
    for (const host of hosts) bed().cut(host)
    await passes(60)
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
      const text = `${name} trained for ${(100 * share).toFixed(1)} % of the time`
      console.log(`      ${text}`)
      assert(share > 0.9, text)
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
