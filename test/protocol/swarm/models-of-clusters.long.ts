// The peers of a cluster get the upper swarm's model, although they do not hold its outer state.
import assert from 'node:assert/strict'
import type { SimulatedHierarchy } from '../../../src/lab/simulator/hierarchy.js'
import { hierarchy, latestMs, nine } from './hierarchies.js'

const versions = 40
const worker = { name: 'zoe', cluster: 'south', secondsPerStep: 0.1, role: 'worker' } as const
const started = () =>
  hierarchy({
    devices: [...nine, worker],
    changes: { stop: { versions } },
  }).startAll()
const modelOf = (run: SimulatedHierarchy) => run.peer(worker.name).memory?.driver.state.newest ?? null
const versionAbove = (run: SimulatedHierarchy) => run.upper.invariants.ledger.version

describe('A plain worker of a cluster', () => {
  it("fetches the upper swarm's model from time to time while the run is in progress", async () => {
    const run = started()
    const seen = new Set<number>()
    await run.runUntil(() => {
      const model = modelOf(run)
      if (model?.phase === 'held') seen.add(model.version)
      return versionAbove(run) > versions / 2
    }, latestMs)
    assert.ok(seen.size > 3, [...seen].join())
    assert.ok(Math.max(...seen) > versions / 4)
  })

  it('has the final version when the run is over', async () => {
    const run = await started().run(latestMs)
    assert.equal(run.peer(worker.name).outcome, 'finished')
    assert.deepEqual([modelOf(run)?.version, modelOf(run)?.phase], [versions, 'held'])
  })

  it('has the version that its cluster merged last when its user stops it', async () => {
    const run = started()
    await run.runUntil(() => versionAbove(run) > versions / 2, latestMs)
    const takenIn =
      run.cluster('south').invariants.ledger.parent?.version ?? assert.fail('nothing was merged')
    run.cluster('south').stop(worker.name)
    await run.runUntil(() => run.peer(worker.name).outcome !== null, latestMs)
    const model = modelOf(run)
    assert.equal(model?.phase, 'held')
    assert.ok(model.version >= takenIn, `${model.version}, not ${takenIn}`)
  })

  it('has the final version even if the speaker of its cluster is lost at the end of the run', async () => {
    const run = started()
    await run.runUntil(() => run.upper.invariants.ledger.finished !== null, latestMs)
    const speaker = run.speaker('south') ?? assert.fail('the cluster has no speaker')
    run.crash(speaker)
    await run.run(latestMs)
    assert.deepEqual([modelOf(run)?.version, modelOf(run)?.phase], [versions, 'held'])
  })
})
