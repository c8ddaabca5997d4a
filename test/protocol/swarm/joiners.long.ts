// A machine that joins never slows a run, whoever founded it.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { downloadSeconds, fineTune, type Machine, secondsToEnd } from './joiners.js'

const together = (...speeds: number[]): Machine[] =>
  speeds.map((secondsPerStep, joinsAt) => ({ secondsPerStep, joinsAt }))

describe('A run with slower machines', () => {
  let alone: number
  before(async () => {
    alone = await secondsToEnd(fineTune(together(1), 1_000))
  })

  it('takes at most 5 % longer if they vote over slow links', async () => {
    const swarm = fineTune(together(1, 300, 300), 20)
    const seconds = await secondsToEnd(swarm)
    assert.equal(swarm.invariants.ledger.configuration.voters.length, 3)
    assert.ok(seconds <= 1.05 * alone, `${seconds} s, and ${alone} s alone`)
  })

  it('sends no snapshot to machines that join shortly before its end', async () => {
    const late = { secondsPerStep: 300, joinsAt: 1_100 }
    const swarm = fineTune([...together(1), late, late], 10)
    const seconds = await secondsToEnd(swarm)
    assert.deepEqual([swarm.of('catching-up'), swarm.of('warning')], [[], []])
    assert.ok(seconds <= alone + downloadSeconds(10), `${seconds} s, and ${alone} s alone`)
  })

  it('does not take a busy processor for a slow link, and keeps the outer state on that machine too', async () => {
    const swarm = fineTune([...together(1), { secondsPerStep: 1, joinsAt: 1, busyMs: 5_000 }], 1_000, 400)
    await secondsToEnd(swarm)
    assert.ok(swarm.invariants.ledger.members.get(swarm.peer('peer-1').id)?.replica)
  })

  it('takes at most 5 % and one download longer with three slow machines and a fast one on links of 10 Mbit/s', async () => {
    for (const machines of [together(18, 1, 18, 18), together(300, 300, 300, 1)]) {
      const seconds = await secondsToEnd(fineTune(machines, 10))
      assert.ok(seconds <= 1.05 * alone + downloadSeconds(10), `${seconds} s, and ${alone} s alone`)
    }
  })

  it("ends on all peers within 1.05 times the fastest machine's time, plus one download", async () => {
    // Speeds are drawn from a log-uniform distribution.
    const speed = fc.integer({ min: 0, max: 20 }).map((power) => 300 ** (power / 20))
    const machine = fc.record({ secondsPerStep: speed, joinsAt: fc.integer({ min: 1, max: 400 }) })
    const machines = fc.array(machine, { minLength: 2, maxLength: 4 })
    const link = fc.constantFrom(10, 20, 100, 1_000)
    const property = fc.property(machines, fc.nat(11), link, async (drawn, place, megabits) => {
      const fastest = place % drawn.length
      const all = drawn.map(({ secondsPerStep, joinsAt }, i) => ({
        secondsPerStep: i === fastest ? 1 : secondsPerStep,
        joinsAt: i === 0 ? 0 : joinsAt,
      }))
      const swarm = fineTune(all, megabits)
      const seconds = (await secondsToEnd(swarm)) - all[fastest].joinsAt
      const limit = 1.05 * alone + downloadSeconds(megabits)
      assert.ok(seconds <= limit, `${seconds} s after the fastest machine came, instead of ${limit} s`)
      const validated = swarm.of('validated').map(({ version }) => version)
      for (const version of [0, swarm.invariants.ledger.version])
        assert.ok(validated.includes(version), `version ${version} is not among the validated: ${validated}`)
    })
    await fc.assert(property, {
      numRuns: 16,
      plugins: [fc.unbiased()],
      endOnFailure: true,
      examples: [[together(300, 1, 300), 1, 1_000]],
    })
  })
})
