// An engine that fails in the middle of its work, as if it had lost its GPU.
import type { Engine, TrainingSession } from '../../../src/training/engine/engine.js'

/**
 * @param step number of the first step that fails, from 1; all later steps fail too
 */
export function failingAt(step: number, engine: Engine): Engine {
  let taken = 0
  const train = (session: TrainingSession): TrainingSession => ({
    step: (tokens, learningRate) => {
      taken += 1
      return taken < step
        ? session.step(tokens, learningRate)
        : Promise.reject(new Error('the device was lost\nat 7'))
    },
    gradient: (tokens) => session.gradient(tokens),
    update: (gradient, learningRate) => session.update(gradient, learningRate),
    pull: (anchor, share) => session.pull(anchor, share),
    read: () => session.read(),
    dispose: () => session.dispose(),
  })
  return { ...engine, train: (theta, inner) => train(engine.train(theta, inner)) }
}
