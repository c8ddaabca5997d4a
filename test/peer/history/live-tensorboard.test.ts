import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LiveTensorBoard } from '../../../src/peer/history/live-tensorboard.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { pointsIn } from './board.js'

describe("A peer's metrics for TensorBoard", () => {
  let [folder, runSteps, seconds] = ['', 0, 0]
  beforeEach(() => {
    ;[folder, runSteps, seconds] = [mkdtempSync(join(tmpdir(), 'skein-board-')), 0, 1e9]
  })
  afterEach(() => rmSync(folder, { recursive: true }))

  function open() {
    const board = new LiveTensorBoard({
      ...{ folder, tokensPerStep: 10 },
      runSteps: () => runSteps,
      warn: assert.fail,
    })
    const hear = (record: object) =>
      board.hear({ ...record, peer: 'anser', time: new Date(1000 * ++seconds).toISOString() } as EventRecord)
    const train = (steps: number) => {
      for (let step = 1; step <= steps; step++) hear({ type: 'step-loss', step, loss: 2, ms: 1000 })
    }
    return { hear, train, close: () => board.close() }
  }
  const stepsOf = (tag: string) => pointsIn(folder)[tag].map(([step]) => step)

  it('have each validation at the step of its version, however late it ends, and a loss for each source', async () => {
    const { hear, close } = open()
    runSteps = 60
    hear({ type: 'validated', version: 0, steps: 0, loss: 5, sources: { web: 4, code: 6 } })
    hear({ type: 'validated', version: 1, steps: 30, loss: 3, sources: { web: 2, code: 4 } })
    await close()
    assert.deepEqual(stepsOf('validation_loss/by_steps'), [0, 30])
    assert.deepEqual(pointsIn(folder)['validation_loss_code/by_tokens'], [
      [0, 6],
      [300, 4],
    ])
  })

  it('neither double back after a round that was lost, nor lie beyond the end', async () => {
    const first = open()
    first.train(25)
    runSteps = 25
    first.train(19)
    await first.close()
    const second = open()
    second.train(15)
    runSteps = 40
    await second.close()
    assert.deepEqual(stepsOf('training_loss/by_steps'), [1, 11, 21, 25, 26, 36, 40])
  })
})
