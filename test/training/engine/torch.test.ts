// What the engine `torch` checks before it trains.
// test/e2e/reference/torch-engine.long.ts checks its results.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expectedSteps, type MakeEngine, selfCheck } from '../../../src/training/engine/checks/self-check.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { openTorch } from '../../../src/training/engine/torch/torch-engine.js'
import { UnusableEngine } from '../../../src/training/engine/unusable.js'

describe('The precision of PyTorch', () => {
  /** Gives the expected results of the self-check, times a factor. */
  const offBy =
    (factor: number): MakeEngine =>
    () => {
      const steps = expectedSteps.gpt.map(({ loss, norm }) => ({ loss, norm: norm * factor }))
      return { train: () => ({ step: async () => steps.shift(), dispose() {} }) } as unknown as Engine
    }
  const check = (exact: number, rounded: number) =>
    selfCheck(
      'torch',
      Object.assign(offBy(rounded), { rounding: { exact: offBy(exact), remedy: 'use fp32' } }),
      'gpt',
    )

  it('may be lower for training, but the self-check still demands exact results in float32', async () => {
    await check(1, 1.01)
    await assert.rejects(check(1.01, 1.01), { remedy: 'use another engine with --engine' })
    await assert.rejects(check(1, 1.05), { remedy: 'use fp32' })
  })

  it('is refused if it is unknown, before Python starts', async () => {
    const opening = openTorch({ device: null, threads: 1, gpuOnly: false }, { SKEIN_TORCH_PRECISION: 'fp8' })
    await assert.rejects(opening, { message: /SKEIN_TORCH_PRECISION is fp8/, remedy: /bf16 or fp32/ })
  })
})

describe('Missing PyTorch', () => {
  const choice = { device: null, threads: 1, gpuOnly: false }
  const failure = async (python: string): Promise<UnusableEngine> => {
    const error = await openTorch(choice, { SKEIN_PYTHON: python }).then(
      () => assert.fail('it was opened'),
      (error: unknown) => error,
    )
    assert.ok(error instanceof UnusableEngine)
    assert.match(error.remedy, /unset SKEIN_PYTHON and run `skein install torch`$/)
    return error
  }

  it('is reported with an installation command if there is no Python', async () => {
    const { why, message } = await failure('/nowhere/python')
    assert.deepEqual(
      [why, message],
      ['no Python', 'the engine torch needs PyTorch, but there is no Python at /nowhere/python'],
    )
  })

  it("is reported if Python lacks the package, or is as old as a Mac's own", async function () {
    if (process.platform === 'win32') return this.skip()
    const folder = mkdtempSync(join(tmpdir(), 'skein-python-'))
    try {
      const python = join(folder, 'python')
      const answering = (line: string) => {
        writeFileSync(python, `#!/bin/sh\necho ${line}\n`, { mode: 0o755 })
        return failure(python)
      }
      assert.match((await answering('14 torch')).message, /python lacks torch$/)
      const { message, remedy } = await answering('13')
      assert.match(message, /is only Python 3\.13$/)
      assert.match(remedy, /^install Python 3\.14 or later/)
    } finally {
      rmSync(folder, { recursive: true })
    }
  })
})
