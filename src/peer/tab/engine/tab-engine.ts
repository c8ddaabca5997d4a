// The engine of a tab: runs the compiled step on the GPU if the browser offers one, otherwise in WebAssembly.

import { type MakeEngine, selfCheck } from '../../../training/engine/checks/self-check.js'
import { stepTime } from '../../../training/engine/checks/trial.js'
import type { Engine } from '../../../training/engine/engine.js'
import { registerGradients } from '../../../training/engine/gradients.js'
import { deviceEngine } from '../../../training/engine/onnx/device-engine.js'
import { refuseEmulation } from '../../../training/engine/onnx/providers.js'
import type { EngineChoice, Work } from '../../../training/engine/open-engine.js'
import { reasonOf } from '../../runtime/reason.js'
import { hasGpu } from './has-gpu.js'
import { memory, threads } from './limits.js'
import { tabPlan } from './tab-memory.js'

type Kind = 'webgpu' | 'wasm'

const providerOf = { webgpu: 'webgpu', wasm: 'cpu' } as const

/** @throws Error if neither works */
export async function openTabEngine({ engine: asked }: EngineChoice, work: Work): Promise<Engine> {
  registerGradients()
  const { kind, reason } = asked === 'auto' ? await kindFor(work) : { kind: kindOf(asked), reason: '' }
  const engine = await engineOf(kind, work)
  return Object.assign(engine, { reason, threads: kind === 'wasm' ? threads : 1 })
}

/** The kind for an engine that is named, which happens when another engine has failed. */
const kindOf = (engine: string): Kind => (engine === 'onnx-webgpu' ? 'webgpu' : 'wasm')

interface Chosen {
  readonly kind: Kind
  readonly reason: string
}

async function kindFor({ model, options, batch }: Work): Promise<Chosen> {
  if (!('gpu' in navigator))
    return {
      kind: 'wasm',
      reason: isSecureContext
        ? 'this browser does not let pages use a GPU'
        : 'browsers let pages use the GPU only over https: ask for a link that begins with it (skein up --link-at)',
    }
  if (!(await hasGpu())) return { kind: 'wasm', reason: 'this browser found no GPU that pages may use' }
  try {
    await refuseEmulation()
    await selfCheck('WebGPU', makerOf('webgpu'), model.kind, options.method)
    return await fasterOf({ model, options, batch })
  } catch (error) {
    return { kind: 'wasm', reason: `the GPU does not work here: ${reasonOf(error)}` }
  }
}

const makerOf =
  (kind: Kind): MakeEngine =>
  (model, options, microBatch) =>
    deviceEngine(providerOf[kind], model, options, 0, microBatch)

/** Small models are often faster on the CPU than on the GPU. */
async function fasterOf({ model, options, batch }: Work): Promise<Chosen> {
  const onProcessor = await stepTime(makerOf('wasm'), model, options, batch, Number.POSITIVE_INFINITY)
  const onGpu = await stepTime(makerOf('webgpu'), model, options, batch, onProcessor)
  const [gpu, processor] = [onGpu, onProcessor].map((ms) => `${Number(ms.toPrecision(2))} ms`)
  return {
    kind: onGpu < onProcessor ? 'webgpu' : 'wasm',
    reason: `faster in a trial step (GPU ${gpu}, processor ${processor})`,
  }
}

async function engineOf(kind: Kind, work: Work): Promise<Engine> {
  const { model, options } = work
  const provider = providerOf[kind]
  const plan = work.onlyReads ? null : await tabPlan(`onnx-${kind}`, work, memory)
  const planned = { ...model, recomputes: plan?.recomputes }
  const engine = await deviceEngine(provider, planned, options, 0, plan?.microBatch)
  return Object.assign(engine, { name: `onnx-${kind}`, memory: plan ?? undefined })
}
