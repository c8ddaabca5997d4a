// Synchronous rounds, as produced by a grace window for all workers, make the production core compute DiLoCo.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import { equalDevices, simulate, toyOf, trio } from '../swarm/swarms.js'
import { assertClose } from './made.js'

const [eps, beta] = [0.7, 0.9]
const rounds = 8

const synchronous = (changes: Record<string, unknown>, devices = trio): Promise<SimulatedSwarm> => {
  const run = { grace: 'all', dylu: false, stop: { versions: rounds * devices.length }, ...changes }
  return simulate({ devices, changes: { startPeers: devices.length, ...run } })
    .startAll()
    .run()
}

/** The assignments of each round, in order. */
function roundsOf({ invariants }: SimulatedSwarm): Assignment[][] {
  const given: Assignment[][] = []
  for (const entry of invariants.committed) {
    if (entry.kind !== 'assign') continue
    given[entry.window - 1] = [...(given[entry.window - 1] ?? []), entry.assignment]
  }
  return given
}

/** Synchronous DiLoCo (arXiv 2311.08105, Alg. 1) in float64: Nesterov momentum on the mean of each round. */
function diloco(swarm: SimulatedSwarm): number[] {
  const toy = toyOf(swarm)
  let theta = Array.from(toy.initial())
  let m = theta.map(() => 0)
  for (const given of roundsOf(swarm).slice(0, rounds)) {
    const gs = given.map((assignment) => toy.train(Float32Array.from(theta), assignment).gradient)
    const mean = theta.map((_, i) => gs.reduce((sum, g) => sum + g[i], 0) / gs.length)
    m = m.map((value, i) => beta * value + mean[i])
    theta = theta.map((value, i) => value - eps * (mean[i] + beta * m[i]))
  }
  return theta
}

function endOf(swarm: SimulatedSwarm): Float32Array {
  const held = swarm.peer(swarm.options.devices[0].name).held(swarm.invariants.ledger.version)
  assert.ok(held !== undefined)
  return held.outer.theta
}

describe('A swarm with a grace window for all workers', () => {
  it('gives every worker one round from each version, once all of them have contributed to it', async () => {
    const swarm = await synchronous({})
    for (const [round, given] of roundsOf(swarm).entries()) {
      assert.deepEqual(new Set(given.map(({ base }) => base)), new Set([3 * round]))
      assert.equal(new Set(given.map(({ worker }) => worker)).size, 3)
    }
  })

  for (const method of ['delayed-nesterov', 'buffered-nesterov'])
    for (const [what, devices] of [
      ['equal', equalDevices(4)],
      ['unequal', trio],
    ] as const) {
      it(`reaches the same result as synchronous DiLoCo by ${method} with N = k, on ${what} devices`, async () => {
        const outer = { method, learningRate: eps, momentum: beta, bufferSize: devices.length }
        const swarm = await synchronous({ outer }, [...devices])
        assertClose(endOf(swarm), diloco(swarm), 1e-5)
      })
    }

  it('sends the same fragment from every worker in a round', async () => {
    const swarm = await synchronous({ fragments: { count: 2 } })
    for (const given of roundsOf(swarm)) assert.equal(new Set(given.map(({ fragment }) => fragment)).size, 1)
  })
})
