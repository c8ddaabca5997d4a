// What skein does for a real GPU, as far as that can be checked without one.

import assert from 'node:assert/strict'
import { gpuEngineCheck } from '../../../src/cli/output/doctor-checks.js'
import { tryWithBase } from '../../../src/peer/doctor/doctor.js'
import { listsOf } from '../../../src/protocol/inner/packed-row.js'
import { trialModel, trialSizes } from '../../../src/training/engine/checks/gpu-check.js'
import { listGpus } from '../../../src/training/engine/gpus.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { simplified } from '../../../src/training/engine/onnx/providers.js'
import { type LoadEngine, loaders } from '../../../src/training/engine/open-engine.js'
import { withOwnCache } from '../../support/own-cache.js'

describe('The examination of a GPU', () => {
  withOwnCache()
  const sizes = { ...trialSizes, width: 32, hidden: 64, layers: 1, context: 16 }
  const checkOf = async (load: LoadEngine) => {
    const trial = await tryWithBase(
      load,
      { engine: 'onnx-cuda', device: null, threads: 1 },
      trialModel(sizes),
    )
    return gpuEngineCheck({ about: 'gpu-engine', engine: 'onnx-cuda', trial })
  }

  it('passes an engine that computes as the CPU does, and times both', async () => {
    const { ok, what } = await checkOf(loaders['onnx-cpu'])
    assert.equal(ok, 'pass')
    assert.match(
      what,
      /correct for adapters, writing for replay, the gradient of replay, a Llama, .*writing; .* planned, .*; a step takes [\d.]+ ms, and [\d.]+ ms on onnx-cpu$/,
    )
  })

  it('notices a mistake that only adapters show', async () => {
    const { what } = await checkOf(async () => async (model, options, microBatch) => {
      const engine = await hostEngine(model, options, 1, microBatch)
      if (model.base === undefined) return engine
      return {
        ...engine,
        train: (theta, inner) =>
          engine.train(
            theta.map((value) => 1.1 * value),
            inner,
          ),
      }
    })
    assert.match(what, /^adapters: it differs from the CPU's by [^;]*; the gradient of replay: [^;]*$/)
  })

  it('names what an engine gets wrong in writing and in replay, even if its self-check does not notice', async () => {
    const { ok, what } = await checkOf(async () => async (model, options, microBatch) => {
      const engine = await hostEngine(model, options, 1, microBatch)
      const { packed } = model
      return {
        ...engine,
        infer: (theta) => engine.infer(theta.map((value) => 1.1 * value)),
        readBase: () => Promise.reject(new Error('no kernel')),
        train: (theta, inner) => {
          const session = engine.train(theta, inner)
          const gradient = session.gradient.bind(session)
          session.gradient = (tokens) => {
            const row = tokens.slice()
            if (packed !== undefined) listsOf(row, packed).weights.fill(0)
            return gradient(row)
          }
          return session
        },
      }
    })
    assert.equal(ok, 'fail')
    assert.match(
      what,
      /^writing for replay: no kernel; the gradient of replay: it differs [^;]*; writing: it differs from the CPU's by 0\.\d+, more than 0\.005$/,
    )
  })

  it('warns if a step takes more memory than planned', async () => {
    const { ok, what } = await checkOf(async () => async (model, options, microBatch) => ({
      ...(await hostEngine(model, options, 1, microBatch)),
      peakBytes: async () => 900e6,
    }))
    assert.equal(ok, 'warn')
    assert.match(what, /MB of memory planned, 900 MB used/)
  })

  it("lists NVIDIA's with their driver", () =>
    assert.equal(
      listGpus(() => 'A, 24564 MiB, 580.95\nB, 8192 MiB, 580.95\n'),
      'A, 24564 MiB, driver 580.95; B, 8192 MiB, driver 580.95',
    ))
})

describe('The first real GPU', () => {
  it('is told which library of CUDA it lacks', () => {
    const failed = (name: string) =>
      simplified(
        new Error(
          `Failed to load library libonnxruntime_providers_cuda.so with error: ${name}: cannot open shared object file`,
        ),
      )
    assert.match(
      failed('libcublasLt.so.13').message,
      /needs CUDA 13 and cuDNN 9, but finds no libcublasLt\.so\.13$/,
    )
    assert.equal(failed('libonnxruntime_providers_shared.so').why, 'not installed')
  })
})
