// A model in skein's Python trainer as an engine, whichever loader has made it.

import { closeSync, constants, openSync, writeSync } from 'node:fs'
import { readInto, vectorIn } from '../../../base/node/file-vector.js'
import { sum } from '../../../base/statistics.js'
import type { FilePlace, WritableHandle } from '../../../base/vectors.js'
import { countReplayTargets, rowsOfBatch } from '../../../protocol/inner/packed-row.js'
import type { BatchSettings } from '../../../protocol/inner/round-plan.js'
import type { GroupOutcome, GroupSum, GroupTurn } from '../../../protocol/ports/group.js'
import type { InnerState } from '../../../protocol/ports/trainer.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import { type FileName, logOf, type TrainerProgram } from '../../external/program.js'
import type { Architecture } from '../../model/architecture.js'
import {
  type BaseSession,
  type Engine,
  type Gradient,
  type InferenceSession,
  isFiniteStep,
  type Measures,
  type SessionState,
  type StepMetrics,
  type TrainingSession,
} from '../engine.js'
import { microBatchSizes } from '../memory/micro-batches.js'
import type { TorchProcess } from './process.js'

export interface TorchModel {
  readonly torch: TorchProcess
  readonly architecture: Architecture
  /** The most rows that a rank processes at once. */
  readonly microBatch: number
  /** Of the residual stream, which only replay needs. */
  readonly width?: number
  readonly compiles?: boolean
}

type Registered = TorchModel & { readonly id: number }

const FLOAT = Float32Array.BYTES_PER_ELEMENT
let lastId = 0

/** @param description the arguments of the request `model` */
export async function sessionsOf(
  given: TorchModel,
  description: object,
): Promise<Omit<Engine, 'name' | 'reason' | 'threads'>> {
  const { torch } = given
  const model = { ...given, id: ++lastId }
  await torch.ask({ do: 'model', model: model.id, ...description })
  const { free, backend } = await torch.describe()
  const { ranks } = torch.program.hello
  return {
    ...(free !== null && { free }),
    ranks,
    ...(backend && { group: { backend, ranks }, meet: (request) => torch.ask({ do: 'meet', ...request }) }),
    train: (theta, inner) => new TorchTraining(model, theta, inner),
    release: () => torch.ask({ do: 'unload' }),
    stateOf: (session) => (session as TorchTraining).state,
    infer: (theta) => new TorchInference(model, theta.length > 0 ? theta : undefined),
    readBase: async () => new TorchInference(model),
    peakBytes: async () => (await torch.ask<{ bytes: number | null }>({ do: 'peak' })).bytes,
  }
}

/** The parts of a batch to send. They leave out the room for replay's embeddings that no row uses, often megabytes. */
function partsToSend(batch: Int32Array, { packed, rowLength }: Architecture): Int32Array[] {
  if (packed?.replay === undefined) return [batch]
  const rows = rowsOfBatch(batch, rowLength)
  const used = Math.max(...rows.map((row) => countReplayTargets(row, packed)))
  const unused = (packed.replay.targets - used) * packed.replay.width
  const end = rowLength - 2 * packed.targets
  return rows.flatMap((row) => [row.subarray(0, end - unused), row.subarray(end)])
}

/** Python sends null for numbers that are not finite, because JSON cannot express them. */
const metricsOf = ({ loss, norm }: Partial<StepMetrics>): StepMetrics => ({
  loss: loss ?? Number.NaN,
  norm: norm ?? Number.NaN,
})

abstract class Session {
  readonly #id = ++lastId
  /** If opening fails, the first request reports why. */
  readonly #opened: Promise<void>
  #isDisposed = false

  constructor(
    protected readonly model: Registered,
    opening: readonly (readonly [object, Float32Array?])[],
  ) {
    this.#opened = (async () => {
      for (const [request, vector] of opening)
        if (!this.#isDisposed) await model.torch.ask({ ...request, session: this.#id }, vector)
    })()
    this.#opened.catch(() => {})
  }

  dispose(): void {
    this.#isDisposed = true
    this.model.torch.ask({ do: 'end', session: this.#id }).catch(() => {})
  }

  protected async ask<Reply>(request: object, vector?: Float32Array): Promise<Reply> {
    await this.#opened
    return this.model.torch.ask({ ...request, session: this.#id }, vector)
  }

  protected async fetch(request: object, into: Float32Array): Promise<Float32Array> {
    await this.#opened
    return this.model.torch.fetch({ ...request, session: this.#id }, into)
  }

  protected batch(tokens: Int32Array) {
    const { architecture, microBatch } = this.model
    const rows = tokens.length / architecture.rowLength
    return {
      attachment: partsToSend(tokens, architecture),
      rows,
      micro_batch_size: microBatchSizes(rows, microBatch)[0],
    }
  }
}

class TorchTraining extends Session implements TrainingSession {
  /** Its files are those of the process, so only one session at a time may use its vectors. */
  readonly state: Record<'theta' | 'm' | 'v', DeviceVector> & SessionState
  /** Reused by every step, in memory where another thread can average it. */
  #gradient?: Float32Array

  constructor(model: Registered, theta: Float32Array, { m, v, updates }: InnerState) {
    const loads = Object.entries(updates === 0 ? { theta } : { theta, m, v })
    super(model, [
      [{ do: 'train', model: model.id }],
      ...loads.map(([vector, values]) => [{ do: 'load', vector }, values] as const),
    ])
    const { length } = theta
    const onDevice = (vector: 'theta' | 'm' | 'v') =>
      new DeviceVector(model.torch.program, vector === 'theta' ? 'round' : vector, length, (request) =>
        this.ask({ ...request, vector }),
      )
    this.state = {
      theta: onDevice('theta'),
      m: onDevice('m'),
      v: onDevice('v'),
      updates,
      toPseudoGradient: (copy) => this.state.theta.subtractFromFile(copy),
    }
  }

  async step(
    tokens: Int32Array,
    rate: number,
    adamw?: BatchSettings,
    onIdle?: () => void,
  ): Promise<StepMetrics> {
    const settings = { ...adamw, rate, update: this.state.updates + 1 }
    const metrics = metricsOf(
      await this.#work({ do: 'step', settings, ...this.batch(tokens), onSent: onIdle }),
    )
    if (isFiniteStep(metrics)) this.state.updates++
    return metrics
  }

  async gradient(tokens: Int32Array): Promise<Gradient> {
    const metrics = metricsOf(await this.#work({ do: 'gradient', ...this.batch(tokens) }))
    this.#gradient ??= new Float32Array(new SharedArrayBuffer(this.state.theta.length * FLOAT))
    return { ...metrics, gradient: await this.fetch({ do: 'write', vector: 'gradient' }, this.#gradient) }
  }

  async update(gradient: Float32Array, rate: number, adamw?: BatchSettings): Promise<number> {
    const settings = { ...adamw, rate, update: this.state.updates + 1 }
    const { norm } = metricsOf(await this.#work({ do: 'update', settings }, gradient))
    if (Number.isFinite(norm)) this.state.updates++
    return norm
  }

  async compile(tokens: Int32Array): Promise<string | null> {
    if (!this.model.compiles) return null
    const { failure } = await this.#work<{ failure: string | null }>({ do: 'compile', ...this.batch(tokens) })
    const log = logOf(this.model.torch.program.launch)
    return failure && `PyTorch could not compile the step, so it trains more slowly: ${failure}; see ${log}`
  }

  async share(tokens: Int32Array, turn: GroupTurn, onIdle?: () => void): Promise<GroupOutcome> {
    const outcome = await this.#work<GroupOutcome>({
      do: 'share',
      turn,
      ...this.batch(tokens),
      onSent: onIdle,
    })
    if ('failure' in outcome) return outcome
    const members = outcome.members.map((one) => ({ ...one, ...metricsOf(one) }))
    return { ...outcome, members, norm: metricsOf(outcome).norm }
  }

  async adopt({ members, norm }: GroupSum, rate: number, adamw?: BatchSettings): Promise<void> {
    const settings = { ...adamw, rate, update: this.state.updates + 1 }
    await this.#work({ do: 'adopt', settings, norm, targets: sum(members.map(({ targets }) => targets)) })
    this.state.updates++
  }

  async pull(anchor: Float32Array, share: number): Promise<void> {
    await this.#work({ do: 'pull', share }, anchor)
  }

  async read(): Promise<{ theta: Float32Array; inner: InnerState }> {
    const copy = (vector: string) =>
      this.fetch({ do: 'write', vector }, new Float32Array(this.state.m.length))
    const [theta, m, v] = await Promise.all(['theta', 'm', 'v'].map(copy))
    return { theta, inner: { m, v, updates: this.state.updates } }
  }

  async #work<Reply = Partial<StepMetrics>>(request: object, vector?: Float32Array): Promise<Reply> {
    const { theta, m, v } = this.state
    for (const one of [theta, m, v]) await one.toDevice()
    return this.ask(request, vector)
  }
}

class TorchInference extends Session implements InferenceSession, BaseSession {
  /** Reused by every `read`, since allocating the logits of all lanes takes far longer than copying them. */
  #predictions?: Float32Array

  /** @param theta unset for the model as it was loaded */
  constructor(model: Registered, theta?: Float32Array) {
    super(model, [[{ do: 'infer', model: model.id }, theta]])
  }

  async evaluate(tokens: Int32Array): Promise<Measures> {
    const measures = await this.ask<Measures>({ do: 'evaluate', ...this.batch(tokens) })
    return { ...measures, loss: metricsOf(measures).loss }
  }

  nextLogits(tokens: readonly number[]): Promise<Float32Array> {
    return this.fetch({ do: 'logits', tokens }, new Float32Array(this.model.architecture.vocabulary))
  }

  readonly read: BaseSession['read'] = async ({ tokens, places, distances, at }) => {
    const { architecture, width = 0 } = this.model
    const piece = { at, tokens: [...tokens], places: [...places], attachment: [distances] }
    const logits = tokens.length * architecture.vocabulary
    this.#predictions ??= new Float32Array(logits + tokens.length * width)
    const both = await this.fetch({ do: 'lanes', ...piece }, this.#predictions)
    return { logits: both.subarray(0, logits), means: both.subarray(logits) }
  }
}

/** A vector that stays on PyTorch's device. It passes through a file only when this process reads or has changed it. */
class DeviceVector implements WritableHandle {
  /** Resolves once the file is up to date; null if only the device is. */
  #written: Promise<unknown> | null = null
  #isChanged = false
  readonly #file: string

  constructor(
    private readonly program: TrainerProgram,
    private readonly name: FileName,
    readonly length: number,
    private readonly ask: (request: object) => Promise<unknown>,
  ) {
    this.#file = program.pathOf(name)
  }

  /** Lets other threads read a pseudo-gradient while this one validates. */
  get place(): FilePlace | undefined {
    return this.#isChanged ? { file: this.#file, position: 0, length: this.length } : undefined
  }

  async read(...range: Parameters<WritableHandle['read']>): Promise<Float32Array> {
    const { length } = this
    const file = this.#file
    this.#written ??= this.program.reserve(this.name, length).then(() => this.ask({ do: 'write', file }))
    await this.#written
    return vectorIn({ file, position: 0, length }).read(...range)
  }

  /** Unless the vector was read since the last step, all of it has to be set. */
  set(values: Float32Array, at: number): void {
    const file = openSync(this.#file, constants.O_WRONLY | constants.O_CREAT)
    try {
      const bytes = bytesUnder(values)
      for (let done = 0; done < bytes.length;)
        done += writeSync(file, bytes, done, bytes.length - done, at * FLOAT + done)
    } finally {
      closeSync(file)
    }
    this.#written ??= Promise.resolve()
    this.#isChanged = true
  }

  /** Replaces the vector with its values when it was last set or read, minus those on the device. */
  async subtractFromFile(copy?: Float32Array): Promise<void> {
    await this.toDevice()
    await this.ask({ do: 'subtract', file: this.#file })
    this.#written = Promise.resolve()
    this.#isChanged = true
    if (copy !== undefined) await readInto(copy, { file: this.#file, position: 0 })
  }

  /** Must precede all work of the device with it. */
  async toDevice(): Promise<void> {
    if (this.#isChanged) {
      await this.program.reserve(this.name, this.length)
      await this.ask({ do: 'load', file: this.#file })
    }
    this.#isChanged = false
    this.#written = null
  }
}
