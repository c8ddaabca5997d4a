// A loop's training is shared, or its user is told.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { copyOf } from '../../../src/base/vectors.js'
import { RoundAborted } from '../../../src/protocol/ports/trainer.js'
import { loopLaunch } from '../../../src/training/external/launches.js'
import { LoopTrainer } from '../../../src/training/external/loop-trainer.js'
import { TrainerProgram } from '../../../src/training/external/program.js'
import { tinySetup } from '../../training/engine/setup.js'
import { helper, python } from './environment.js'

describe('A careless loop', () => {
  let folder: string
  let trainer: LoopTrainer
  let theta: Float32Array
  let warnings: string[]
  let losses: number[]
  afterEach(async () => {
    await trainer.close()
    rmSync(folder, { recursive: true, force: true })
  })

  async function start(...mistakes: string[]): Promise<void> {
    folder = mkdtempSync(join(tmpdir(), 'skein-careless-'))
    warnings = []
    losses = []
    const command = [python, helper('careless.py'), ...mistakes, join(folder, 'after-the-end.safetensors')]
    const program = await TrainerProgram.start(loopLaunch(command, null, folder))
    trainer = new LoopTrainer(program, { ...tinySetup(), scheduleSteps: [240] }, (text) =>
      warnings.push(text),
    )
    trainer.hasCompany = () => true
    theta = await trainer.initial()
  }
  const round = (steps: number) =>
    trainer.train({ theta, shard: 0, position: losses.length, steps }, ({ loss }) => losses.push(loss))
  const output = () => readFileSync(join(folder, 'output.log'), 'utf8')
  function assertWarned(...expected: RegExp[]): void {
    assert.equal(warnings.length, expected.length, warnings.join('\n'))
    for (const pattern of expected) assert.match(warnings.join('\n'), pattern)
  }

  it('trains on if it unfreezes a layer, and is told that the layer is not shared', async () => {
    await start('thaws')
    await round(10)
    await round(10)
    assert.equal(losses.length, 20)
    assertWarned(/^0\.bias is trained now, but was frozen/, /parameter 0\.bias changes/)
  })

  it('shares a layer that it froze inside the block, and is told if its schedule was cut short', async () => {
    await start('freezes-inside', 'thaws', 'progress')
    assert.notEqual((await copyOf((await round(30)).gradient))[0], 0)
    await round(30)
    assertWarned()
    await round(100)
    assertWarned(/ended when swarm\.progress was 0\.50/)
    assert.deepEqual(
      losses,
      Array.from({ length: 120 }, (_, step) => step + 1),
    )
  })

  it('keeps its weights if no step was counted, and its peer fails', async () => {
    await start('uncounted')
    await assert.rejects(round(10), RoundAborted)
    await assert.rejects(trainer.ended, { message: /the optimizer SGD trained/, remedy: /swarm\.step\(\)/ })
    assertWarned(/steps of SGD are not counted/)
    assert.match(output(), /^kept$/m)
  })

  it('is told if it trains on after the end, and can get those weights back', async () => {
    await start('goes-on')
    await round(10)
    await trainer.finish(theta, true)
    assertWarned(/discards them.*swarm\.done.*steps=N/, /after-the-end\.safetensors/)
    assert.match(output(), /^replaced\s+recovered$/m)
  })

  it('is told of all else after one round, and only once', async () => {
    await start('buffer', 'averages', 'outside', 'still', 'order', 'scheduler', 'twice')
    await round(40)
    for (const steps of [1, 40, 1]) {
      await round(steps)
      assertWarned(
        /buffer 1\.running_mean changes/,
        /parameter 0\.bias changes/,
        /SGD trains a tensor of shape \[5\]/,
        /No shared parameter changed/,
        /in the same order/,
        /scheduler counts this peer's steps/,
        /count twice/,
      )
    }
  })
})
