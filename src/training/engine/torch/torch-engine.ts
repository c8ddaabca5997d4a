// The engine `torch`: PyTorch in a separate process, on the GPU it finds or on the CPU.

import { replayUnits } from '../../../protocol/inner/packed-row.js'
import type { BatchSettings } from '../../../protocol/inner/round-plan.js'
import type { InnerState } from '../../../protocol/ports/trainer.js'
import { scaleOf, targetsOf } from '../../model/adapters/lora.js'
import { NEO_WINDOW, NORM_EPSILON } from '../../model/config.js'
import type { Base, Model } from '../../model/model.js'
import { type InnerOptions, muonPart } from '../../model/muon.js'
import { scaledFrequency } from '../../model/operations/rope-frequencies.js'
import type { Decoder } from '../../model/pretrained/decoder.js'
import type { MakeEngine } from '../checks/self-check.js'
import type {
  BaseSession,
  Engine,
  Gradient,
  InferenceSession,
  Measures,
  StepMetrics,
  TrainingSession,
} from '../engine.js'
import { microBatchSizes } from '../memory/micro-batches.js'
import { UnusableEngine } from '../unusable.js'
import { pythonOf, torchInstallation } from './installation.js'
import { type Answer, TorchProcess } from './process.js'

/** The user's options for this engine. */
interface TorchChoice {
  readonly device: number | null
  readonly threads: number
  /** Refuses to run on the CPU, where other engines do just as well. */
  readonly gpuOnly: boolean
}

/** What the Python process reports when it starts. */
interface TorchInfo {
  readonly torch: string
  readonly device: string
  readonly onGpu: boolean
  /** Free GPU memory in bytes; null if the device uses the machine's memory. */
  readonly free: number | null
  /** Whether the device is known to multiply faster in bfloat16. */
  readonly hasBf16: boolean
}

export const NO_TORCH = 'not installed'

const remedy = `run ${torchInstallation}, or use another engine`

/** Whether the user asked for bfloat16; null to leave it to the device. */
function wantsBf16({ SKEIN_TORCH_PRECISION: given = '' }: NodeJS.ProcessEnv): boolean | null {
  const name = given.trim().toLowerCase()
  if (name === '') return null
  if (name === 'bf16' || name === 'fp32') return name === 'bf16'
  const why = `SKEIN_TORCH_PRECISION is ${given}`
  throw new UnusableEngine(
    why,
    `${why}, which is no precision that PyTorch trains in here`,
    'set it to bf16 or fp32, or unset it',
  )
}

/** @throws UnusableEngine if PyTorch is missing or does not have the requested device */
export async function openTorch(
  choice: TorchChoice,
  env: NodeJS.ProcessEnv = process.env,
): Promise<MakeEngine> {
  const wanted = wantsBf16(env)
  const python = pythonOf(env)
  const torch = new TorchProcess(python)
  try {
    const found = await hello(torch, python, choice)
    if (choice.gpuOnly && !found.onGpu)
      throw new UnusableEngine('found no GPU', 'PyTorch found no GPU', 'choose another engine with --engine')
    const isBf16 = wanted ?? found.hasBf16
    const exact = makerOf(torch, found, choice.threads, false)
    const rounding = isBf16 && { rounding: { exact, remedy: 'set SKEIN_TORCH_PRECISION=fp32' } }
    return Object.assign(makerOf(torch, found, choice.threads, isBf16), {
      discard: () => torch.end(),
      isOnCpu: !found.onGpu,
      ...rounding,
    })
  } catch (error) {
    torch.end()
    throw error
  }
}

async function hello(torch: TorchProcess, python: string, { device }: TorchChoice): Promise<TorchInfo> {
  const { fields } = await torch.ask({ device }).catch((error: Error) => {
    const isMissing = 'code' in error && error.code === 'ENOENT'
    const why = isMissing ? 'no Python' : 'failed to start'
    const message = isMissing
      ? `there is no Python at ${python}`
      : `PyTorch failed to start: ${error.message}`
    throw new UnusableEngine(why, message, remedy)
  })
  if ('missing' in fields)
    throw new UnusableEngine(NO_TORCH, `the Python at ${fields.missing} has no PyTorch`, remedy)
  if ('gpus' in fields) {
    const message = `PyTorch found no GPU ${device} (number of GPUs found: ${fields.gpus})`
    throw new UnusableEngine(`found no GPU ${device}`, message, 'choose another with --device, or omit it')
  }
  return fields as unknown as TorchInfo
}

let models = 0

function makerOf(torch: TorchProcess, found: TorchInfo, threads: number, bf16: boolean): MakeEngine {
  return async (model, options, microBatch = Number.POSITIVE_INFINITY): Promise<Engine> => {
    const id = ++models
    await torch.ask({ do: 'model', id, model: { ...describeModel(model, options, threads), bf16 } })
    const sessions = new Sessions(torch, id, model, microBatch)
    return {
      name: 'torch',
      reason: `PyTorch ${found.torch} on ${found.device}${bf16 ? ' in bf16' : ''}`,
      threads: found.onGpu ? 1 : threads,
      inBf16: bf16,
      ...(found.free !== null && { free: found.free }),
      train: (theta, inner) => new TorchTraining(sessions, theta, inner),
      infer: (theta) => new TorchInference(sessions, theta),
      readBase: async () => baseSession(sessions),
    }
  }
}

/** Describes a model for engine.py. @throws UnusableEngine if it does not support the model */
export function describeModel(model: Model, options: InnerOptions, threads: number): object {
  const { decoder, kind, layout, rowLength, predictions, packed, recomputes, base } = model
  if (decoder === undefined) {
    const why = `does not support models of the kind ${kind}`
    throw new UnusableEngine(why, `the engine torch ${why}`, 'use another engine')
  }
  const { tensors, decayed } = layout
  return {
    sizes: {
      ...sizesOf(decoder),
      rowLength,
      predictions,
      slots: packed?.slots ?? null,
      replay: packed?.replay && { ...packed.replay, units: replayUnits },
      recomputes,
    },
    base: base && describeBase(base, decoder),
    layout: tensors,
    decayed,
    options,
    muon: muonPart(model, options),
    threads,
  }
}

function describeBase({ path, bytes, tensors, adapter }: Base, decoder: Decoder): object {
  const adapters = new Map(targetsOf(decoder, adapter).map(({ weight, a, b }) => [weight.name, { a, b }]))
  const described = tensors.map(({ name, ours, shape, bits, offset, turned }) => ({
    ...{ name: ours.name, shape, bits, offset, turned },
    ...adapters.get(name),
  }))
  return { path, size: bytes, scale: scaleOf(adapter), tensors: described }
}

function sizesOf({ kind, config }: Decoder): object {
  const { layers, heads, headSize, context } = config
  const common = { layers, heads, headSize, context }
  const scale = 1 / Math.sqrt(headSize)
  if (kind === 'gpt') {
    const isNeo = config.family === 'gpt-neo'
    const attention = { keyHeads: heads, frequencies: null, scale: isNeo ? 1 : scale }
    return { ...common, ...attention, window: isNeo ? NEO_WINDOW : null, epsilon: NORM_EPSILON }
  }
  const { keyHeads, theta, scaling, epsilon } = config
  const frequencies = Array.from({ length: headSize / 2 }, (_, i) =>
    scaledFrequency(theta ** ((-2 * i) / headSize), scaling),
  )
  return { ...common, keyHeads, frequencies, scale, window: null, epsilon }
}

/** The sessions of one model in the Python process. */
class Sessions {
  static #last = 0

  constructor(
    readonly torch: TorchProcess,
    private readonly id: number,
    private readonly model: Model,
    private readonly microBatch: number,
  ) {}

  /** Sends the request that opens a session. @returns the session's id */
  begin(request: object, ...vectors: Float32Array[]): number {
    Sessions.#last += 1
    const session = Sessions.#last
    // If this request fails, the next one fails too and reports the error.
    this.torch.ask({ ...request, model: this.id, session }, ...vectors).catch(() => {})
    return session
  }

  /** Maximum number of rows processed at once. */
  rowsAtOnce(tokens: Int32Array): number {
    const [most] = microBatchSizes(tokens.length / this.model.rowLength, this.microBatch)
    return most
  }

  end(session: number): void {
    this.torch.ask({ do: 'end', session }).catch(() => {})
  }
}

/** Python sends null for numbers that are not finite, because JSON cannot express them. */
const metricsOf = ({ fields: { loss, norm } }: Answer): StepMetrics => ({
  loss: (loss as number | null) ?? Number.NaN,
  norm: (norm as number | null) ?? Number.NaN,
})

class TorchTraining implements TrainingSession {
  readonly #session: number

  constructor(
    private readonly sessions: Sessions,
    theta: Float32Array,
    { m, v, updates }: InnerState,
  ) {
    this.#session = sessions.begin({ do: 'train', updates }, theta, m, v)
  }

  async step(tokens: Int32Array, rate: number, adamw?: BatchSettings): Promise<StepMetrics> {
    return metricsOf(
      await this.#ask({ do: 'step', rate, adamw, most: this.sessions.rowsAtOnce(tokens) }, tokens),
    )
  }

  async gradient(tokens: Int32Array): Promise<Gradient> {
    const answer = await this.#ask({ do: 'gradient', most: this.sessions.rowsAtOnce(tokens) }, tokens)
    return { ...metricsOf(answer), gradient: answer.arrays[0] }
  }

  async pull(anchor: Float32Array, share: number): Promise<void> {
    await this.#ask({ do: 'pull', share }, anchor)
  }

  async read(): Promise<{ theta: Float32Array; inner: InnerState }> {
    const { fields, arrays } = await this.#ask({ do: 'read' })
    const [theta, m, v] = arrays
    return { theta, inner: { m, v, updates: fields.updates as number } }
  }

  dispose(): void {
    this.sessions.end(this.#session)
  }

  #ask(request: object, ...arrays: (Float32Array | Int32Array)[]): Promise<Answer> {
    return this.sessions.torch.ask({ ...request, session: this.#session }, ...arrays)
  }
}

class TorchInference implements InferenceSession {
  readonly #session: number

  constructor(
    private readonly sessions: Sessions,
    theta: Float32Array,
  ) {
    this.#session = sessions.begin({ do: 'infer' }, theta)
  }

  async evaluate(tokens: Int32Array): Promise<Measures> {
    const most = this.sessions.rowsAtOnce(tokens)
    const answer = await this.sessions.torch.ask({ do: 'evaluate', session: this.#session, most }, tokens)
    return { loss: metricsOf(answer).loss, likeliest: answer.fields.likeliest as number[] }
  }

  async nextLogits(tokens: readonly number[]): Promise<Float32Array> {
    const { arrays } = await this.sessions.torch.ask({ do: 'logits', session: this.#session, tokens })
    return arrays[0]
  }

  dispose(): void {
    this.sessions.end(this.#session)
  }
}

function baseSession(sessions: Sessions): BaseSession {
  const session = sessions.begin({ do: 'base' })
  return {
    read: async ({ tokens, places, distances, at }) => {
      const { arrays } = await sessions.torch.ask({ do: 'lanes', session, at }, tokens, places, distances)
      return { logits: arrays[0], means: arrays[1] }
    },
    dispose: () => sessions.end(session),
  }
}
