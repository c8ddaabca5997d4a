// Opens the requested engine, or the fastest one that works on this machine.

import { shipped } from '../../base/shipped-files.js'
import { UserError } from '../../base/user-error.js'
import type { IdleGpu, TrainerSetup } from '../../protocol/ports/trainer.js'
import { type Devices, requirePython } from '../external/launches.js'
import { usesTransformers } from '../model/families/families.js'
import type { Model } from '../model/model.js'
import type { InnerOptions } from '../model/muon.js'
import { familyCheck, type MakeEngine, selfCheck } from './checks/self-check.js'
import { isLargeModel, LARGE_PRODUCT, stepTime } from './checks/trial.js'
import { type BackendName, openBackend } from './eager/backends.js'
import { eagerEngine } from './eager/eager.js'
import type { Engine } from './engine.js'
import { emptiestGpu, numberLikeDriver, unusedGpusAdvice } from './gpus.js'
import { registerGradients } from './gradients.js'
import { int8Checks, openWithInt8 } from './int8/choice.js'
import { thisMachine } from './memory/available-memory.js'
import { footprintsOf, validationBytes } from './memory/footprints.js'
import { planned } from './memory/planned-engine.js'
import {
  checkDevice,
  type EngineName,
  parseEngineName,
  takesDevice,
  validatesBetweenRounds,
} from './names.js'
import { deviceOf } from './onnx/device.js'
import { deviceEngine } from './onnx/device-engine.js'
import { hostEngine } from './onnx/host-engine.js'
import {
  gigaflops,
  NO_GPU,
  productSpeed,
  providerForGpu,
  refuseEmulation,
  requireProvider,
} from './onnx/providers.js'
import { otherBuilds } from './torch/installation.js'
import { openTorch } from './torch/torch-engine.js'
import { FailedSelfCheck, FailedTrial, isBroken, UnusableEngine } from './unusable.js'

/** What the user requested. */
export interface EngineChoice extends Pick<TrainerSetup, 'folder' | 'interfaces'> {
  readonly devices?: Devices
  /** One of engineNames. */
  readonly engine: string
  /** Index of one of several GPUs; null if none was requested. */
  readonly device: number | null
  readonly threads: number
}

/** What the engine will train. */
export interface Work
  extends Pick<
    TrainerSetup,
    'maxMemory' | 'beside' | 'onlyReads' | 'hasJoined' | 'localPeers' | 'int8' | 'limitsOnlyCpu'
  > {
  readonly model: Model
  readonly options: InnerOptions
  /** Rows in a batch. */
  readonly batch: number
  /** Maximum number of rows processed at once. */
  readonly microBatch?: number
}

type ConcreteName = Exclude<EngineName, 'auto'>

/** Loads an engine's libraries. @throws UserError that says what is missing and how to install it */
export type LoadEngine = (choice: EngineChoice) => Promise<MakeEngine>

export type Loaders = Readonly<Record<ConcreteName, LoadEngine>>

export const loaders: Loaders = {
  'onnx-cpu': ({ threads }) => {
    return Promise.resolve((model, options, microBatch) => hostEngine(model, options, threads, microBatch))
  },
  'onnx-webgpu': async ({ engine }) => {
    if (engine !== 'auto') return onGpu('webgpu', null)
    if (providerForGpu() === null) throw new UserError('engine', 'no GPU found', "install the GPU's driver")
    const make = await onGpu('webgpu', null)
    await refuseEmulation()
    return make
  },
  'onnx-cuda': ({ device }) => onGpu('cuda', device ?? emptiestGpu()?.index ?? null),
  tensorflow: ({ threads, device }) => onBackend('tensorflow', threads, device),
  torch: async ({ engine, ...choice }) => {
    // PyTorch takes seconds to start. Without a visible GPU, `auto` tries it only if SKEIN_PYTHON is set.
    const isNamed = process.env.SKEIN_PYTHON !== undefined
    const isForGpu = engine === 'auto' && !isNamed
    if (isForGpu && providerForGpu() === null)
      throw new UnusableEngine(NO_GPU, `PyTorch ${NO_GPU}`, 'choose another with --engine')
    return openTorch({ ...choice, gpuOnly: isForGpu })
  },
  wasm: ({ threads }) => onBackend('wasm', threads),
  cpu: ({ threads }) => onBackend('cpu', threads),
}

async function onGpu(provider: 'webgpu' | 'cuda', device: number | null): Promise<MakeEngine> {
  if (device !== null) numberLikeDriver()
  await requireProvider(provider, device ?? 0)
  const make: MakeEngine = (model, options, microBatch) =>
    deviceEngine(provider, model, options, device ?? 0, microBatch)
  return Object.assign(make, {
    device,
    release: () => deviceOf(provider, device ?? 0).release(),
    productSpeed: () => productSpeed(provider, device ?? 0, LARGE_PRODUCT, 3),
  })
}

async function onBackend(
  name: BackendName,
  threads: number,
  device: number | null = null,
): Promise<MakeEngine> {
  const backend = await openBackend(name, threads, device)
  const make: MakeEngine = (model, options, microBatch) => eagerEngine(backend, model, options, microBatch)
  return Object.assign(make, { isOnCpu: backend.free === undefined })
}

/** Engines that use a GPU if the machine has one, the best for large models first. */
const mayUseGpu: readonly string[] = ['torch', 'onnx-cuda', 'onnx-webgpu']

const isOnGpu = ({ name, make }: { readonly name: string; readonly make: MakeEngine }): boolean =>
  mayUseGpu.includes(name) ? !make.isOnCpu : make.isOnCpu === false

const isGroup = ({ make }: Candidate): boolean => (make.gpus?.used ?? 1) > 1

/** Engines that need a self-check, because their drivers and libraries differ between machines. */
const fastEngines = [
  'onnx-cuda',
  'onnx-webgpu',
  'torch',
  'onnx-cpu',
  'tensorflow',
] as const satisfies ConcreteName[]

/**
 * With `devices: 'all'` or large steps, PyTorch trains on all GPUs if it finds several. Any other machine chooses as it would without.
 *
 * @param load loads the engines; a parameter so that tests need none of them installed
 * @param gpu the provider that would use this machine's GPU; null if there is no GPU
 * @throws UserError if the name is unknown, or the requested engine is missing or gives wrong results
 */
export async function openEngine(
  choice: EngineChoice,
  work: Work,
  load: Loaders = loaders,
  gpu = providerForGpu(),
): Promise<Engine> {
  return (await chooseEngine({ choice, work, load, gpu, checks: int8Checks })).open(work)
}

/** What an engine is wanted for, and what this machine offers. */
interface Search {
  readonly choice: EngineChoice
  readonly work: Work
  readonly load: Loaders
  readonly gpu: ReturnType<typeof providerForGpu>
  readonly checks: typeof int8Checks
}

interface Chosen {
  readonly make: MakeEngine
  /** Makes the engine. That takes no time, as programs are compiled when they are first needed. */
  readonly open: (work: Work) => Promise<Engine>
}

/** A step of so many operations is worth dividing among GPUs. One of them takes tens of milliseconds for it. */
const MANY_GPUS_OPERATIONS = 1e13

/** Several peers on one machine get a GPU each. */
const needsAllGpus = (
  { device, devices }: EngineChoice,
  { model, batch, onlyReads, localPeers = 1 }: Work,
): boolean =>
  device === null &&
  devices === undefined &&
  !onlyReads &&
  localPeers === 1 &&
  model.operations * batch >= MANY_GPUS_OPERATIONS

async function chooseEngine(given: Search): Promise<Chosen> {
  registerGradients()
  const { choice: asked, work, load } = given
  const choice = needsAllGpus(asked, work) ? { ...asked, devices: 'idle' as const } : asked
  const search = { ...given, choice }
  const name = Array.isArray(choice.devices) ? 'torch' : parseEngineName(choice.engine)
  checkDevice(name, choice.device)
  if (name === 'auto') return chooseFastest(search)
  const make = fastEngines.some((fast) => fast === name)
    ? await checked(name, search)
    : await load[name](choice)
  const advice = aboutUnusedGpus(choice, work, { name, make }, null)
  return { make, open: async (asked) => ({ ...(await made(make, asked, 'requested')), advice }) }
}

/** Advice if an engine trains on one of several GPUs, unless the user chose that one. */
function aboutUnusedGpus(
  { device, devices }: EngineChoice,
  { model, onlyReads }: Work,
  chosen: Candidate,
  torchRemedy: string | null,
): string | undefined {
  const isChosen = device !== null || Array.isArray(devices)
  // Only PyTorch trains on several, and it has only decoders.
  if (isChosen || onlyReads || model.decoder === undefined || !isOnGpu(chosen) || isGroup(chosen))
    return undefined
  const count = emptiestGpu()?.count ?? chosen.make.gpus?.visible ?? 1
  return count > 1 ? unusedGpusAdvice(count, torchRemedy) : undefined
}

/** @throws UserError if the engine is missing or gives wrong results */
async function checked(name: ConcreteName, { choice, work, load }: Search): Promise<MakeEngine> {
  const { model, options } = work
  const make = await load[name](choice)
  try {
    const { decoder, packed } = model
    await selfCheck(name, make, model.kind, options.method, packed !== undefined)
    if (name !== 'onnx-cpu' && decoder?.kind === 'llama' && usesTransformers(decoder)) {
      const { variant } = decoder.config
      if (name === 'torch')
        requirePython(`the engine torch needs transformers for a ${variant}`, ['transformers'])
      await familyCheck(name, make, await load.wasm({ ...choice, threads: 1 }), variant, packed !== undefined)
    }
    return make
  } catch (error) {
    make.discard?.()
    throw error
  }
}

/** An engine that passed its self-check. */
interface Candidate {
  readonly name: ConcreteName
  readonly make: MakeEngine
}

/** Records why an engine is not used. */
type RuleOut = (name: ConcreteName, error: Error) => void

async function chooseFastest(search: Search): Promise<Chosen> {
  const { choice, work, load, gpu } = search
  const ruledOut: string[] = []
  let isAnyBroken = false
  let idleGpu: IdleGpu | undefined
  let torchRemedy: string | null = null
  const ruleOut: RuleOut = (name, error) => {
    ruledOut.push(`${name} (${shortReason(error)})`)
    isAnyBroken ||= isBroken(error)
    const isUninstalled = error instanceof UnusableEngine && !(error instanceof FailedSelfCheck)
    if (name === 'torch' && isUninstalled && work.model.decoder !== undefined) torchRemedy = error.remedy
    // Only Linux shows its GPUs beforehand. Elsewhere this error is how we learn that there is none.
    const isNone = process.platform !== 'linux' && error instanceof UnusableEngine && error.why === NO_GPU
    if (name !== `onnx-${gpu}` || isNone) return
    const remedy = error instanceof UserError ? error.remedy : `run with --engine ${name} to see why`
    idleGpu = { engine: name, why: shortReason(error), remedy }
  }
  const candidates = await findCandidates(search, ruleOut)
  if (candidates.some(({ name, make }) => name === 'torch' && make.isOnCpu)) torchRemedy = otherBuilds
  const slower = await slowerThanCpu(candidates, search)
  for (const [{ name }, why] of slower) ruledOut.push(`${name} (${why})`)
  const left = candidates.filter((one) => !slower.has(one))
  const chosen = (await fastestOf(left, work, ruleOut)) ?? (await lastResort(choice, load, ruledOut))
  const { make, why } = chosen
  for (const one of candidates) if (one.make !== make) one.make.discard?.()
  const others = ruledOut.length > 0 ? [`ruled out: ${ruledOut.join(', ')}`] : []
  const isSlow = isOnGpu(chosen) && torchRemedy !== null && isLargeModel(work.model)
  const advice =
    aboutUnusedGpus(choice, work, chosen, torchRemedy) ??
    (isSlow
      ? `PyTorch probably trains a model of this size faster than ${chosen.name}. To use it, ${torchRemedy}.`
      : undefined)
  const open = async (asked: Work) => {
    const built = await made(make, asked, why, ...others)
    // Missing engines are normal, but broken ones are not. A GPU that cannot be used also has a warning of its own.
    const remarks = [...(built.remarks ?? []), ...(isAnyBroken || chosen.name === 'wasm' ? others : [])]
    const engine = { ...built, remarks }
    // A different engine may use the GPU just as well.
    if (engine.isOnGpu || idleGpu === undefined) return { ...engine, advice }
    const other = torchRemedy === null ? '' : `; or, to use PyTorch, ${torchRemedy}`
    return { ...engine, idleGpu: { ...idleGpu, remedy: idleGpu.remedy + other } }
  }
  return { make, open }
}

const shortReason = (error: Error): string =>
  (error instanceof UnusableEngine ? error.why : error.message).split('\n')[0]

async function findCandidates(search: Search, ruleOut: RuleOut): Promise<Candidate[]> {
  const { choice, gpu } = search
  const candidates: Candidate[] = []
  for (const name of fastEngines) {
    try {
      if (!takesDevice(name, choice.device)) throw new Error(`cannot select GPU ${choice.device}`)
      if (name === 'tensorflow') refuseUnneeded(candidates, gpu !== null)
      candidates.push({ name, make: await checked(name, search) })
    } catch (error) {
      ruleOut(name, error as Error)
    }
  }
  return candidates
}

/**
 * TensorFlow keeps the GPU memory it has allocated until the process ends, and on the CPU other engines are
 * faster. So it is loaded last, and only if it may be chosen.
 */
function refuseUnneeded(candidates: readonly Candidate[], hasGpu: boolean): void {
  if (candidates.length === 0) return
  if (!hasGpu) throw new Error(NO_GPU)
  if (candidates.some(isOnGpu)) throw new Error('not needed')
}

/**
 * The engines whose GPU multiplies more slowly than the CPU, as an integrated one may, with the figures. A trial step
 * would not show it: a large model has none, and it runs without int8.
 */
async function slowerThanCpu(candidates: readonly Candidate[], { choice, work, checks }: Search) {
  const { model, int8 } = work
  const slower = new Map<Candidate, string>()
  const onGpu = candidates.filter((one) => isOnGpu(one) && !isGroup(one) && one.make.productSpeed)
  if (onGpu.length === 0 || !candidates.some(({ name }) => name === 'onnx-cpu')) return slower
  const mayUseInt8 = int8 && checks.isLargeEnough(model) && (await checks.exactRange()) !== null
  if (!mayUseInt8 && !isLargeModel(model)) return slower
  const speeds = await checks.productSpeeds(choice.threads)
  const cpu = Math.max(speeds.float32, mayUseInt8 ? speeds.int8 : 0)
  for (const one of onGpu) {
    const why = await one.make.productSpeed!().then(
      (speed) => speed < cpu && `slower than the CPU: ${gigaflops(speed)} against ${gigaflops(cpu)}`,
      (error: Error) => `failed a large product: ${shortReason(error)}`,
    )
    if (why) slower.set(one, why)
  }
  return slower
}

/** Returns the only candidate, or the fastest in a trial step if there are several. */
async function fastestOf(candidates: readonly Candidate[], work: Work, ruleOut: RuleOut) {
  if (candidates.length === 0) return null
  if (candidates.length === 1) return { ...candidates[0], why: 'passed its self-check' }
  const group = candidates.find(isGroup)
  if (group && work.model.decoder !== undefined) return { ...group, why: 'passed its self-check on all GPUs' }
  const onGpu = mayUseGpu.flatMap((name) => candidates.filter((one) => one.name === name && isOnGpu(one)))
  if (onGpu.length > 0 && isLargeModel(work.model))
    return { ...onGpu[0], why: 'passed its self-check on the GPU' }
  const timed = await byTime(candidates, work, ruleOut)
  if (timed.length === 0) return null
  const figures = timed.map(({ name, ms }) => `${name} ${Number(ms.toPrecision(2))} ms`)
  return { ...timed[0], why: `the fastest in a trial step (${figures.join(', ')})` }
}

/** Sorts engines by the time of a trial step, fastest first. Those that fail it are ruled out. */
async function byTime(candidates: readonly Candidate[], { model, options, batch }: Work, ruleOut: RuleOut) {
  const timed: (Candidate & { readonly ms: number })[] = []
  // Starts with the last engines, which work on most machines: an emulated GPU then loses at its first step.
  for (const { name, make } of [...candidates].reverse()) {
    try {
      const best = Math.min(...timed.map(({ ms }) => ms))
      timed.push({ name, make, ms: await stepTime(make, model, options, batch, best) })
    } catch (error) {
      // A mistake in the model fails on every engine.
      if (error instanceof UserError && error.kind === 'config') throw error
      const why = `failed a trial step: ${(error as Error).message}`
      ruleOut(name, error instanceof UserError ? error : new FailedTrial(why))
    }
    await make.release?.()
  }
  return timed.sort((one, other) => one.ms - other.ms)
}

async function lastResort(choice: EngineChoice, load: Loaders, ruledOut: readonly string[]) {
  if (choice.device === null)
    return { name: 'wasm' as const, make: await load.wasm(choice), why: 'works everywhere' }
  throw new UserError(
    'engine',
    `no engine can use GPU ${choice.device}: ${ruledOut.join(', ')}`,
    `omit --device, or install an engine that can use it (see ${shipped('docs/hardware.md')})`,
  )
}

/** Makes the engine and adds the reasons why it was chosen. */
async function made(
  make: MakeEngine,
  work: Work,
  why: string,
  ...others: readonly string[]
): Promise<Engine> {
  const { model, options, batch, microBatch = batch } = work
  // Parts of two batches may need a row more than a whole one.
  const hasParts = microBatch < batch || options.split
  // `eval` and `sample` give the same results on every device.
  const maker = (work.onlyReads && make.rounding?.exact) || make
  const engine = await maker(model, options, hasParts ? Math.min(microBatch, batch) : undefined)
  const own = engine.reason === '' ? [] : [engine.reason]
  return {
    ...engine,
    isOnGpu: isOnGpu({ name: engine.name, make }) || engine.free !== undefined,
    reason: [why, ...own, ...others].join('; '),
    remarks: own,
  }
}

/**
 * Opens an engine that trains within the memory that there is. If that cannot be, it throws when training is requested.
 *
 * @throws UserError as `openEngine` does
 */
export async function openPlanned(
  choice: EngineChoice,
  work: Work,
  load = loaders,
  gpu = providerForGpu(),
  machine = thisMachine,
  checks = int8Checks,
): Promise<Engine> {
  const chosen = await chooseEngine({ choice, work, load, gpu, checks })
  const { name, free } = await chosen.open(work)
  const { model, options, batch, microBatch = batch, beside, onlyReads } = work
  const hasSecond = beside?.state !== undefined && !onlyReads && !validatesBetweenRounds(name)
  const second = hasSecond && {
    beside: { ...beside, validation: await validationBytes(model, Math.min(batch, microBatch)) },
  }
  const open = ({ int8: file, trainsInInt8 }: Pick<Model, 'int8' | 'trainsInInt8'> = {}) =>
    planned(
      async ({ microBatch, recomputes, int8 }) => ({
        footprints: async () =>
          footprintsOf(name, { model: { ...model, int8: file }, options }, free !== undefined),
        ...(await chosen.open({
          ...work,
          model: { ...model, recomputes, trainsInInt8, int8: int8 || onlyReads ? file : undefined },
          microBatch,
        })),
      }),
      { ...work, ...second, device: chosen.make.device ?? choice.device },
      machine,
    )
  return work.int8 && name === 'onnx-cpu'
    ? openWithInt8({ model, threads: choice.threads, batch, onlyReads }, open, checks)
    : open()
}
