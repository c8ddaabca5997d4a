// The engine onnx-webgpu on a driver: that of a GPU, or Mesa's lavapipe, named in VK_ICD_FILENAMES.
import assert from 'node:assert/strict'
import type { Tensor } from 'onnxruntime-node'
import type { MakeEngine } from '../../../src/training/engine/checks/self-check.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { deviceOf } from '../../../src/training/engine/onnx/device.js'
import { deviceEngine } from '../../../src/training/engine/onnx/device-engine.js'
import { providerForGpu, requireProvider } from '../../../src/training/engine/onnx/providers.js'
import { loadRuntime, type Runtime } from '../../../src/training/engine/onnx/runtime.js'
import { lowerFor, webgpuFeatures, widensHalves } from '../../../src/training/engine/onnx/targets.js'
import type { Graph, Node } from '../../../src/training/engine/trace/graph.js'
import { trace } from '../../../src/training/engine/trace/trace.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { initialParameters } from '../../../src/training/model/parameters.js'
import { tf } from '../../../src/training/model/tensorflow.js'
import { computesAsCompiled } from '../../e2e/reference/beside-compiled.js'
import { assertWhitens } from '../../protocol/paper/whitening-oracle.js'
import { withOwnCache } from '../../support/own-cache.js'
import { smallDecoders, withAdapters } from '../model/with-adapters.js'
import { assertBatches } from './batched.js'
import {
  agreesWithCpu,
  inSmallParts,
  options,
  packedAdapters,
  useEverything,
  watchSessions,
} from './onnx/on-device.js'
import { assertReplays } from './replayed.js'
import { batchOf, freshState } from './sessions.js'

const isNamed = ['VK_DRIVER_FILES', 'VK_ICD_FILENAMES'].some((name) => process.env[name] !== undefined)

async function requireDriver(this: Mocha.Context): Promise<void> {
  if (!isNamed && providerForGpu() === null) this.skip()
  registerGradients()
  await requireProvider('webgpu', 0)
}

const make: MakeEngine = (model, inner, microBatch) => deviceEngine('webgpu', model, inner, 0, microBatch)

describe('Adapters on WebGPU', () => {
  before(requireDriver)
  withOwnCache()
  inSmallParts()
  const seen = watchSessions()
  const { webgpu: lower } = lowerFor
  afterEach(() => {
    Object.assign(lowerFor, { webgpu: lower })
    webgpuFeatures.hasHalves = undefined
  })

  it('upload their base once, for training, inference, replay and a second engine', async () => {
    const adapters = await packedAdapters(16)
    await useEverything(make, adapters)
    assert.deepEqual([seen.uploadedBytes, seen.withBase.made], [adapters.model.base!.bytes, 0])
  })

  it('find the 16-bit floats of lavapipe', async function () {
    if (!isNamed) this.skip()
    assert.ok(await widensHalves())
  })

  for (const bits of [16, 8, 4] as const)
    for (const hasHalves of [undefined, false])
      it(`train on packed rows as on the CPU, in ${bits} bits${hasHalves === false ? ', without 16-bit floats' : ''}`, async () => {
        webgpuFeatures.hasHalves = hasHalves
        const adapters = await packedAdapters(bits)
        await agreesWithCpu(make, { ...adapters, model: { ...adapters.model, recomputes: bits === 4 } })
      })

  it("are told from the CPU's if a planted mistake drops the scale of their products", async () => {
    const unscaled = ({ attributes: { alpha: _, ...attributes }, ...node }: Node) => ({ ...node, attributes })
    const spoilt = (graph: Graph) => ({ ...graph, nodes: graph.nodes.map(unscaled) })
    Object.assign(lowerFor, { webgpu: (graph: Graph) => spoilt(lower(graph)) })
    await assert.rejects(agreesWithCpu(make, await packedAdapters(16)), /gradient: .* apart/)
  })

  // Together they have every operation of the families.
  for (const family of ['Gemma 3', 'Qwen3.5'])
    it(`train a ${family} as on the CPU`, async () => agreesWithCpu(make, await packedAdapters(16, family)))

  it('replay what the base wrote', () => assertReplays(make, smallDecoders['a Qwen3']))

  it('generate in batches', async () => {
    const { model, theta } = await withAdapters(smallDecoders['a Qwen3'])
    await assertBatches(await make(model, options), model, theta, [5, 11, 4, 8, 6, 9])
  })

  it('take the whitened steps of Muon', () => assertWhitens(make, smallDecoders['a GPT-2'], 4))

  it('pass the self-check, and compute plain rows of a GPT-2 as on the CPU', async () =>
    computesAsCompiled('onnx-webgpu', (await withAdapters(smallDecoders['a GPT-2'])).model))

  it('lose their state with the reason if a buffer is refused, and then train again', async function () {
    // A real GPU may grant these 5 GB.
    if (!isNamed) this.skip()
    const { model, theta, batch } = await packedAdapters(16)
    const begin = async () => (await make(model, options, 2)).train(theta, freshInner(theta.length))
    const first = await begin()
    const expected = await first.step(batch, 1e-3)
    const huge = await trace({ x: { shape: [36_000, 1], dtype: 'float32' } }, ({ x }) => ({
      sum: tf.sum(tf.add(x, tf.reshape(x, [1, -1]))),
    }))
    const x = new (await loadRuntime()).Tensor(new Float32Array(36_000), [36_000, 1])
    const failure = await deviceOf('webgpu', 0)
      .program(huge, [])
      .run({ x }, { sum: null })
      .catch((error) => error)
    assert.match(failure.message, /Too many storage buffers/)
    assert.equal(seen.sessions.size, 0, 'no session keeps the cache of buffers alive')
    await assert.rejects(first.step(batch, 1e-3), (error) => error === failure)
    first.dispose()
    const second = await begin()
    assert.deepEqual(await second.step(batch, 1e-3), expected)
    second.dispose()
  })
})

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
  const config = resolveModel({ preset: 'nano', context: 8, layers: 1 }, 64)
  const theta = initialParameters(config, 1)
  const ROWS = 3
  let engine: Engine
  let runtime: Runtime
  before(async function () {
    await requireDriver.call(this)
    runtime = await loadRuntime()
    engine = await make(gpt(config), options)
  })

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
