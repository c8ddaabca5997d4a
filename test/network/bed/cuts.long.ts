// Cut cables. These scenarios mostly wait for a minute without using the CPU, so the others can run at the
// same time.
import assert from 'node:assert/strict'
import type { Host } from './bed.js'
import { MeshPeer, type Told } from './mesh-peer.js'
import type { Order } from './mesh-process.js'
import { flockOn, onBed } from './on-bed.js'
import { passes } from './tools.js'

describe('Peers whose cable is cut', () => {
  const bed = onBed()

  async function pair(): Promise<{ hosts: Host[]; a: MeshPeer; b: MeshPeer }> {
    bed().network('lan', '192.168.5')
    const hosts = [bed().host('a', 'lan', 2), bed().host('b', 'lan', 3)]
    const [a, b] = await Promise.all(hosts.map((host) => MeshPeer.start(bed(), host, { mdns: true })))
    await a.reaches(b, 'lan')
    await b.reaches(a, 'lan')
    // A connection that is cut while its gossip streams are opening is dropped and made again, however short the cut.
    await heard(a, b, { do: 'gossip' })
    await heard(b, a, { do: 'gossip' })
    return { hosts, a, b }
  }

  for (const seconds of [5, 60]) {
    it(`for ${seconds} s reconnect by themselves soon afterwards`, async () => {
      const { hosts, a, b } = await pair()
      bed().cut(hosts[1])
      await passes(seconds)
      bed().heal(hosts[1])
      const healedMs = performance.now()
      await a.reaches(b, 'lan')
      await heard(a, b, { do: 'send', peer: b.self, count: 1 })
      await heard(b, a, { do: 'send', peer: a.self, count: 1 })
      console.log(`      heard ${Math.round(performance.now() - healedMs)} ms after it was put back`)
      const lost = [a, b].map(({ told }) => told.filter(({ what }) => what === 'disconnected').length)
      // A peer is dropped after 20 s of silence. TCP bridges shorter interruptions.
      assert.deepEqual(
        lost.map((times) => times > 0),
        seconds > 20 ? [true, true] : [false, false],
      )
    })
  }
})

describe('A run of three voters whose leader is cut off for 60 s', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('continues in the meantime, and ends up with one ledger and one digest per version', async () => {
    bed().network('lan', '192.168.5')
    const names = ['anser', 'branta', 'cygnus']
    const hosts = names.map((name, i) => bed().host(name, 'lan', i + 2))
    const run = { membership: 'open', localSteps: 12, startPeers: 3, stop: { versions: 1_000_000 } }
    const file = flock().swarm('cut', names, run, { secondsPerStep: [0.2] })
    for (const host of hosts) flock().start(host, host.name, ['peer', file])
    await flock().next('voters', ({ voters, next }) => voters.length === 3 && next === null)
    assert.equal(flock().of('leader').at(-1)?.leader, 'anser')

    await flock().cutOff(hosts[0], 60)
    const healedMs = performance.now()
    const since = flock().records.length
    const [alone, others] = [newest('anser'), newest('branta')]
    assert(others > alone, `the others came to version ${others}, the one cut off to ${alone}`)

    await flock().next('applied', ({ worker, version }) => worker === 'anser' && version > others, since)
    await flock().next('digest', ({ peer, version }) => peer === 'anser' && version > others, since)
    console.log(
      `      from version ${alone} to ${others} meanwhile; the one cut off was back after ${Math.round(performance.now() - healedMs)} ms`,
    )
    // This compares the digests and the ledger entries.
    flock().assertKept()
  })

  const newest = (name: string): number =>
    Math.max(
      ...flock()
        .of('digest')
        .filter(({ peer }) => peer === name)
        .map(({ version }) => version),
    )
})

/** Repeats an order until the other peer receives its message, because early ones may be lost. */
async function heard(from: MeshPeer, to: MeshPeer, order: Order): Promise<void> {
  const since = to.told.length
  // Gossip from before the cut may still arrive after it.
  const type = order.do === 'gossip' ? 'version' : 'want-digest'
  const isIt = (told: Told) => told.from === from.self && (told.message as { type: string }).type === type
  const ping = setInterval(() => from.order(order), 200)
  await to.heard('message', isIt, since)
  clearInterval(ping)
}
