// Clusters under an upper swarm: their progress is reported, applied there and counted once, whoever is lost.
import assert from 'node:assert/strict'
import type { SimulatedHierarchy } from '../../../src/lab/simulator/hierarchy.js'
import { quietNetwork } from '../../../src/lab/simulator/network.js'
import { accounts, assertWholeRun, hierarchy, latestMs, nine } from './hierarchies.js'
import { votersOf } from './swarms.js'

/** Enough time for three voters in each cluster and in the upper swarm. */
const settledMs = 8_000

/** Runs until the cluster reaches a given point of a round. Then its leader dies and is restarted. */
async function runWithSpeakerCrash(point: (run: SimulatedHierarchy) => boolean): Promise<SimulatedHierarchy> {
  return await (await lost(point)).run(latestMs)
}

/** Like `runWithSpeakerCrash`, but returns as soon as the cluster has a new leader. */
async function lost(point: (run: SimulatedHierarchy) => boolean): Promise<SimulatedHierarchy> {
  const run = hierarchy({ changes: { stop: { versions: 60 } } }).startAll()
  await run.run(settledMs)
  await run.runUntil(() => point(run))
  const speaker = run.speaker('south')
  assert.ok(speaker !== null, 'the cluster has a speaker')
  run.crash(speaker)
  await run.runUntil(() => run.speaker('south') !== null)
  assert.notEqual(run.speaker('south'), speaker)
  run.start(speaker)
  return run
}

const upperPosition = (run: SimulatedHierarchy) => run.cluster('south').invariants.ledger.parent

describe('A hierarchical run', () => {
  // A run without faults, examined in several ways.
  let run: SimulatedHierarchy
  before(async () => {
    run = await hierarchy({ changes: { stop: { versions: 60 } } })
      .startAll()
      .run(latestMs)
  })

  it('ends everywhere once the upper swarm has ended, with every report counted once', () => {
    assertWholeRun(run, 60)
    for (const cluster of run.clusters.keys()) assert.ok(accounts(run, cluster).applied.length >= 3, cluster)
  })

  it('sums up the local steps of its clusters from their own totals', () => {
    const steps = [...run.clusters.values()].map((swarm) => swarm.invariants.ledger.steps)
    const [finished] = run.upper.of('run-finished')
    assert.equal(
      finished.steps,
      steps.reduce((sum, own) => sum + own),
    )
    assert.deepEqual(Object.keys(finished.utilisation).sort(), [...run.clusters.keys()].sort())
  })

  it('lowers the loss of the upper swarm', async () => {
    const outer = { method: 'sgd', learningRate: 0.3 }
    const changes = { hierarchy: { contributions: 4, outer }, stop: { versions: 60 } }
    const run = await hierarchy({ changes }).startAll().run(latestMs)
    const losses = run.upper.of('validated').map(({ loss }) => loss)
    assert.ok((losses.at(-1) ?? 1) < losses[0] / 10, losses.join())
  })

  it('gives faster clusters more contributions to collect than slower ones', () => {
    const steps = (cluster: string) =>
      run.upper.of('applied').flatMap((entry) => (entry.worker === cluster ? [entry.steps] : []))
    const mean = (values: number[]) => values.reduce((sum, value) => sum + value, 0) / values.length
    assert.ok(mean(steps('north')) > mean(steps('east')))
  })

  it("estimates a cluster's speed correctly, even if its peers contribute in bursts and reports are small", () => {
    for (const cluster of run.clusters.keys()) {
      const reports = run.upper.of('applied').filter(({ worker }) => worker === cluster)
      const speeds = reports.slice(3).map(({ speed }) => speed)
      assert.ok(Math.max(...speeds) < 1.4 * Math.min(...speeds), `${cluster}: ${speeds.join(' ')}`)
    }
  })

  it('assigns equally fast clusters about the configured number of contributions, despite a high latency', async () => {
    const devices = nine.map((device) => ({ ...device, secondsPerStep: 0.1 }))
    const network = { ...quietNetwork, betweenMs: 500 }
    const run = await hierarchy({ devices, network, changes: { stop: { versions: 60 } } })
      .startAll()
      .run(latestMs)
    const steps = run.upper.of('assigned').map((entry) => entry.steps)
    const few = steps.filter((count) => count < 3)
    assert.ok(few.length <= steps.length / 20, steps.join())
  })

  it('never lets two clusters train on the same shard', () => {
    const shards = [...run.clusters.values()].map(
      (swarm) => new Set(swarm.of('assigned').map(({ shard }) => shard)),
    )
    assert.equal(
      shards.reduce((sum, { size }) => sum + size, 0),
      new Set(shards.flatMap((set) => [...set])).size,
    )
  })

  it('continues to train in a cluster that is cut off from the upper swarm', async () => {
    const run = hierarchy({ changes: { stop: { versions: 60 } } }).startAll()
    await run.run(settledMs)
    for (const name of ['north-1', 'south-1', 'east-1']) if (name !== 'south-1') run.upper.cut(name)
    const before = run.cluster('south').invariants.ledger.version
    await run.run(run.clock.now + 20_000)
    assert.ok(run.cluster('south').invariants.ledger.version > before + 10)
    for (const name of ['north-1', 'east-1']) run.upper.mend(name)
    assertWholeRun(await run.run(latestMs), 60)
  })

  it('gives members of the upper swarm no rounds of their own', () => {
    assert.deepEqual([...new Set(run.upper.of('assigned').map(({ worker }) => worker))].sort(), [
      'east',
      'north',
      'south',
    ])
  })
})

describe('A cluster whose leader is lost', () => {
  it('continues the same round under the next leader if it had not reported yet', async () => {
    const run = await runWithSpeakerCrash(
      (at) => (upperPosition(at)?.contributions ?? 0) >= 2 && upperPosition(at)?.report === null,
    )
    assertWholeRun(run, 60)
  })

  it("sends the report even if it is ready before the next leader has fetched the round's theta", async () => {
    const setBandwidth = (run: SimulatedHierarchy, bytesPerSecond: number) => {
      run.upper.network.model = { ...run.upper.network.model, bytesPerSecond }
    }
    const run = await lost(
      (at) => (upperPosition(at)?.contributions ?? 0) >= 2 && upperPosition(at)?.report === null,
    )
    setBandwidth(run, 1)
    await run.runUntil(() => upperPosition(run)?.report != null)
    const payload = upperPosition(run)?.report?.payload
    setBandwidth(run, Number.POSITIVE_INFINITY)
    assertWholeRun(await run.run(latestMs), 60)
    assert.ok(accounts(run, 'south').applied.some((applied) => applied === payload))
  })

  it('resends the identical bytes if its report was in transit', async () => {
    let payload: string | undefined
    const run = await runWithSpeakerCrash((at) => {
      payload = upperPosition(at)?.report?.payload
      return payload !== undefined
    })
    assertWholeRun(run, 60)
    assert.ok(accounts(run, 'south').applied.some((applied) => applied === payload))
  })

  it('merges the result of an applied report exactly once, under the next leader', async () => {
    const run = await runWithSpeakerCrash((at) => {
      const report = upperPosition(at)?.report ?? null
      return report !== null && accounts(at, 'south').applied.includes(report.payload)
    })
    assertWholeRun(run, 60)
  })
})

describe('An upper swarm whose leader is lost', () => {
  it('elects another one, and every cluster continues with it', async () => {
    const run = hierarchy({ changes: { stop: { versions: 60 } } }).startAll()
    await run.run(settledMs)
    const lost = run.upper.leader()
    assert.ok(lost !== null)
    run.crash(lost)
    await run.runUntil(() => run.upper.leader() !== null && run.upper.leader() !== lost)
    await run.run(run.clock.now + 10_000)
    run.start(lost)
    assertWholeRun(await run.run(latestMs), 60)
  })

  it('continues with replacements when its voters are lost for good, one after the other', async () => {
    const run = hierarchy({ changes: { stop: { versions: 150 } } }).startAll()
    await run.run(settledMs)
    for (const lost of ['north-1', 'south-1', 'east-1']) {
      run.crash(lost)
      // It is evicted after ten seconds of silence, and its replacement is reliable five seconds later.
      await run.run(run.clock.now + 20_000)
      const voters = votersOf(run.upper)
      assert.equal(voters.length, 3)
      assert.ok(!voters.includes(lost), `${lost} still votes: ${voters.join()}`)
    }
    assertWholeRun(await run.run(latestMs), 150)
  })
})
