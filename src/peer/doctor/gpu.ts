// Examines this machine's GPU with every engine that could use it.
import { arch, cpus, release } from 'node:os'
import { packageVersion } from '../../base/node/program-version.js'
import { tryEngine } from '../../training/engine/checks/gpu-check.js'
import { listGpus } from '../../training/engine/gpus.js'
import { providerForGpu } from '../../training/engine/onnx/providers.js'
import { type EngineChoice, loaders } from '../../training/engine/open-engine.js'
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
      tryEngine(loaders[engine], { engine, device, threads }),
    ).catch((error) => problemOf(error, 'send this report'))
    tell({ about: 'gpu-engine', engine, trial })
  }
}
