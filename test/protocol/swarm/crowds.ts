// Many peers in one swarm.
import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import { messageBytes } from '../../../src/lab/experiments/virtual/message-bytes.js'
import type { TraceLine } from '../../../src/lab/simulator/options.js'
import type { Device } from '../../../src/lab/simulator/peer.js'
import { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { PeerEvent } from '../../../src/protocol/core/events.js'
import { createPeer, step } from '../../../src/protocol/core/peer.js'
import { equalDevices, runConfig, simulate } from './swarms.js'

export function describeCrowd(peers: number): void {
  describe(`A swarm of ${peers} peers`, () => {
    const rounds = 2
    const changes = {
      startPeers: peers,
      replicas: 5,
      data: { shards: peers },
      stop: { versions: peers * rounds },
    }
    const swarm = simulate({ devices: equalDevices(peers, 0.2), changes })

    it('trains to the end without violating an invariant', async () => {
      const before = process.cpuUsage()
      await swarm.startAll().run(60_000)
      const { user, system } = process.cpuUsage(before)
      const seconds = (user + system) / 1e6
      assert.equal(swarm.of('run-finished')[0].versions, peers * rounds)
      console.log(`      ${swarm.events} events in ${seconds.toFixed(1)} s of processor time`)
    })

    // Peers that may all become replicas are all connected here, so the work grows with their square, and no faster.
    it('handles fewer than eight events for each pair of peers', () => {
      assert.ok(swarm.events < 8 * peers ** 2, `${swarm.events} events`)
    })

    it('has applied a contribution from everyone, and ended for everyone', () => {
      assert.equal(new Set(swarm.of('applied').map(({ worker }) => worker)).size, peers)
      for (const { name, outcome } of swarm.peers.values()) assert.equal(outcome, 'finished', name)
    })
  })
}

/** Devices of unequal speed. In each cluster, the first three may become replicas, and the others are plain workers. */
export const crowdOf = (peers: number, clusters = 1): Device[] =>
  Array.from({ length: peers }, (_, at) => ({
    name: `peer-${at}`,
    cluster: `lake-${at % clusters}`,
    secondsPerStep: 1 + (at % 7) / 5,
    ...(at >= 3 * clusters && { role: 'worker' as const }),
  }))

/** What the leader of a crowd spends on one contribution. */
export interface Costs {
  readonly swarm: SimulatedSwarm
  readonly sent: number
  readonly received: number
  /** Its share of all that workers downloaded. */
  readonly served: number
  /** Broadcasts that it made for each window. */
  readonly broadcasts: number
  /** Its state as JSON, without the log, for each member. */
  readonly stateBytes: number
  /** Processor time of its core, in the fastest of three replays of its events. */
  readonly ms: number
}

/** Measures a run with the recipe in which a tenth of the workers crash in every round, and are back in the next. */
export async function costsOf(peers: number, rounds: number): Promise<Costs> {
  const roundMs = 30_000
  const devices = crowdOf(peers)
  const run = runConfig({
    ...{ recipe: 'auto', given: ['inner.learningRate', 'localSteps'], localSteps: roundMs / 1000, outer: {} },
    inner: { learningRate: 0.05, minLearningRate: 0.01, warmupSteps: 4, method: 'adamw' },
    ...{ compression: { codec: 'int4' }, startPeers: peers, validation: { everyVersions: peers } },
    stop: { minutes: (rounds * roundMs) / 60_000 },
  })
  const events: PeerEvent[] = []
  const trace = ({ peer, event }: TraceLine) => void (peer === 'peer-0' && events.push(event))
  const swarm = new SimulatedSwarm({
    run,
    devices,
    dimensions: 1024,
    sizeOf: messageBytes,
    report: () => {},
    trace,
  })
  const lost = devices.slice(3).slice(0, Math.floor(((rounds - 2) * peers) / 10))
  for (const [at, { name }] of lost.entries()) {
    const atMs = (at * 10 * roundMs) / peers
    swarm.clock.after(atMs + roundMs / 2, () => swarm.crash(name))
    swarm.clock.after(atMs + roundMs, () => swarm.start(name))
  }
  swarm.startAll()
  const { setup } = swarm.state('peer-0')
  await swarm.run()
  const { version, window } = swarm.invariants.ledger
  const trafficOf = (name: string) => swarm.peer(name).meter.until(Number.POSITIVE_INFINITY)
  const { sent, received } = trafficOf('peer-0')
  const replay = () => events.reduce((state, event) => step(state, event)[0], createPeer(setup))
  // This untimed replay also warms up the JIT compiler, which would otherwise count against the smaller swarm.
  const last = replay()
  const times = [1, 2, 3].map(() => {
    const before = process.cpuUsage()
    replay()
    const { user, system } = process.cpuUsage(before)
    return (user + system) / 1000
  })
  assert.equal(last.replica?.ledger.version, version)
  return {
    swarm,
    sent: sum(Object.values(sent)) / version,
    received: sum(Object.values(received)) / version,
    served: sent.bulk / sum(devices.slice(3).map(({ name }) => trafficOf(name).received.bulk)),
    broadcasts: events.filter(({ type }) => type === 'broadcast-made').length / window,
    stateBytes: JSON.stringify(last.lead).length / peers,
    ms: Math.min(...times) / version,
  }
}

export function describeGrowth(few: number, many: number, rounds: number): void {
  describe(`A crowd of ${many}, whose workers come and go`, () => {
    let small: Costs
    let large: Costs
    before(async () => {
      small = await costsOf(few, rounds)
      large = await costsOf(many, rounds)
      for (const { swarm, ...costs } of [small, large])
        console.log(
          `      ${swarm.peers.size} peers: ${Object.entries(costs)
            .map(([name, value]) => `${name} ${value.toPrecision(3)}`)
            .join(', ')}`,
        )
    })

    it('trains with everyone under one leader, and ends for everyone', () => {
      const { members, term } = large.swarm.invariants.ledger
      assert.equal(term, 1)
      assert.equal([...members.values()].filter(({ contributions }) => contributions > 0).length, many)
      for (const { name, outcome } of large.swarm.peers.values()) assert.equal(outcome, 'finished', name)
    })

    it(`costs its leader no more bytes per contribution or memory per member than a crowd of ${few}`, () => {
      for (const cost of ['sent', 'received', 'stateBytes'] as const)
        assert.ok(large[cost] < 1.1 * small[cost], `${cost}: ${large[cost]} against ${small[cost]}`)
    })

    it('gets less than a third of its downloads from the leader', () => {
      assert.ok(large.served < 1 / 3, String(large.served))
    })

    it('needs one broadcast per grace window, however many workers join during it', () => {
      assert.ok(large.broadcasts < 1.5, String(large.broadcasts))
    })
  })
}
