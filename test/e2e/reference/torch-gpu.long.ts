// The engine `torch` on GPUs that meta_gpu.py stands in for: choice of engine, memory plan and uploads.

import assert from 'node:assert/strict'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { type MakeEngine, syntheticTokens } from '../../../src/training/engine/checks/self-check.js'
import { isLargeModel } from '../../../src/training/engine/checks/trial.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { LocalTrainer } from '../../../src/training/engine/local-trainer.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { loaders, openPlanned } from '../../../src/training/engine/open-engine.js'
import { TorchProcess } from '../../../src/training/engine/torch/process.js'
import { enginesIn } from '../../../src/training/engine/torch/torch-engine.js'
import type { TrainerProgram } from '../../../src/training/external/program.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import type { Model } from '../../../src/training/model/model.js'
import { tinySetup } from '../../training/engine/setup.js'
import { qwen, withBase } from './large-qwen.js'
import { startMetaGpu } from './meta-gpu.js'
import './torch-python.js'

const ampere = { isGpu: true, hasBf16: true, fusesAttention: true }
const users = {
  'an RTX 4090 on Linux': { platform: 'linux', bytes: 24e9, device: { ...ampere, free: 24e9 } },
  'an RTX 3060 on Windows': { platform: 'win32', bytes: 11e9, device: { ...ampere, free: 11e9 } },
  'a Mac with 16 GB': {
    platform: 'darwin',
    bytes: 11.5e9,
    device: { isGpu: true, hasBf16: false, fusesAttention: false },
  },
} as const
const rtx = users['an RTX 4090 on Linux']

describe('The engine torch on a GPU', () => {
  const programs: TrainerProgram[] = []
  afterEach(() => Promise.all(programs.splice(0).map((program) => program.close())))

  async function opened(
    user: { platform: NodeJS.Platform; bytes: number; mistake?: string },
    model: Model,
    method = 'adamw',
  ) {
    const program = await startMetaGpu(user)
    programs.push(program)
    const load = {
      ...loaders,
      torch: () => enginesIn(program, 1, null),
      'onnx-cuda': () => Promise.reject(new Error('not installed')),
      'onnx-webgpu': loaders['onnx-cpu'],
    }
    const options = innerSchema.parse({ method })
    const engine = await openPlanned(
      { engine: isLargeModel(model) ? 'auto' : 'torch', device: null, threads: 1 },
      { model, options, batch: 8, beside: { program: 0.3e9, state: 0.2e9 } },
      load,
      'webgpu',
      { platform: user.platform, main: () => 2 ** 34, total: () => 2 ** 34, ofGpu: () => null },
    )
    const counted = () =>
      new TorchProcess(program).ask<Record<'bytes' | 'uploaded' | 'used', number>>({ do: 'peak' })
    return { engine, counted, options, theta: new Float32Array(model.layout.size) }
  }

  /** Trains on one micro-batch, since all need the same memory, and validates and writes beside that session. */
  async function keepsToPlan(...[user, model, method]: Parameters<typeof opened>): Promise<void> {
    const { engine, counted, theta } = await opened(user, model, method)
    assert.equal(engine.name, 'torch')
    assert.doesNotMatch(engine.reason, /trial/)
    const { total, microBatch, program = 0, state = 0, runtime } = engine.memory!
    const tokens = syntheticTokens(model, microBatch)
    await engine.train(theta, freshInner(theta.length)).step(tokens, 1e-3)
    const validation = engine.infer(theta)
    await validation.evaluate(tokens.subarray(0, model.rowLength))
    await validation.nextLogits([1, 2, 3])
    const { bytes, uploaded } = await counted()
    const planned = total - program - state - runtime
    assert.ok(
      uploaded < (model.base?.bytes ?? 0) + 2 * theta.byteLength + 10e6,
      `${uploaded} bytes were uploaded`,
    )
    assert.ok(bytes <= planned && bytes > 0.7 * planned, `${bytes} bytes were used, and ${planned} planned`)
    assert.ok(total <= 0.9 * user.bytes)
  }

  for (const [name, user] of Object.entries(users))
    it(`is chosen for Qwen3-1.7B on ${name}, uploads one base, and leaves a tenth free`, () =>
      keepsToPlan(user, withBase(qwen())))

  it('leaves a Mac without PyTorch to WebGPU, with a tenth free too', async () => {
    const missing = () => Promise.reject(new Error('not installed'))
    const webgpu: MakeEngine = async (model, options) => ({
      ...(await hostEngine(model, options, 1)),
      name: 'onnx-webgpu',
    })
    const { name, memory } = await openPlanned(
      { engine: 'auto', device: null, threads: 1 },
      {
        model: withBase(qwen()),
        options: innerSchema.parse({}),
        batch: 8,
        beside: { program: 0.3e9, state: 0.2e9 },
      },
      { ...loaders, torch: missing, 'onnx-cuda': missing, 'onnx-webgpu': async () => webgpu },
      'webgpu',
      { platform: 'darwin', main: () => 2 ** 34, total: () => 2 ** 34, ofGpu: () => null },
    )
    assert.deepEqual([name, memory!.microBatch], ['onnx-webgpu', 1])
    assert.ok(memory!.total <= 0.9 * users['a Mac with 16 GB'].bytes)
  })

  it('keeps to its plan with conversations, replay and a base in 4 bits', () =>
    keepsToPlan(
      rtx,
      withBase(qwen(2, { slots: 512, targets: 256, replay: { targets: 32, width: 2048 } }), 4),
    ))

  it('keeps to its plan with adapters and Muon', () =>
    keepsToPlan(rtx, withBase(qwen(2, { slots: 512, targets: 256 })), 'muon'))

  it('keeps to its plan with all weights of a GPT, and Muon', () =>
    keepsToPlan(
      rtx,
      gpt(resolveModel({ preset: 'nano', width: 512, heads: 8, layers: 4, context: 256 }, 8192)),
      'muon',
    ))

  for (const [mistake, shown] of Object.entries({
    'rotations on the CPU': /two devices/,
    'a base for each session': /were uploaded/,
    'all logits at once': /were used/,
  }))
    it(`would fail these checks with ${mistake}`, () =>
      assert.rejects(keepsToPlan({ ...rtx, mistake }, withBase(qwen(1))), shown))

  it('halves its micro-batch if another program takes memory, and keeps base and moments on the GPU until a pause', async () => {
    const model = withBase(qwen(8))
    const { engine, counted, theta, options } = await opened({ ...rtx, bytes: 4.2e9 }, model)
    const warnings: string[] = []
    const inUse = new EngineInUse(
      engine,
      () => assert.fail('it left the GPU'),
      (warning) => warnings.push(warning),
    )
    const tokens = {
      train: new Uint16Array(1e5),
      heldOut: new Uint16Array(1e4),
      vocabulary: model.vocabulary,
    }
    const trainer = new LocalTrainer(inUse, model, tinySetup({ inner: options, tokens }))
    const round = () =>
      trainer.train(
        { theta, shard: 0, position: 0, steps: 1 },
        { isAborted: () => false, sleep() {}, onStep() {} },
      )
    await round()
    assert.deepEqual(warnings, ['ran out of memory; the micro-batch size is now 4, restarting the round'])
    const { uploaded } = await counted()
    assert.ok(uploaded < 1.1 * model.base!.bytes)
    assert.equal((await round()).inner.updates, 2)
    assert.ok((await counted()).uploaded - uploaded < 1.1 * theta.byteLength)
    await trainer.releaseGpu()
    assert.deepEqual([(await counted()).used, trainer.inner.updates], [0, 2])
  })
})
