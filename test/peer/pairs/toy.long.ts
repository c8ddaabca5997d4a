import { QuadraticTask, toyFigures, toySite } from '../../../src/lab/simulator/toy-trainer.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { examplesOf, runFigures } from '../../../src/peer/setup.js'
import { nonsense, withCorruptUpdates } from '../../protocol/swarm/nonsense.js'
import { itRunsPairs } from './runs.js'
import { simulate } from './virtual.js'

/** Each worker also goes its own way, as in real training. */
function noisy(gradient: Float32Array, round: number): Float32Array {
  const noise = nonsense['noise of the usual size'](gradient, round)
  return gradient.map((value, i) => value + noise[i])
}

describe("Pairs of the protocol's features", () => {
  itRunsPairs('toy', async ({ run }, evidence, { corpus }) => {
    const dataset = await loadDataset(run, corpus)
    const examples = examplesOf({ run, data: dataset.manifest }, runFigures({ run }, dataset))
    const figures = { ...toyFigures(run), examples }
    const toy = new QuadraticTask(512, { ...run, ...figures })
    await simulate(
      { run, figures, task: withCorruptUpdates(toy, () => true, noisy), text: toySite(run, 0, 40).text },
      evidence,
    )
  })
})
