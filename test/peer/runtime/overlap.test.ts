// Overlap: steps between two rounds count once, towards the second round, and only if it begins with their data.
import assert from 'node:assert/strict'
import { setImmediate as turn } from 'node:timers/promises'
import { wholeOf } from '../../../src/base/vectors.js'
import { noInner } from '../../../src/lab/simulator/trainer.js'
import { Overlap } from '../../../src/peer/runtime/overlap.js'
import { maxSteps, positionAt } from '../../../src/protocol/inner/round-plan.js'
import type { Trainer } from '../../../src/protocol/ports/trainer.js'

/** Trains a round on positions 0 to 2 from theta = 100, and then two steps ahead. Each step subtracts its position. */
async function afterStepsAhead() {
  const starts: number[] = []
  const train: Trainer['train'] = async (round, onStep) => {
    starts.push((await wholeOf(round.theta))[0])
    const [steps, gradient] = [maxSteps(round), Float32Array.of(0)]
    for (let step = 1; step <= steps; step++) {
      gradient[0] += positionAt(round, step)
      onStep({ step, loss: positionAt(round, step), learningRate: 1, ms: 10 })
    }
    return {
      gradient,
      inner: noInner,
      meanLoss: gradient[0] / steps,
      steps,
      trainMs: 10 * steps,
      emulatedMs: 0,
    }
  }
  const time = { begin: () => {}, stepped: () => {}, roundDone: () => {} }
  const overlap = new Overlap({ train }, time, { now: () => 0, yieldToEventLoop: turn })
  const round = async (theta: number, position: number, unsent?: Float32Array) => {
    const plan = { intervals: [{ position, steps: 5 }], rates: { from: 1, to: 1, warmed: 0 }, ahead: 2 }
    const reported: number[] = []
    const { gradient, meanLoss, aheadMs } = await overlap.train(
      {
        theta: Float32Array.of(theta),
        shard: 0,
        position,
        steps: 3,
        plan: { ...plan, lookahead: 0.5 },
        unsent,
      },
      { aborted: false },
      ({ step }) => reported.push(step),
    )
    assert.deepEqual(reported, [1, 2, 3])
    return { from: starts.at(-1), moved: (await wholeOf(gradient))[0], meanLoss, aheadMs }
  }
  await round(100, 0)
  overlap.startStepsAhead()
  await turn()
  assert.deepEqual(starts, [100, 97, 94])
  return { overlap, round }
}

describe('Steps ahead', () => {
  it("are added to the next round's base version and to its contribution", async () => {
    const { round } = await afterStepsAhead()
    assert.deepEqual(await round(50, 3), { from: 50 - 3 - 4, moved: 3 + 4 + 5, meanLoss: 4, aheadMs: 20 })
  })

  it('begin with a share of the residual, which is not contributed again', async () => {
    const { round } = await afterStepsAhead()
    const { from, moved } = await round(50, 3, Float32Array.of(8))
    assert.deepEqual({ from, moved }, { from: 50 - 3 - 4 - 0.5 * 8, moved: 3 + 4 + 5 })
  })

  it('are discarded if the next round has other data', async () => {
    const { round } = await afterStepsAhead()
    assert.deepEqual(await round(50, 10), { from: 50, moved: 10 + 11 + 12, meanLoss: 11, aheadMs: 0 })
  })

  it('are repeated by the next round if they were discarded', async () => {
    const { overlap, round } = await afterStepsAhead()
    await overlap.discardStepsAhead()
    assert.deepEqual(await round(50, 3), { from: 50, moved: 3 + 4 + 5, meanLoss: 4, aheadMs: 0 })
  })
})
