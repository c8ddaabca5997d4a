// A trainer for peers whose training results don't matter. It needs no engine or thread, and moves all
// parameters towards zero in about the time that an engine takes.

import { setTimeout as after } from 'node:timers/promises'
import { wholeOf } from '../../src/base/vectors.js'
import { RoundAborted, type Trainer } from '../../src/protocol/ports/trainer.js'
import { norm } from '../../src/protocol/vectors/vector.js'
import type { OpenTrainer } from '../../src/training/engine/threads/thread-trainer.js'
import { architectureOf } from '../../src/training/model/kinds.js'

/** The duration of a step at full speed. */
const STEP_MS = 5
/** How much of the remaining distance to zero a step covers, which is no more than a real one could. */
const SHARE = 0.002

export const openFakeTrainer: OpenTrainer = async ({ model, tokens, seed, slowdown }) => {
  const parameters = architectureOf(model, tokens).layout.size
  const stepMs = STEP_MS * slowdown
  const lossOf = (theta: Float32Array) => norm(theta) / Math.sqrt(parameters)
  const zeros = () => new Float32Array(parameters)
  let stop = new AbortController()
  const trainer: Trainer = {
    info: { name: 'fake', reason: 'for tests', threads: 1, parameters },
    initial: async () => new Float32Array(parameters).map((_, i) => 1 + ((seed + i) % 7)),
    calibrate: async () => 1000 / stepMs,
    train: async ({ theta: start, steps }, onStep) => {
      stop = new AbortController()
      const { signal } = stop
      const theta = await wholeOf(start)
      const loss = lossOf(theta)
      for (let step = 1; step <= steps; step++) {
        await after(stepMs, null, { signal }).catch(() => {
          throw new RoundAborted('aborted')
        })
        onStep({ step, loss, learningRate: SHARE, ms: stepMs })
      }
      const gradient = theta.map((value) => SHARE * steps * value)
      const inner = { m: zeros(), v: zeros(), updates: steps }
      return { gradient, inner, meanLoss: loss, steps, trainMs: steps * stepMs, emulatedMs: 0 }
    },
    abort: () => stop.abort(),
    inner: async () => ({ m: zeros(), v: zeros(), updates: 0 }),
    restore: async () => {},
    evaluate: async (theta, batches) => ({ loss: lossOf(await wholeOf(theta)), tokens: batches }),
    predict: async (_, texts) => texts.map(() => []),
    generate: async (_, { prompt }) => [...prompt],
    close: async () => stop.abort(),
  }
  return trainer
}
