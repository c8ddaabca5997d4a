// Measures how each kind of corrupt update from one worker in five affects the loss of a real model.
import assert from 'node:assert/strict'
import { mean } from '../../../src/base/statistics.js'
import { RealTask } from '../../../src/lab/simulator/real-task.js'
import { openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { tinySetup } from '../../training/engine/setup.js'
import { type Nonsense, nonsense, withCorruptUpdates } from './nonsense.js'
import { equalDevices, simulate } from './swarms.js'

const VERSIONS = 100
const SEEDS = [1, 2, 3, 4, 5, 6]
/**
 * At twice this rate, even the loss of the best run fluctuates until the end and depends on the order of the
 * rounds. It would be 1.8 times as high if the machines differed by a few percent, and nonsense would be
 * indistinguishable from that.
 */
const RATE = 0.005

describe('A real model with one faulty worker in five', () => {
  it('is as good as without that worker, whatever it sends', async () => {
    const scheduleSteps = [250, 250]
    const usual = tinySetup({ scheduleSteps, engine: 'onnx-cpu' })
    const setup = { ...usual, inner: { ...usual.inner, learningRate: RATE } }
    const trainer = await openTrainer(setup, (message) => assert.fail(message))
    const task = new RealTask(trainer, await trainer.initial(), 8)
    const lossOf = async (workers: number, how: Nonsense | null, seed: number) => {
      const swarm = simulate({
        task: how === null ? task : withCorruptUpdates(task, (worker) => worker === 'id-peer-4', how),
        devices: equalDevices(workers),
        figures: { shardSizes: [100, 100], scheduleSteps, tokensPerStep: 48 },
        seed,
        changes: {
          seed,
          localSteps: 5,
          startPeers: workers,
          data: { shards: 2 },
          inner: { learningRate: RATE, warmupSteps: 2 },
          outer: { learningRate: 0.7, momentum: 0.5, bufferSize: 5 },
          validation: { everyVersions: 50 },
          stop: { versions: VERSIONS },
        },
      })
      await swarm.startAll().run(600_000)
      return swarm.of('run-finished')[0].loss as number
    }
    const runs = async (workers: number, how: Nonsense | null) => {
      const losses: number[] = []
      for (const seed of SEEDS) losses.push(await lossOf(workers, how, seed))
      return losses
    }
    const without = await runs(4, null)
    printMeanLoss('without it', without)
    const losses = new Map<string, number[]>()
    for (const [what, how] of Object.entries(nonsense)) losses.set(what, await runs(5, how))
    await trainer.close()
    for (const [what, withIt] of losses) printMeanLoss(what, withIt)
    for (const [what, withIt] of losses)
      for (const [i, seed] of SEEDS.entries())
        assert(
          withIt[i] < 1.05 * without[i],
          `${what}, seed ${seed}: ${withIt[i]}, but ${without[i]} without it`,
        )
  })
})

function printMeanLoss(what: string, losses: readonly number[]): void {
  console.log(`      ${what}: ${mean(losses).toFixed(3)} nats per token`)
}
