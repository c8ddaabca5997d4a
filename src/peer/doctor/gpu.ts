// Examines this machine's GPU with every engine that could use it.

import { rm } from 'node:fs/promises'
import { arch, cpus, release } from 'node:os'
import { packageVersion } from '../../base/node/program-version.js'
import { adapterSchema } from '../../protocol/swarmfile/adapter-schema.js'
import { trialModel, tryEngine } from '../../training/engine/checks/gpu-check.js'
import { listGpus } from '../../training/engine/gpus.js'
import { providerForGpu } from '../../training/engine/onnx/providers.js'
import { type EngineChoice, type LoadEngine, loaders } from '../../training/engine/open-engine.js'
import { lazy, toPretrained } from '../../training/model/pretrained/tensors.js'
import { cachedBase, writeBase } from '../pretrained/base-file.js'
import { type OnFact, problemOf, type WithProgress } from './facts.js'

/** TensorFlow comes last, as it never frees the GPU's memory. */
const engines = ['torch', 'onnx-cuda', 'onnx-webgpu', 'tensorflow'] as const

/** Without a visible GPU, only an engine that is asked for by name is tried. */
export async function examineGpu(
  { engine: asked, device, threads }: EngineChoice,
  tell: OnFact,
  watch: WithProgress,
) {
  const hasGpu = providerForGpu() !== null
  const system = `skein ${packageVersion()}, Node ${process.versions.node}, ${process.platform} ${release()} on ${arch()}, ${cpus()[0]?.model.trim()}`
  tell({ about: 'gpu-machine', system, hasGpu, nvidia: listGpus() })
  for (const engine of engines.filter((name) => name === asked || (asked === 'auto' && hasGpu))) {
    const trial = await watch(`trying ${engine}`, () =>
      tryWithBase(loaders[engine], { engine, device, threads }),
    ).catch((error) => problemOf(error, 'send this report'))
    tell({ about: 'gpu-engine', engine, trial })
  }
}

export async function tryWithBase(load: LoadEngine, choice: EngineChoice, model = trialModel()) {
  const adapter = adapterSchema.parse({})
  const tensors = toPretrained(model.initial(1), model.decoder).map(lazy)
  const base = cachedBase(await writeBase(tensors, model.decoder, adapter.baseBits))
  // Windows keeps a file that an engine has mapped. The next examination writes the same one.
  return tryEngine(load, choice, model, { adapter, base }).finally(() => rm(base).catch(() => {}))
}
