// Pairs of features with a model of transformers: its real gradients, in virtual time.
import { loadTexts } from '../../../src/lab/experiments/texts.js'
import { runFigures, trainerSetup } from '../../../src/peer/setup.js'
import { trainerLaunch } from '../../../src/training/external/launches.js'
import { TrainerProgram } from '../../../src/training/external/program.js'
import { transformersTrainer } from '../../../src/training/external/transformers-trainer.js'
import { itRunsPairs } from '../../peer/pairs/runs.js'
import { oneThread, simulateWith } from '../../peer/pairs/virtual.js'

describe('Pairs with a model of transformers', () => {
  itRunsPairs('transformers', async (file, evidence, nest) => {
    const [text] = await loadTexts(file, nest.corpus)
    const { run, dataset } = text
    const model = { folder: nest.folder('base'), seed: run.seed, adapter: run.adapter }
    const program = await TrainerProgram.start(trainerLaunch(model, null, 1, nest.folder('trainer')))
    try {
      const figures = runFigures({ run }, dataset, program.hello.tensors)
      const trainer = await transformersTrainer(
        program,
        trainerSetup(text, dataset, figures, oneThread),
        console.warn,
      )
      await simulateWith(trainer, await trainer.initial(), text, figures, evidence)
    } finally {
      await program.close()
    }
  })
})
