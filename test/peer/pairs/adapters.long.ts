import { isDeepStrictEqual } from 'node:util'
import { loadTexts } from '../../../src/lab/experiments/texts.js'
import { RealTask } from '../../../src/lab/simulator/real-task.js'
import { initialParameters, warmStartOf } from '../../../src/peer/checkpoints/warm-start.js'
import { cachedBase } from '../../../src/peer/pretrained/base-file.js'
import { runFigures, trainerSetup, withReplaySetup } from '../../../src/peer/setup.js'
import { openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { withOwnCache } from '../../support/own-cache.js'
import { itRunsPairs } from './runs.js'
import { oneThread, simulateWith } from './virtual.js'

describe('Pairs with adapters', () => {
  withOwnCache()
  itRunsPairs('adapters', async (file, evidence, { corpus }) => {
    const [text] = await loadTexts(file, corpus)
    const { run, dataset } = text
    const start = await warmStartOf(run, dataset)
    const figures = runFigures({ run, ...start }, dataset)
    const plain = trainerSetup(text, dataset, figures, oneThread, start.frozen && cachedBase(start.frozen))
    const setup = await withReplaySetup(plain, run, dataset)
    const trainers = [await openTrainer(setup, console.warn)]
    try {
      const theta = await initialParameters(run.warmStart, figures.model, trainers[0])
      await simulateWith(trainers[0], theta, text, figures, evidence)
      if (!evidence.has('replay') || setup.replay === undefined) return
      // One of the run's rounds must end elsewhere if replay has no weight. New adapters do not differ from the base.
      trainers.push(await openTrainer({ ...setup, replay: { ...setup.replay, weight: 0 } }, console.warn))
      const moved = theta.map((value, i) => value + 0.01 * Math.sin(i))
      const { shard, position, steps, plan } = evidence.rounds[3]
      const round = { shard, position, steps, plan: plan && { ...plan, forMs: undefined } }
      const [one, other] = await Promise.all(
        trainers.map((it) => new RealTask(it, moved, 1).train(moved, round, null)),
      )
      evidence.hasReplayed = !isDeepStrictEqual(one.gradient, other.gradient)
    } finally {
      for (const trainer of trainers) await trainer.close()
    }
  })
})
