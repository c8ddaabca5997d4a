// Many peers in one swarm, and a peer that joins a small swarm late.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { describeCrowd, describeGrowth } from './crowds.js'
import { equalDevices, simulate } from './swarms.js'

describeCrowd(60)
describeGrowth(20, 60, 8)

describe('A peer that joins late', () => {
  /** Duration of a round for one of these workers in ms: ten steps of 0.2 s. */
  const roundMs = 2_000
  const devices = equalDevices(5, 0.2)
  const late = devices[4].name
  const cameAt = 7_100
  const swarm = simulate({ devices, changes: { startPeers: 4, replicas: 3, stop: { versions: 40 } } })
  before(async () => {
    for (const { name } of devices.slice(0, 4)) swarm.start(name)
    await swarm.run(cameAt)
    swarm.start(late)
    await swarm.run(120_000)
  })

  it("contributes within two rounds' time of joining, and keeps taking part", () => {
    const [joined] = swarm.of('joined').filter(({ name }) => name === late)
    const [assigned] = swarm.of('assigned').filter(({ worker }) => worker === late)
    const applied = swarm.of('applied').filter(({ worker }) => worker === late)
    assert.ok(joined.at - cameAt < 500, `admitted after ${joined.at - cameAt} ms`)
    assert.ok(assigned.at - joined.at < roundMs, `given work after ${assigned.at - joined.at} ms`)
    assert.ok(applied[0].at - joined.at < 2 * roundMs, `contributed after ${applied[0].at - joined.at} ms`)
    assert.ok(applied.length >= 4)
  })

  it('does not hold up the others, who pause between rounds no longer than before', () => {
    const longest = (fromMs: number, untilMs: number) =>
      Math.max(...devices.slice(0, 4).flatMap(({ name }) => pauses(swarm, name, fromMs, untilMs)))
    const [before, after] = [longest(0, cameAt), longest(cameAt, cameAt + 3 * roundMs)]
    assert.ok(after <= before + 50, `${after} ms, before ${before} ms`)
  })
})

/** The time from each of a worker's contributions to its next assignment, in ms. */
function pauses(swarm: SimulatedSwarm, name: string, fromMs: number, untilMs: number): number[] {
  const given = swarm.of('assigned').filter(({ worker }) => worker === name)
  return swarm
    .of('applied')
    .filter(({ worker, at }) => worker === name && at >= fromMs && at < untilMs)
    .flatMap(({ at }) => {
      const next = given.find((assigned) => assigned.at >= at)
      return next === undefined ? [] : [next.at - at]
    })
}
