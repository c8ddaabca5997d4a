// The engine `torch`: skein's own architectures in its Python trainer, on GPUs or on the CPU.

import { replayUnits } from '../../../protocol/inner/packed-row.js'
import { isLarge } from '../../../protocol/outer/memory.js'
import type { TrainerSetup } from '../../../protocol/ports/trainer.js'
import { type Devices, requirePython, trainerLaunch } from '../../external/launches.js'
import { TrainerProgram } from '../../external/program.js'
import { temporaryFolder } from '../../external/temporary-files.js'
import { scaleOf, targetsOf } from '../../model/adapters/lora.js'
import { NEO_WINDOW, NORM_EPSILON } from '../../model/config.js'
import { familyOf, usesTransformers } from '../../model/families/families.js'
import type { LlamaConfig } from '../../model/families/family.js'
import { llamaNames } from '../../model/llama-sizes.js'
import type { Base, Model } from '../../model/model.js'
import { type InnerOptions, muonPart } from '../../model/muon.js'
import { frequenciesOf } from '../../model/operations/rope-frequencies.js'
import { configJson } from '../../model/pretrained/config.js'
import { type Decoder, HEAD } from '../../model/pretrained/decoder.js'
import type { MakeEngine } from '../checks/self-check.js'
import { LARGE_PRODUCT } from '../checks/trial.js'
import { broken, UnusableEngine } from '../unusable.js'
import { chunkOf, decoderFootprints, headTokens } from './footprint.js'
import { otherBuilds } from './installation.js'
import { type TorchDevice, TorchProcess } from './process.js'
import { sessionsOf } from './sessions.js'

interface TorchChoice extends Pick<TrainerSetup, 'device' | 'threads' | 'folder' | 'interfaces'> {
  readonly devices?: Devices
  /** Refuses to run on the CPU, where other engines do just as well. */
  readonly gpuOnly: boolean
}

/** Whether the user asked for bfloat16; null to leave it to the device. */
function wantsBf16({ SKEIN_TORCH_PRECISION: given = '' }: NodeJS.ProcessEnv): boolean | null {
  const name = given.trim().toLowerCase()
  if (name === '') return null
  if (name === 'bf16' || name === 'fp32') return name === 'bf16'
  const why = `SKEIN_TORCH_PRECISION is ${given}`
  throw new UnusableEngine(
    why,
    `${why}, which is not a supported precision`,
    'set it to bf16 or fp32, or unset it',
  )
}

/** @throws UnusableEngine if PyTorch is missing or does not have the requested device */
export async function openTorch(
  choice: TorchChoice,
  env: NodeJS.ProcessEnv = process.env,
): Promise<MakeEngine> {
  const wanted = wantsBf16(env)
  requirePython('the engine torch needs PyTorch', [], env)
  const { device, devices = device === null ? null : [device], threads, folder = temporaryFolder() } = choice
  const program = await TrainerProgram.start(
    trainerLaunch(null, devices, threads, folder, env, choice.interfaces),
  ).catch(({ message }: Error) => {
    if (!message.includes('NoGpuError')) throw new UnusableEngine(broken.start, message, otherBuilds)
    const why = `found no GPU ${devices}`
    throw new UnusableEngine(why, `PyTorch ${why}`, 'choose another with --device, or omit it')
  })
  program.unref()
  const make = await enginesIn(program, threads, wanted)
  if (!choice.gpuOnly || !make.isOnCpu) return make
  make.discard?.()
  throw new UnusableEngine('found no GPU', 'PyTorch found no GPU', otherBuilds)
}

/** @param inBf16 null to leave it to the device */
export async function enginesIn(
  program: TrainerProgram,
  threads: number,
  inBf16: boolean | null,
): Promise<MakeEngine> {
  const torch = new TorchProcess(program)
  const device = await torch.describe()
  const makerIn = (hasBf16: boolean) => makerOf(torch, { ...device, hasBf16 }, threads)
  const isBf16 = inBf16 ?? device.hasBf16
  return Object.assign(makerIn(isBf16), {
    discard: () => void program.close(),
    isOnCpu: !device.isGpu,
    gpus: { visible: device.gpus, used: program.hello.ranks },
    productSpeed: async () =>
      (await torch.ask<{ flops: number }>({ do: 'speed', size: LARGE_PRODUCT, bf16: isBf16 })).flops,
    ...(isBf16 && { rounding: { exact: makerIn(false), remedy: 'set SKEIN_TORCH_PRECISION=fp32' } }),
  })
}

function makerOf(torch: TorchProcess, device: TorchDevice, threads: number): MakeEngine {
  const { ranks } = torch.program.hello
  return async (model, options, microBatch = Number.POSITIVE_INFINITY) => {
    const decoder = decoderOf(model)
    const own = {
      torch,
      architecture: model,
      microBatch,
      width: decoder.config.width,
      compiles: compiles(model, device),
    }
    return {
      ...(await sessionsOf(own, describeModel(model, options, device.hasBf16))),
      name: 'torch',
      reason: `PyTorch ${device.torch} on ${ranks > 1 ? `${ranks} x ` : ''}${device.name}${device.hasBf16 ? ' in bf16' : ''}`,
      threads: device.isGpu ? 1 : threads,
      footprints: async () => decoderFootprints(model, decoder, muonPart(model, options), device),
    }
  }
}

/**
 * With adapters or conversations, the shapes change from step to step. A processor in float32 spends nearly all its time
 * on products, and for Apple's GPU, the compiler is a prototype.
 */
function compiles({ base, packed, layout }: Model, { free, isGpu, hasBf16 }: TorchDevice): boolean {
  const { SKEIN_TORCH_COMPILE: given = '' } = process.env
  const pays = isLarge(layout.size) && (isGpu ? free !== null : hasBf16)
  return base === undefined && packed === undefined && (given === '' ? pays : given.trim() === '1')
}

function decoderOf({ decoder, kind }: Model): Decoder {
  if (decoder !== undefined) return decoder
  const why = `does not support models of the kind ${kind}`
  throw new UnusableEngine(why, `the engine torch ${why}`, 'use another engine')
}

/** Describes a model for the trainer in Python. @throws UnusableEngine if it does not support the model */
export function describeModel(model: Model, options: InnerOptions, bf16 = false): object {
  const { layout, rowLength, predictions, packed, recomputes, base, vocabulary } = model
  const decoder = decoderOf(model)
  return {
    sizes: {
      ...sizesOf(decoder),
      rowLength,
      predictions,
      slots: packed?.slots ?? null,
      replay: packed?.replay && { ...packed.replay, units: replayUnits },
      recomputes,
      adapters: base && describeAdapters(base, decoder),
      bf16,
      headTokens: headTokens(vocabulary),
    },
    base: base && { ...describeBase(base), bf16 },
    layout: layout.tensors,
    options,
    muon: muonPart(model, options),
  }
}

/** The same for all models on this base, so that the trainer uploads it once. */
const describeBase = ({ path, bytes, tensors }: Base): object => ({
  path,
  size: bytes,
  tensors: tensors.map(({ name, ours, shape, bits, offset, transposed }) => ({
    name: ours.name,
    part: name,
    shape,
    bits,
    offset,
    transposed,
  })),
})

const describeAdapters = ({ adapter }: Base, decoder: Decoder): object =>
  Object.fromEntries(
    targetsOf(decoder, adapter).map(({ weight, a, b }) => [weight.name, { a, b, scale: scaleOf(adapter) }]),
  )

/** For python/skein/trainer/family.py. */
function describeFamily(config: LlamaConfig): object {
  const tensors = llamaNames(config).counterparts.filter(({ name }) => name !== HEAD)
  return {
    config: configJson({ kind: 'llama', config }),
    tensors: tensors.map(({ ours, ...tensor }) => ({ ...tensor, parameter: ours.name })),
    logitScale: familyOf(config).scales?.(config).logits ?? 1,
    chunk: chunkOf(config),
  }
}

function sizesOf(decoder: Decoder): object {
  const { kind, config } = decoder
  const { layers, heads, headSize, context } = config
  const common = { layers, heads, headSize, context }
  const scale = 1 / Math.sqrt(headSize)
  if (kind === 'gpt') {
    const isNeo = config.family === 'gpt-neo'
    const attention = { keyHeads: heads, frequencies: null, scale: isNeo ? 1 : scale }
    return { ...common, ...attention, window: isNeo ? NEO_WINDOW : null, epsilon: NORM_EPSILON }
  }
  if (usesTransformers(decoder)) return { context, family: describeFamily(config) }
  const { keyHeads, epsilon } = config
  return { ...common, keyHeads, frequencies: frequenciesOf(config), scale, window: null, epsilon }
}
