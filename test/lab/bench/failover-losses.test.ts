// What `skein bench failover` counts as lost, when a simulated leader is killed at the worst moments.
import assert from 'node:assert/strict'
import { failoverSummary } from '../../../src/lab/bench/failover-row.js'
import { recordOf } from '../../../src/lab/experiments/virtual/virtual-records.js'
import type { SimulatedReport } from '../../../src/lab/simulator/options.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { isVerdict } from '../../../src/protocol/core/ledger/entries.js'
import { simulate } from '../../protocol/swarm/swarms.js'

const start = () => simulate({ changes: { localSteps: 20, stop: { versions: 60 } } }).startAll()

/** Runs until the leader, alice, has just made a report of this type. */
async function until(type: 'contributed' | 'applied') {
  const swarm = start()
  await swarm.runUntil(() =>
    swarm.of('voters').some(({ voters, next }) => voters.length === 3 && next === null),
  )
  await swarm.run(swarm.clock.now + 1_000)
  const own = () => swarm.of(type).filter(({ peer }) => peer === 'alice')
  const count = own().length
  await swarm.runUntil(() => own().length > count)
  return { swarm, report: own()[count] }
}

/** A simulated peer sends at once, so the same run is repeated with the leader cut off just before. */
async function untilUnsent() {
  const { report } = await until('contributed')
  const swarm = await start().run(report.at - 1)
  swarm.cut('alice')
  await swarm.run(report.at + 1)
  assert.deepEqual(swarm.of('contributed').at(-1), report)
  return { swarm, report }
}

async function killFor(swarm: SimulatedSwarm, ms: number): Promise<void> {
  swarm.crash('alice')
  await swarm.run(swarm.clock.now + ms)
  swarm.mend('alice')
  swarm.start('alice')
  await swarm.run(swarm.clock.now + 10_000)
}

const verdictsOn = ({ invariants }: SimulatedSwarm, assignment: string) =>
  invariants.committed.flatMap((entry) =>
    isVerdict(entry) && entry.assignment === assignment ? entry.kind : [],
  )

function summaryOf(reports: readonly SimulatedReport[]) {
  // The simulator does not report restarts, so the versions of alice would seem to go back.
  const records = reports.filter(({ type, peer }) => type !== 'digest' || peer !== 'alice').map(recordOf)
  const summary = failoverSummary(records, [], [])
  assert.deepEqual(summary.brokenPromises, [])
  return summary
}

describe('A contribution that a leader has finished but not sent when it is killed', () => {
  it('is applied if the leader is back soon', async () => {
    const { swarm, report } = await untilUnsent()
    await killFor(swarm, 3_000)
    assert.deepEqual(verdictsOn(swarm, report.assignment), ['apply'])
    assert.equal(summaryOf(swarm.reports).lost, 0)
  })

  it('is lost if its round expires first, and the bench says so', async () => {
    const { swarm, report } = await untilUnsent()
    await killFor(swarm, 12_000)
    assert.deepEqual(verdictsOn(swarm, report.assignment), ['expire'])
    const { lost, losses } = summaryOf(swarm.reports)
    assert.equal(lost, 1)
    assert.deepEqual(losses, [`${report.assignment} of alice expired: ${swarm.of('expired')[0].reason}`])
  })
})

describe('A contribution that a leader has committed but not logged when it is killed', () => {
  it('does not count as lost', async () => {
    const { swarm, report } = await until('applied')
    // Once the followers know of the commit, the next leader does not report it again.
    await swarm.run(swarm.clock.now + 100)
    await killFor(swarm, 3_000)
    assert.deepEqual(verdictsOn(swarm, report.assignment), ['apply'])
    assert.deepEqual(
      swarm.of('applied').filter(({ assignment }) => assignment === report.assignment),
      [report],
    )
    assert.equal(summaryOf(swarm.reports.filter((one) => one !== report)).lost, 0)
  })
})
