// The GPU engine. If WebGPU finds a GPU, the state stays there between steps and is freed afterwards.

import assert from 'node:assert/strict'
import type { Tensor } from 'onnxruntime-node'
import { innerSchema } from '../../../../src/protocol/swarmfile/inner-schema.js'
import { norm, subtract } from '../../../../src/protocol/vectors/vector.js'
import { openBackend } from '../../../../src/training/engine/eager/backends.js'
import type { Engine } from '../../../../src/training/engine/engine.js'
import { deviceEngine } from '../../../../src/training/engine/onnx/device-engine.js'
import { DeviceInference } from '../../../../src/training/engine/onnx/device-inference.js'
import { DevicePrograms } from '../../../../src/training/engine/onnx/device-programs.js'
import { DeviceTraining } from '../../../../src/training/engine/onnx/device-training.js'
import { lowerForWebgpu } from '../../../../src/training/engine/onnx/lower-gpu.js'
import { traceEvaluation } from '../../../../src/training/engine/onnx/programs.js'
import { providerForGpu, requireProvider } from '../../../../src/training/engine/onnx/providers.js'
import { compile, loadRuntime, type Runtime } from '../../../../src/training/engine/onnx/runtime.js'
import { resolveModel } from '../../../../src/training/model/config.js'
import { gpt } from '../../../../src/training/model/gpt.js'
import { initialParameters } from '../../../../src/training/model/parameters.js'
import { computesAsCompiled } from '../../../e2e/reference/beside-compiled.js'
import { withOwnCache } from '../../../support/own-cache.js'
import { smallDecoders, withAdapters } from '../../model/with-adapters.js'
import { assertReplays } from '../replayed.js'
import { batchOf, freshState } from '../sessions.js'

const config = resolveModel({ preset: 'nano', context: 8, layers: 1 }, 64)
const theta = initialParameters(config, 1)
const ROWS = 3

/** These variables tell the graphics library to use an emulated GPU. */
const isNamed = ['VK_DRIVER_FILES', 'VK_ICD_FILENAMES'].some((name) => process.env[name] !== undefined)

async function isThere(): Promise<boolean> {
  if (providerForGpu() === null && !isNamed) return false
  return requireProvider('webgpu', 0).then(
    () => true,
    () => false,
  )
}

interface Run {
  readonly inputs: readonly Tensor[]
  readonly locations: readonly string[]
}

/** Does some work, and records the inputs of each run of a program and their locations. */
async function observed({ InferenceSession }: Runtime, work: () => Promise<void>): Promise<Run[]> {
  const runs: Run[] = []
  const prototype = (InferenceSession as unknown as { prototype: { run: (...args: unknown[]) => unknown } })
    .prototype
  const { run } = prototype
  prototype.run = function (this: unknown, ...args: unknown[]) {
    const feeds = args[0] as Readonly<Record<string, Tensor>>
    const inputs = ['theta', 'm', 'v'].flatMap((name) => feeds[name] ?? [])
    runs.push({ inputs, locations: inputs.map(({ location }) => location) })
    return run.apply(this, args)
  }
  try {
    await work()
    return runs
  } finally {
    prototype.run = run
  }
}

describe('Training on WebGPU', () => {
  let engine: Engine
  let runtime: Runtime
  before(async function () {
    await openBackend('cpu', 1)
    if (!(await isThere())) {
      console.log('      (no GPU that WebGPU could use: skipped)')
      this.skip()
    }
    runtime = await loadRuntime()
    engine = await deviceEngine('webgpu', gpt(config), innerSchema.parse({}), 0)
  })

  withOwnCache()
  for (const baseBits of [16, 8, 4] as const)
    it(`computes adapters on a base in ${baseBits} bits as the processor does`, async () => {
      const { model } = await withAdapters(smallDecoders['a Qwen3'], { baseBits })
      await computesAsCompiled('onnx-webgpu', { ...model, recomputes: baseBits === 4 })
    })

  it('replays what the base wrote', () =>
    assertReplays((model, options) => deviceEngine('webgpu', model, options, 0), smallDecoders['a Qwen3']))

  it('keeps parameters and moments on the device from the first step until they are read', async () => {
    const session = engine.train(theta, freshState(config))
    const runs = await observed(runtime, async () => {
      for (let step = 0; step < 3; step++) await session.step(batchOf(config, ROWS, step), 1e-3)
      const { inner } = await session.read()
      assert.equal(inner.m.length, theta.length)
    })
    session.dispose()
    const [onHost, onDevice] = ['cpu', 'gpu-buffer'].map((location) => [location, location, location])
    assert.deepEqual(
      runs.map(({ locations }) => locations),
      [onHost, onDevice, onDevice, onDevice],
    )
  })

  it('frees the state of each step after the next one, and the last state with the session', async () => {
    const session = engine.train(theta, freshState(config))
    const runs = await observed(runtime, async () => {
      for (let step = 0; step < 3; step++) await session.step(batchOf(config, ROWS, step), 1e-3)
      await session.read()
    })
    const isFreed = ({ inputs }: Run) => inputs.every((tensor) => tensor.location === ('none' as string))
    assert.deepEqual(runs.map(isFreed), [true, true, true, false])
    session.dispose()
    assert.deepEqual(runs.map(isFreed), [true, true, true, true])
  })

  it('does not change the state if the loss is not finite', async () => {
    const session = engine.train(
      theta.map(() => Number.NaN),
      freshState(config),
    )
    const { loss } = await session.step(batchOf(config, ROWS, 0), 1e-3)
    const { inner } = await session.read()
    session.dispose()
    assert.ok(Number.isNaN(loss))
    assert.equal(inner.updates, 0)
    assert.ok(inner.m.every((value) => value === 0))
  })
})

describe('Training on a GPU, with its programs executed by the CPU,', () => {
  const m = theta.map((_, i) => i)
  const begin = async (microBatch: number) => {
    await openBackend('cpu', 1)
    const model = gpt(config)
    const options = innerSchema.parse({})
    const programs = new DevicePrograms(await loadRuntime(), 'cpu' as 'cuda', 0, model, options, microBatch)
    return new DeviceTraining(programs, theta, { ...freshState(config), m })
  }

  it('gives the gradient of a batch, whole or in parts', async () => {
    const [whole, parts] = await Promise.all(
      [ROWS, 2].map(async (microBatch) => (await begin(microBatch)).gradient(batchOf(config, ROWS, 0))),
    )
    assert.ok(Math.abs(parts.loss / whole.loss - 1) < 1e-5)
    assert.ok(Math.abs(norm(whole.gradient) / whole.norm - 1) < 1e-5)
    assert.ok(norm(subtract(whole.gradient, parts.gradient)) < 1e-5 * whole.norm)
  })

  it('moves the parameters towards an anchor and keeps the moments', async () => {
    const session = await begin(ROWS)
    await session.pull(new Float32Array(theta.length), 0.25)
    const { theta: drawn, inner } = await session.read()
    session.dispose()
    for (const [i, value] of theta.entries()) assert.ok(Math.abs(drawn[i] - 0.75 * value) < 1e-6)
    assert.deepEqual(inner, { ...freshState(config), m })
  })
})

describe('Evaluation on a GPU', () => {
  /** Computes the loss with programs executed by the CPU, and records the number of rows of each. */
  async function evaluated(microBatch: number): Promise<{ loss: number; rows: number[] }> {
    const model = gpt(config)
    const rows: number[] = []
    const programs: Partial<DevicePrograms> = {
      runtime: await loadRuntime(),
      model,
      microBatch,
      isResident: false,
      evaluation: async (count) => {
        rows.push(count)
        const graph = lowerForWebgpu(await traceEvaluation(model, count))
        return compile(graph, { provider: 'cpu', device: 0, threads: 1, onDevice: false })
      },
    }
    const session = new DeviceInference(programs as DevicePrograms, theta)
    const { loss } = await session.evaluate(batchOf(config, 5, 0))
    session.dispose()
    return { loss, rows }
  }

  it('computes the loss of a whole batch from micro-batches', async () => {
    await openBackend('cpu', 1)
    const whole = await evaluated(Number.POSITIVE_INFINITY)
    const parts = await evaluated(2)
    assert.deepEqual([whole.rows, parts.rows], [[5], [2, 2, 1]])
    assert.ok(Math.abs(parts.loss / whole.loss - 1) < 1e-5)
  })
})
