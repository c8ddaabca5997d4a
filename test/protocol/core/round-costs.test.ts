// What a leader assumes that rounds cost besides their steps.
import assert from 'node:assert/strict'
import {
  costsOf,
  type MeasuredCosts,
  usualCosts,
  withMeasurement,
} from '../../../src/protocol/outer/round-costs.js'
import { fineTune, secondsToEnd } from '../swarm/joiners.js'

describe('The costs of a round', () => {
  const setup = { parameters: 1e6 }
  const costsAfter = (...times: number[]) =>
    costsOf({
      setup,
      costs: times.reduce<MeasuredCosts>((known, ms) => withMeasurement(known, 'outerStepMs', ms), {}),
    })

  it('are the usual ones until they are measured', () => {
    assert.deepEqual(costsAfter(), usualCosts(1e6))
    assert.deepEqual(costsAfter(900), { ...usualCosts(1e6), outerStepMs: 900 })
  })

  it('ignore a slow round, and follow a machine that stays slow', () => {
    assert.equal(costsAfter(900, 40, 700).outerStepMs, 40)
    assert.equal(costsAfter(40, 700, 710, 720, 730, 740).outerStepMs, 700)
  })

  it('are measured by a peer as it trains', async () => {
    const swarm = fineTune([{ secondsPerStep: 1, joinsAt: 0, busyMs: 300 }], 100, 60)
    await secondsToEnd(swarm)
    const [{ memory }] = swarm.peers.values()
    const [{ contributingMs, outerStepMs }, usual] = [costsOf(memory!.driver.state), usualCosts(17e6)]
    assert.ok(contributingMs >= usual.contributingMs + 300, `it has measured ${contributingMs} ms`)
    assert.deepEqual(memory!.driver.state.costs.outerStepMs?.map(Math.round).at(-1), Math.round(outerStepMs))
  })
})
