// Tests stop rules that count epochs, and how the warm-up follows other limits.

import assert from 'node:assert/strict'
import { currentEpochPlan, stopReason } from '../../../src/protocol/core/leading/stop.js'
import { rateAt } from '../../../src/protocol/inner/learning-rate.js'
import { epochsForWorkers } from '../../../src/protocol/recipe/epochs.js'
import { equalDevices, runConfig, withRecipe } from '../swarm/swarms.js'
import { arrive, founder, leading, other } from './driven.js'

describe('An epoch limit', () => {
  const epochPlan = { steps: 30, auto: 5 }

  it('is reached with the step that completes the last epoch', () => {
    const reason = (epochs: number | 'auto', steps: number) =>
      stopReason(
        { epochs },
        { ledger: { version: 1, steps }, epochPlan, tokensPerStep: 1, loss: null, elapsedMs: 0, date: 0 },
      )
    assert.deepEqual(
      [149, 150].map((steps) => reason('auto', steps)),
      [null, '5 epochs completed'],
    )
    assert.deepEqual(
      [29, 30].map((steps) => reason(1, steps)),
      [null, '1 epoch completed'],
    )
  })

  it('of `auto` grows if workers train in parallel, but not for a worker that contributes nothing', () => {
    const autoAfter = (...workers: (typeof founder)[]) => {
      const driven = leading({ stop: { versions: 99 }, localSteps: 100, grace: 0 }, [other])
      for (let round = 0; round < 3; round++) for (const worker of workers) arrive(driven, worker)
      return currentEpochPlan({ ...driven.state, setup: { ...driven.state.setup, epochPlan } })?.auto
    }
    assert.deepEqual([autoAfter(), autoAfter(founder, other), autoAfter(founder)], [7, 7, 5])
  })

  it('of `auto` does not grow if workers take turns', () => {
    const driven = leading({ stop: { versions: 99 }, localSteps: 100, grace: 0 }, [other])
    for (const worker of [founder, other]) for (let round = 0; round < 8; round++) arrive(driven, worker)
    assert.equal(
      currentEpochPlan({ ...driven.state, setup: { ...driven.state.setup, epochPlan } })?.auto,
      epochPlan.auto,
    )
  })

  it('of `auto` grows linearly with the workers in a short run with adapters, and more slowly otherwise', () => {
    const [short, long] = [epochPlan, { steps: 900, auto: 1 }]
    assert.deepEqual([epochsForWorkers(short, 4, true), epochsForWorkers(short, 4, false)], [20, 10])
    assert.deepEqual([epochsForWorkers(long, 4, true), epochsForWorkers(short, 1, true)], [2, 5])
  })
})

describe('The warm-up of a fine-tune', () => {
  it('follows a limit in time or versions instead of the epochs, unless the user has set it', async () => {
    const warmupOf = async (stop: object, given: string[] = []) => {
      const run = { stop, given, startPeers: 1, warmStart: 'model', inner: { warmupSteps: 3 } }
      const { swarm, entries } = withRecipe(run, { devices: equalDevices(1, 1) })
      await swarm.startAll().run(1_000)
      const [{ assignment }] = entries('assign')
      const first = rateAt({ inner: runConfig(run).inner, scheduleSteps: [] }, assignment, 1)
      return Math.round(assignment.plan!.rates.from / first)
    }
    assert.equal(await warmupOf({ minutes: 60 }), 20)
    assert.equal(await warmupOf({ versions: 2 }), 6)
    assert.equal(await warmupOf({ minutes: 60 }, ['inner.warmupSteps']), 3)
  })
})
