// Ways to corrupt a worker's pseudo-gradients, as a faulty machine might.

import { normal } from '../../../src/base/random.js'
import type { SimulatedTask, TrainedRound } from '../../../src/lab/simulator/task.js'
import { norm } from '../../../src/protocol/vectors/vector.js'

export type Nonsense = (gradient: Float32Array, round: number) => Float32Array

export const nonsense = {
  'a thousand times too large': (gradient) => gradient.map((value) => 1_000 * value),
  'its negative': (gradient) => gradient.map((value) => -value),
  'noise of the usual size': (gradient, round) => {
    const noise = gradient.map((_, i) => normal(7, round, i))
    const scale = norm(gradient) / norm(noise)
    return noise.map((value) => scale * value)
  },
} satisfies Record<string, Nonsense>

/** Wraps a task so that `how` corrupts the updates of the workers that `by` selects. */
export function withCorruptUpdates<Task extends SimulatedTask>(
  task: Task,
  by: (worker: string) => boolean,
  how: Nonsense,
): Task {
  let round = 0
  const wrong = (trained: TrainedRound): TrainedRound => ({
    ...trained,
    gradient: how(trained.gradient, round++),
  })
  return new Proxy(task, {
    get(target, name) {
      if (name !== 'train') {
        const value = Reflect.get(target, name, target)
        return typeof value === 'function' ? value.bind(target) : value
      }
      const train: SimulatedTask['train'] = (theta, given, inner, worker) => {
        const trained = target.train(theta, given, inner, worker)
        if (!by(worker)) return trained
        return trained instanceof Promise ? trained.then(wrong) : wrong(trained)
      }
      return train
    },
  })
}
