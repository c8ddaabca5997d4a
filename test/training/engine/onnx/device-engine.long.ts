// The GPU engine, with the CPU in place of a device. webgpu.long.ts has the tests that need a driver.

import assert from 'node:assert/strict'
import { innerSchema } from '../../../../src/protocol/swarmfile/inner-schema.js'
import { norm, subtract } from '../../../../src/protocol/vectors/vector.js'
import type { MakeEngine } from '../../../../src/training/engine/checks/self-check.js'
import { openBackend } from '../../../../src/training/engine/eager/backends.js'
import { registerGradients } from '../../../../src/training/engine/gradients.js'
import { deviceOf } from '../../../../src/training/engine/onnx/device.js'
import { DeviceInference, deviceEngine } from '../../../../src/training/engine/onnx/device-engine.js'
import { DevicePrograms } from '../../../../src/training/engine/onnx/device-programs.js'
import { DeviceTraining } from '../../../../src/training/engine/onnx/device-training.js'
import { lowerForWebgpu } from '../../../../src/training/engine/onnx/lower-gpu.js'
import { traceEvaluation } from '../../../../src/training/engine/onnx/programs.js'
import { compile, loadRuntime } from '../../../../src/training/engine/onnx/runtime.js'
import { resolveModel } from '../../../../src/training/model/config.js'
import { gpt } from '../../../../src/training/model/gpt.js'
import { initialParameters } from '../../../../src/training/model/parameters.js'
import { withOwnCache } from '../../../support/own-cache.js'
import { smallDecoders } from '../../model/with-adapters.js'
import { assertReplays } from '../replayed.js'
import { batchOf, freshState } from '../sessions.js'
import { agreesWithCpu, inSmallParts, packedAdapters, useEverything, watchSessions } from './on-device.js'

const config = resolveModel({ preset: 'nano', context: 8, layers: 1 }, 64)
const theta = initialParameters(config, 1)
const ROWS = 3

describe('Training on a GPU, with its programs executed by the CPU,', () => {
  const m = theta.map((_, i) => i)
  const begin = async (microBatch: number) => {
    await openBackend('cpu', 1)
    const model = gpt(config)
    const options = innerSchema.parse({})
    const programs = new DevicePrograms(await loadRuntime(), 'cpu', 0, model, options, microBatch)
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

describe('Adapters on CUDA, with its programs executed by the CPU,', () => {
  const make: MakeEngine = (model, inner, microBatch) => deviceEngine('cuda', model, inner, 0, microBatch)
  withOwnCache()
  inSmallParts()
  before(registerGradients)
  const seen = watchSessions({ executionProviders: ['cpu'] })
  afterEach(() => deviceOf('cuda', 0).release())

  for (const [bits, name] of [
    [16, 'a GPT-2'],
    [8, 'a Qwen3'],
    [4, 'a Llama with a head of its own'],
  ] as const)
    it(`train ${name} in ${bits} bits as the CPU's engine does`, async () => {
      await agreesWithCpu(make, await packedAdapters(bits, name))
      assert.equal(seen.withBase.made, 3, 'one session each trains, evaluates and reads, whatever the sizes')
    })

  it('replay what the base wrote', () => assertReplays(make, smallDecoders['a Qwen3']))

  it('never have two sessions with a base, whatever runs between two steps', async () => {
    await useEverything(make, await packedAdapters(16))
    assert.equal(seen.withBase.mostAtOnce, 1)
  })
})

describe('Evaluation on a GPU', () => {
  /** Computes the loss with programs executed by the CPU, and records the number of rows of each. */
  async function evaluated(microBatch: number): Promise<{ loss: number; rows: number[] }> {
    const model = gpt(config)
    const rows: number[] = []
    const programs = new DevicePrograms(
      await loadRuntime(),
      'cpu',
      0,
      model,
      innerSchema.parse({}),
      microBatch,
    )
    programs.evaluation = async (count) => {
      rows.push(count)
      const graph = lowerForWebgpu(await traceEvaluation(model, count))
      return compile(graph, { provider: 'cpu', device: 0, threads: 1, onDevice: false })
    }
    const session = new DeviceInference(programs, theta)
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
