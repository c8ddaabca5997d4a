// What skein does for a real GPU, as far as that can be checked without one.
import assert from 'node:assert/strict'
import { Writable } from 'node:stream'
import { gpuEngineCheck } from '../../../src/cli/output/gpu-checks.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { trialSizes, tryEngine } from '../../../src/training/engine/checks/gpu-check.js'
import { listGpus } from '../../../src/training/engine/gpus.js'
import { footprintOf } from '../../../src/training/engine/memory/footprints.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { simplified } from '../../../src/training/engine/onnx/providers.js'
import { type LoadEngine, loaders } from '../../../src/training/engine/open-engine.js'
import { torchInstallationWith } from '../../../src/training/engine/torch/installation.js'
import { writeInPieces } from '../../../src/training/engine/torch/process.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'

describe('The examination of a GPU', () => {
  const sizes = { ...trialSizes, width: 32, hidden: 64, layers: 1, context: 16 }
  const checkOf = async (load: LoadEngine) => {
    const trial = await tryEngine(load, { engine: 'onnx-cuda', device: null, threads: 1 }, sizes)
    return gpuEngineCheck({ about: 'gpu-engine', engine: 'onnx-cuda', trial })
  }

  it('passes an engine that computes as the CPU does, and times both', async () => {
    const { ok, what } = await checkOf(loaders['onnx-cpu'])
    assert.equal(ok, 'pass')
    assert.match(what, /right for a Llama, .*writing; a step takes [\d.]+ ms, and [\d.]+ ms on onnx-cpu$/)
  })

  it('names what an engine gets wrong, even if its self-check does not notice', async () => {
    const { ok, what } = await checkOf(async () => async (model, options, microBatch) => {
      const engine = await hostEngine(model, options, 1, microBatch)
      return { ...engine, infer: (theta) => engine.infer(theta.map((value) => 1.1 * value)) }
    })
    assert.equal(ok, 'fail')
    assert.match(what, /^writing: it differs from the CPU's by 0\.\d+, more than 0\.005$/)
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

  it('gets a PyTorch with CUDA on Windows, and other packages from PyPI', () =>
    assert.match(
      torchInstallationWith(['peft'], 'win32'),
      /install torch --index-url \S+cu130; \S+ install peft;/,
    ))

  it('gets its vectors in pieces, one at a time', async () => {
    const writes: number[][] = []
    const pipe = new Writable({
      writev: (chunks, done) =>
        setImmediate(done, void writes.push(chunks.flatMap(({ chunk }) => [...chunk]))),
    })
    await writeInPieces(pipe, [Uint8Array.of(1, 2, 3), Uint8Array.of(0, 4, 5).subarray(1)], 2)
    assert.deepEqual(writes, [[1, 2], [3], [4, 5]])
  })

  it('is planned with smaller activations in bfloat16', async () => {
    const model = llama(resolveLlama({ preset: 'micro' }, 256))
    const planned = (inBf16: boolean) =>
      footprintOf('torch', { model, options: innerSchema.parse({}), inBf16 }, true).activations(8)
    const share = (await planned(true)) / (await planned(false))
    assert.ok(share > 0.5 && share < 0.75, `${share}`)
  })
})
