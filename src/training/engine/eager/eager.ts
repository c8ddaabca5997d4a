// The eager engine: runs the model kernel by kernel on the current TensorFlow.js backend.

import { mapValues } from '../../../base/records.js'
import type { BatchSettings } from '../../../protocol/inner/round-plan.js'
import type { InnerState } from '../../../protocol/ports/trainer.js'
import { sumOfSquares } from '../../../protocol/vectors/vector.js'
import { biasCorrections, type InnerTensors, type StepScalars } from '../../model/adamw.js'
import { textOf } from '../../model/architecture.js'
import { type Model, unpack } from '../../model/model.js'
import type { InnerOptions } from '../../model/muon.js'
import { update } from '../../model/step.js'
import { tf } from '../../model/tensorflow.js'
import {
  type Engine,
  type Gradient,
  type InferenceSession,
  isFiniteStep,
  type Measures,
  type StepMetrics,
  type TrainingSession,
} from '../engine.js'
import { type PieceNumbers, type ReadNumbers, TextReader } from '../generation/text-reader.js'
import { meanOverParts } from '../memory/micro-batches.js'
import { UnusableEngine } from '../unusable.js'
import type { Backend } from './backends.js'
import { eagerGradient, eagerStep, rowsOf, type StepSettings } from './eager-step.js'

/** @param microBatch maximum number of rows processed at once */
export function eagerEngine(
  backend: Backend,
  model: Model,
  options: InnerOptions,
  microBatch = Number.POSITIVE_INFINITY,
): Engine {
  if (model.base !== undefined) {
    const why = 'does not support adapters'
    throw new UnusableEngine(
      why,
      `the engine ${backend.name} ${why}`,
      'use --engine onnx-cpu, onnx-webgpu or torch',
    )
  }
  const settings = { model, options, microBatch }
  return {
    ...backend,
    train: (theta, inner) => new EagerTraining(theta, inner, settings),
    infer: (theta) => new EagerInference(theta, settings),
  }
}

class EagerTraining implements TrainingSession {
  #state: InnerTensors
  #updates: number

  constructor(
    theta: Float32Array,
    inner: InnerState,
    private readonly settings: StepSettings,
  ) {
    this.#state = { theta: copyIn(theta), m: copyIn(inner.m), v: copyIn(inner.v) }
    this.#updates = inner.updates
  }

  async step(tokens: Int32Array, learningRate: number, adamw?: BatchSettings): Promise<StepMetrics> {
    const { loss, norm } = this.#advance(learningRate, adamw, (inputs, options) =>
      eagerStep(inputs, tokens, { ...this.settings, options }),
    )
    const metrics = { loss: await readScalar(loss), norm: await readScalar(norm) }
    if (isFiniteStep(metrics)) this.#updates += 1
    return metrics
  }

  async update(gradient: Float32Array, learningRate: number, adamw?: BatchSettings): Promise<number> {
    const norm = Math.sqrt(sumOfSquares(gradient))
    if (!Number.isFinite(norm)) return norm
    this.#advance(learningRate, adamw, (inputs, options) =>
      update(inputs, copyIn(gradient), tf.scalar(norm), this.settings.model, options),
    )
    this.#updates += 1
    return norm
  }

  /** Replaces the state with the one that `next` computes from it, and returns all its outputs. */
  #advance<Outputs extends InnerTensors>(
    learningRate: number,
    adamw: BatchSettings | undefined,
    next: (inputs: InnerTensors & StepScalars, options: InnerOptions) => Outputs,
  ): Outputs {
    const before = this.#state
    const options = { ...this.settings.options, ...adamw }
    const [correction1, correction2] = biasCorrections(options, this.#updates + 1)
    const outputs = tf.tidy(() => {
      const scalars = mapValues({ learningRate, correction1, correction2 }, (value) => tf.scalar(value))
      return { ...next({ ...before, ...scalars }, options) } as Outputs & tf.TensorContainerObject
    })
    const { theta, m, v } = outputs
    this.#state = { theta, m, v }
    tf.dispose([before.theta, before.m, before.v])
    return outputs
  }

  async gradient(tokens: Int32Array): Promise<Gradient> {
    const { loss, norm, gradient } = eagerGradient(this.#state.theta, tokens, this.settings)
    const values = await copyOut(gradient)
    gradient.dispose()
    return { loss: await readScalar(loss), norm: await readScalar(norm), gradient: values }
  }

  async pull(anchor: Float32Array, share: number): Promise<void> {
    const { theta, ...moments } = this.#state
    const drawn = tf.tidy(() => tf.add(theta, tf.mul(tf.sub(copyIn(anchor), theta), share)) as tf.Tensor1D)
    this.#state = { theta: drawn, ...moments }
    theta.dispose()
  }

  async read(): Promise<{ theta: Float32Array; inner: InnerState }> {
    const { theta, m, v } = this.#state
    const [thetaCopy, mCopy, vCopy] = await Promise.all([copyOut(theta), copyOut(m), copyOut(v)])
    return { theta: thetaCopy, inner: { m: mCopy, v: vCopy, updates: this.#updates } }
  }

  dispose(): void {
    tf.dispose([this.#state.theta, this.#state.m, this.#state.v])
  }
}

class EagerInference implements InferenceSession {
  readonly #theta: tf.Tensor1D
  #reader: TextReader | null = null

  constructor(
    theta: Float32Array,
    private readonly settings: StepSettings,
  ) {
    this.#theta = copyIn(theta)
  }

  evaluate(tokens: Int32Array): Promise<Measures> {
    const { model, microBatch } = this.settings
    return meanOverParts(tokens, model, microBatch, async (part) => {
      const { loss, accuracy, likeliest } = tf.tidy(() => {
        return model.evaluate(unpack(this.#theta, model.layout), rowsOf(part, model))
      })
      return {
        loss: await readScalar(loss),
        ...(accuracy !== undefined && { accuracy: await readScalar(accuracy) }),
        ...(likeliest !== undefined && { likeliest: await readAll(likeliest) }),
      }
    })
  }

  nextLogits(tokens: readonly number[]): Promise<Float32Array> {
    this.#reader ??= new TextReader(textOf(this.settings.model), (piece) => this.#read(piece))
    return this.#reader.nextLogits(tokens)
  }

  async #read({ memory, ...piece }: PieceNumbers): Promise<ReadNumbers> {
    const { model } = this.settings
    const text = textOf(model)
    const { logits, kept } = tf.tidy(() => {
      const named = Object.entries(text.memory).map(([name, shape]) => [
        name,
        tf.tensor(memory[name], [...shape]),
      ])
      const ids = mapValues(piece, (values) => tf.tensor1d(values, 'int32'))
      const parameters = unpack(this.#theta, model.layout)
      return { ...text.forwardWithCache(parameters, { ...ids, memory: Object.fromEntries(named) }) }
    })
    const values = await Promise.all(Object.entries(kept).map(async ([name, x]) => [name, await copyOut(x)]))
    const read = { logits: await copyOut(logits), kept: Object.fromEntries(values) }
    tf.dispose([logits, kept])
    return read
  }

  dispose(): void {
    this.#theta.dispose()
  }
}

/**
 * A tensor with its own copy of the values, because some backends keep the given array instead of copying it.
 */
function copyIn(values: Float32Array): tf.Tensor1D {
  return tf.tensor1d(values.slice())
}

async function copyOut(tensor: tf.Tensor): Promise<Float32Array> {
  return Float32Array.from(await tensor.data<'float32'>())
}

/** Reads a tensor's values and frees it. */
async function readAll(tensor: tf.Tensor): Promise<number[]> {
  const values = [...(await tensor.data())]
  tensor.dispose()
  return values
}

const readScalar = async (tensor: tf.Scalar): Promise<number> => (await readAll(tensor))[0]
