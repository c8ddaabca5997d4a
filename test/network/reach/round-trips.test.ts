// The pings that measure round trips.
import assert from 'node:assert/strict'
import type { Connection } from '@libp2p/interface'
import { ping } from '@libp2p/ping'
import { RoundTrips } from '../../../src/network/reach/round-trips.js'
import { until } from '../peers.js'
import { startBare, stopAll } from './relays.js'

describe('Round trips', () => {
  afterEach(stopAll)

  /** For each tick, the numbers of the connections that it pings. None of them ever answers. */
  function pinged(connections: number, ticks: number): number[][] {
    const sent: number[] = []
    const silent = (i: number) =>
      ({ newStream: () => new Promise(() => sent.push(i)) }) as unknown as Connection
    const all = Array.from({ length: connections }, (_, i) => silent(i))
    const roundTrips = new RoundTrips({ getConnections: () => all })
    return Array.from({ length: ticks }, () => {
      void roundTrips.tick()
      return sent.splice(0)
    })
  }

  it('of many connections are measured in turn, one per tick', () => {
    assert.deepEqual(
      pinged(66, 150).slice(10),
      Array.from({ length: 140 }, (_, tick) => [tick % 66]),
    )
  })

  it('of few connections are measured at the tenth tick, and then at every sixtieth', () => {
    const ticks = pinged(1, 140).flatMap((sent, tick) => (sent.length > 0 ? tick : []))
    assert.deepEqual(ticks, [10, 70, 130])
  })

  for (const [does, services] of Object.entries({ answers: { ping: ping() }, refuses: {} }))
    it(`are measured to a peer that ${does} pings, and leave no stream open`, async () => {
      const [here, there] = [await startBare([]), await startBare(['/ip4/127.0.0.1/tcp/0'], services)]
      const connection = await here.dial(there.getMultiaddrs())
      const roundTrips = new RoundTrips(here)
      for (let tick = 0; tick <= 10; tick++) await roundTrips.tick()
      assert.ok(connection.rtt! > 0)
      await until(() => connection.streams.length === 0)
    })
})
