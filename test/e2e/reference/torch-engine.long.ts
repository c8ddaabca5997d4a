// Compares the engine `torch` with the compiled one, for every kind of decoder. Without PyTorch, it fails.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { copyOf } from '../../../src/base/vectors.js'
import { probePython } from '../../../src/lab/bench/peers/contestants.js'
import { torchCommand } from '../../../src/lab/bench/peers/torch-program.js'
import { tryWithBase } from '../../../src/peer/doctor/doctor.js'
import { trialModel, trialSizes } from '../../../src/training/engine/checks/gpu-check.js'
import type { MakeEngine } from '../../../src/training/engine/checks/self-check.js'
import { type Engine, freshInner } from '../../../src/training/engine/engine.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { LocalTrainer } from '../../../src/training/engine/local-trainer.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { enginesIn, openTorch } from '../../../src/training/engine/torch/torch-engine.js'
import { trainerLaunch } from '../../../src/training/external/launches.js'
import { TrainerProgram } from '../../../src/training/external/program.js'
import { temporaryFolder } from '../../../src/training/external/temporary-files.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { withOwnCache } from '../../support/own-cache.js'
import { describeEngine } from '../../training/engine/conformance.js'
import { assertAsAlone, conversationsOf } from '../../training/engine/packed-rows.js'
import { tinySetup } from '../../training/engine/setup.js'
import { relativeDifference } from '../../training/model/backend.js'
import { smallDecoders, withAdapters } from '../../training/model/with-adapters.js'
import { computesAsCompiled, decoders, trainsBesideCompiled } from './beside-compiled.js'
import { missingTorch, startRanks } from './torch-python.js'

await describeEngine('torch')

describe('The engine torch', function () {
  this.timeout(300_000)
  before(() => assert.equal(missingTorch, null, `set SKEIN_PYTHON to a Python with PyTorch: ${missingTorch}`))

  for (const [name, model] of Object.entries(decoders))
    it(`computes ${name} as the compiled engine does`, () => computesAsCompiled('torch', model))

  withOwnCache()
  for (const [i, [name, whole]] of Object.entries(smallDecoders).entries()) {
    const baseBits = ([4, 8, 16] as const)[i % 3]
    it(`computes adapters for ${name} in ${baseBits} bits as the compiled engine does`, async () => {
      const { model } = await withAdapters(whole, { baseBits })
      await computesAsCompiled('torch', { ...model, recomputes: i % 2 === 0 })
    })
  }

  it('trains in the same run as a peer with another engine', () => trainsBesideCompiled('torch'))

  describe('with state that stays on the device', () => {
    const tiny = tinySetup()
    const setup = { ...tiny, inner: { ...tiny.inner, batch: 5, epsilon: 1e-4 } }
    const model = gpt(resolveModel(setup.model, setup.tokens.vocabulary))
    const theta = model.initial(1)
    const compiled = () => hostEngine(model, setup.inner, 1)
    const trainerOn = (engine: Engine) =>
      new LocalTrainer(new EngineInUse(engine, compiled, () => {}), model, setup, undefined, true)
    const train = (trainer: LocalTrainer, into?: Float32Array) =>
      trainer.train(
        { theta, shard: 0, position: 0, steps: 3 },
        { isAborted: () => false, sleep() {}, onStep() {} },
        into,
      )
    const round = async (trainer: LocalTrainer, into?: Float32Array) =>
      copyOf((await train(trainer, into)).gradient)
    let program: TrainerProgram
    before(() => registerGradients())
    afterEach(() => program.close())
    async function enginesOn(devices: number[]): Promise<MakeEngine> {
      program = await startRanks(devices.length)
      return enginesIn(program, 1, false)
    }
    const trainerOf = async (make: MakeEngine) => trainerOn(await make(model, setup.inner, 2))

    it('trains, validates, restores, saves and pauses on two ranks as the compiled engine does', async () => {
      const make = await enginesOn([0, 1])
      const [group, alone] = [await trainerOf(make), trainerOn(await compiled())]
      await round(alone)
      await group.restore(alone.inner)
      for (const into of [undefined, new Float32Array(theta.length)]) {
        assert.ok(relativeDifference(await round(group, into), await round(alone)) < 1e-3)
        assert.ok(
          Math.abs((await group.evaluate(theta, 2)).loss - (await alone.evaluate(theta, 2)).loss) < 1e-5,
        )
        assert.ok(relativeDifference(await copyOf(group.inner.v), await copyOf(alone.inner.v)) < 1e-3)
      }
      assert.equal(group.inner.updates, 9)
      const { gradient } = await train(group)
      await group.releaseGpu()
      assert.ok(relativeDifference(await copyOf(gradient), await round(alone)) < 1e-3)
      assert.ok(relativeDifference(await round(group), await round(alone)) < 1e-3)
      // The longer row comes last, so the ranks take them out of order.
      await assertAsAlone(
        make,
        (packed) => gpt(resolveModel({ preset: 'nano', context: 16 }, 64), packed),
        4,
        2,
        (...sizes) => conversationsOf(...sizes).toReversed(),
      )
    })

    it('is one process for `all` without GPUs, and a group with two', async () => {
      const launch = trainerLaunch(null, 'all', 1, temporaryFolder())
      program = await TrainerProgram.start(launch)
      const alone = await enginesIn(program, 1, false)
      assert.deepEqual([alone.isOnCpu, alone.gpus], [true, { visible: 0, used: 1 }])
      assert.ok((await alone.productSpeed!()) > 0)
      await program.close()
      const withTwo = `
import torch
torch.cuda.device_count, torch.cuda.is_available = lambda: 2, lambda: True
import skein.trainer.__main__`
      program = await TrainerProgram.start({ ...launch, command: [launch.command[0], '-c', withTwo] })
      assert.equal(program.hello.ranks, 2)
    })

    it('lets the next batch be packed before a step is over', async () => {
      const engine = await (await enginesOn([0]))(model, setup.inner, 2)
      let calls = 0
      await engine
        .train(theta, freshInner(theta.length))
        .step(new Int32Array(model.rowLength), 0, undefined, () => calls++)
      assert.equal(calls, 1)
    })

    it('is replaced by an engine with fresh moments if its process dies', async () => {
      const trainer = await trainerOf(await enginesOn([0]))
      const first = await round(trainer)
      await assert.rejects(program.ask({ do: 'write', file: '' }))
      assert.ok(relativeDifference(await round(trainer), first) < 1e-3)
    })
  })

  it("uses bfloat16 on Apple's GPU since macOS 14 and on AMD's that have it, and leaves Apple's alone if GPUs are hidden, as they are for the live page's questions", () => {
    const { command, env } = trainerLaunch(null, null, 1, temporaryFolder())
    const script = `
import os, torch
from skein.trainer.device import has_bf16, open_device
torch.cuda.is_available, torch.backends.mps.is_available = lambda: False, lambda: True
for os.environ["CUDA_VISIBLE_DEVICES"] in "0", "-1":
    print(open_device(False), end=" ")
for macos in 13, 14:
    torch.backends.mps.is_macos_or_newer = lambda major, minor: macos >= major
    print(has_bf16(torch.device("mps")), end=" ")
torch.version.hip = "7.14"
for name in "gfx906", "gfx90a:sramecc+:xnack-", "gfx1030", "gfx1100":
    torch.cuda.get_device_properties = lambda device: type("Gpu", (), {"gcnArchName": name})
    print(has_bf16(torch.device("cuda")), end=" ")`
    const { stdout, stderr } = spawnSync(command[0], ['-c', script], {
      env: { ...process.env, ...env },
      encoding: 'utf8',
    })
    assert.equal(stdout, 'mps cpu False True False True False True ', stderr)
  })

  it('passes the examination of a GPU in bfloat16', async () => {
    const env = { ...process.env, SKEIN_TORCH_PRECISION: 'bf16' }
    const { checks } = await tryWithBase(
      (choice) => openTorch({ ...choice, gpuOnly: false }, env),
      { engine: 'torch', device: null, threads: 1 },
      trialModel({ ...trialSizes, width: 64, hidden: 64, context: 16 }),
    )
    assert.deepEqual(
      checks.filter(({ failure }) => failure !== null),
      [],
    )
  })

  it('lends its models to the other trainers of `skein bench peers`', async () => {
    const command = torchCommand(process.env.SKEIN_PYTHON ?? assert.fail(), ['look'])
    assert.match((await probePython(command, new AbortController().signal)).torch, /^2\./)
  })
})
