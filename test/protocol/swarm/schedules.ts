// Under random schedules of faults, all invariants hold, and the run finishes once the faults stop.
// A failure prints the seed and the schedule. Pass them to `replay` to reproduce it.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { peerId } from '../../../src/base/ids.js'
import { quietNetwork } from '../../../src/lab/simulator/network.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { applyEntry } from '../../../src/protocol/core/ledger/apply-entry.js'
import { emptyLedger } from '../../../src/protocol/core/ledger/ledger.js'
import { itHoldsInParts } from './parts.js'
import { outcomes, simulate } from './swarms.js'

const names = ['alice', 'bob', 'carol', 'dora'] as const
type Name = (typeof names)[number]
const devices = [
  { name: 'alice', cluster: 'lake', secondsPerStep: 0.1 },
  { name: 'bob', cluster: 'lake', secondsPerStep: 0.15 },
  { name: 'carol', cluster: 'meadow', secondsPerStep: 0.25 },
  { name: 'dora', cluster: 'meadow', secondsPerStep: 0.1 },
]

type Fault =
  | { what: 'crash'; who: Name; forMs: number; wiped: boolean }
  | { what: 'cut'; who: Name; forMs: number }
  | { what: 'stop'; who: Name; forMs: number }
  | { what: 'stop-all'; forMs: number }
export interface Schedule {
  seed: number
  replicas: number
  loss: number
  duplication: number
  jitterMs: number
  grace: number | 'auto'
  faults: { afterMs: number; fault: Fault }[]
}

const forMs = fc.oneof(fc.integer({ min: 0, max: 800 }), fc.integer({ min: 800, max: 25_000 }))
const who = fc.constantFrom(...names)
const fault: fc.Arbitrary<Fault> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.record({ what: fc.constant('crash' as const), who, forMs, wiped: fc.boolean() }),
  },
  { weight: 3, arbitrary: fc.record({ what: fc.constant('cut' as const), who, forMs }) },
  { weight: 2, arbitrary: fc.record({ what: fc.constant('stop' as const), who, forMs }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant('stop-all' as const), forMs }) },
)
const schedule: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer({ min: 1, max: 1_000_000 }),
  replicas: fc.constantFrom(1, 2, 3, 4),
  loss: fc.constantFrom(0, 0.05, 0.2),
  duplication: fc.constantFrom(0, 0.1),
  jitterMs: fc.constantFrom(0, 30, 300),
  grace: fc.constantFrom('auto' as const, 0, 0.5),
  faults: fc.array(fc.record({ afterMs: fc.integer({ min: 0, max: 3_000 }), fault }), { maxLength: 8 }),
})

/** Smallest number of versions after the last fault, so that everyone takes part again. */
const versionsAfter = 40

export async function replay({ seed, replicas, loss, duplication, jitterMs, grace, faults }: Schedule) {
  const network = { ...quietNetwork, latencyMs: 2, jitterMs, loss, duplication }
  const faultsMs = faults.reduce((sum, { afterMs, fault }) => sum + afterMs + fault.forMs, 0)
  // Alice and Dora apply at most one contribution per second each, the others fewer.
  const versions = versionsAfter + Math.ceil((3.5 * faultsMs) / 1000)
  const changes = { startPeers: 4, replicas, grace, stop: { versions } }
  const swarm = simulate({ devices, network, seed, changes }).startAll()
  const start = emptyLedger([1, 1, 1, 1], peerId('id-alice'))
  const checked = () =>
    swarm.invariants.work.checkIntervals(swarm.invariants.committed.reduce(applyEntry, start))
  const runFor = async (ms: number) => {
    await swarm.run(swarm.clock.now + ms)
    checked()
  }
  for (const { afterMs, fault } of faults) {
    await runFor(afterMs)
    switch (fault.what) {
      case 'crash':
        swarm.crash(fault.who)
        await runFor(fault.forMs)
        if (fault.wiped && mayBeWiped(swarm, fault.who)) swarm.wipe(fault.who)
        swarm.start(fault.who)
        break
      case 'cut':
        swarm.cut(fault.who)
        await runFor(fault.forMs)
        swarm.mend(fault.who)
        break
      case 'stop':
        swarm.stop(fault.who)
        await runFor(fault.forMs)
        swarm.start(fault.who)
        break
      case 'stop-all':
        for (const name of names) swarm.stop(name)
        await runFor(fault.forMs)
        for (const name of names) swarm.start(name)
        break
    }
  }
  const quietAt = swarm.clock.now
  await swarm.run(quietAt + 400_000)
  checked()
  return { swarm, quietAt, versions }
}

/** One of several voters may lose its disk, and the next one only after another voter has replaced it. */
function mayBeWiped(swarm: SimulatedSwarm, name: Name): boolean {
  const newest = swarm.invariants.committed.findLast((entry) => entry.kind === 'configure')
  const founder = peerId('id-alice')
  const { voters, next } = newest?.kind === 'configure' ? newest : { voters: [founder], next: null }
  const now = [...swarm.peers.values()].map(({ id }) => id)
  const id = swarm.peers.get(name)?.id
  if (!voters.some((voter) => voter === id) && next?.some((voter) => voter === id) !== true) return true
  return next === null && voters.length > 2 && voters.every((voter) => now.includes(voter))
}

const law = fc.property(schedule, async (plan) => {
  const { swarm, quietAt, versions } = await replay(plan)
  const all = { alice: 'finished', bob: 'finished', carol: 'finished', dora: 'finished' }
  assert.deepEqual(outcomes(swarm), all)
  assert.equal(swarm.of('run-finished').at(-1)?.versions, versions)
  const took = new Set(
    swarm
      .of('applied')
      .filter(({ at }) => at > quietAt)
      .map(({ worker }) => worker),
  )
  assert.equal(took.size, 4, `only ${[...took].join(', ')} took part again`)
  const idleMs = longestPause(
    swarm
      .of('applied')
      .map(({ at }) => at)
      .filter((at) => at > quietAt),
  )
  assert.ok(idleMs < 15_000, `nothing was applied for ${idleMs} ms`)
})

/**
 * Declares the property test. `partNumbers` selects which of its batches of random cases run.
 *
 * @param partNumbers parts of the law
 */
export function itHoldsOfAnySchedule(partNumbers: readonly number[]): void {
  const numRuns = Number(process.env.SKEIN_SCHEDULES ?? 5)
  itHoldsInParts(
    'violates no invariant, and once the faults stop, the run finishes on every peer',
    partNumbers,
    numRuns,
    law,
  )
}

function longestPause(times: readonly number[]): number {
  return Math.max(0, ...times.slice(1).map((at, i) => at - times[i]))
}
