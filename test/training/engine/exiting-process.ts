// A process that exits or throws, as its argument says, while ONNX Runtime is in the middle of a round.
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { tinySetup } from './setup.js'

const model = modelSchema.parse({ preset: 'micro' })
const trainer = await openTrainer(tinySetup({ engine: 'onnx-cpu', model }), console.error)
const round = { theta: await trainer.initial(), shard: 0, position: 0, steps: 100_000 }
await trainer.train(round, () => {
  // By the time of the timer, the next pass has begun.
  setTimeout(() => {
    if (process.argv[2] === 'exit') process.exit(7)
    throw new Error('nobody catches this')
  }, 3)
})
