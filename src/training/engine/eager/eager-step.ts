// One training step on an eager engine. It runs one micro-batch after another and keeps only their gradients.

import { globalNorm, type InnerTensors, type StepScalars } from '../../model/adamw.js'
import { type Model, unpack } from '../../model/model.js'
import type { InnerOptions } from '../../model/muon.js'
import { advance, flat, type LossAndGradients, lossAndGradients, type StepOutputs } from '../../model/step.js'
import { tf } from '../../model/tensorflow.js'
import { type MicroBatch, microBatches } from '../memory/micro-batches.js'

/** Everything a step needs besides its tensors. */
export interface StepSettings {
  readonly model: Model
  readonly options: InnerOptions
  /** Maximum number of rows processed at once. */
  readonly microBatch: number
}

/** @param tokens rows of the model, flat */
export function eagerStep(
  inputs: InnerTensors & StepScalars,
  tokens: Int32Array,
  settings: StepSettings,
): StepOutputs {
  return tf.tidy(() => {
    const mean = tf.tidy(() => ({ ...differentiate(inputs.theta, tokens, settings) }))
    return { ...advance(inputs, mean, settings.model, settings.options) }
  })
}

/** Loss, gradient as one vector, and the gradient's norm. */
export function eagerGradient(theta: tf.Tensor1D, tokens: Int32Array, settings: StepSettings) {
  return tf.tidy(() => {
    const { loss, gradients } = differentiate(theta, tokens, settings)
    return { loss, norm: globalNorm(gradients), gradient: flat(gradients) }
  })
}

function differentiate(theta_P: tf.Tensor1D, tokens: Int32Array, settings: StepSettings): LossAndGradients {
  const { model, microBatch } = settings
  const parameters = unpack(theta_P, model.layout)
  const gradientOf = (part: MicroBatch) => lossAndGradients(parameters, rowsOf(part.tokens, model), model)
  const [first, ...rest] = microBatches(tokens, model, microBatch)
  let mean = tf.tidy(() => ({ ...gradientOf(first) }))
  for (const part of rest) {
    const before = mean
    mean = tf.tidy(() => ({ ...updatedMean(before, gradientOf(part), part) }))
    tf.dispose({ ...before })
  }
  return mean
}

/** Updates a running mean with a new micro-batch, by its weight. */
function updatedMean(
  mean: LossAndGradients,
  next: LossAndGradients,
  { weight }: MicroBatch,
): LossAndGradients {
  const lerp = <T extends tf.Tensor>(from: T, to: T): T => tf.add(from, tf.mul(tf.sub(to, from), weight))
  return {
    loss: lerp(mean.loss, next.loss),
    gradients: mean.gradients.map((gradient, i) => lerp(gradient, next.gradients[i])),
  }
}

/** Flat rows as a tensor. */
export function rowsOf(tokens: Int32Array, { rowLength }: Model): tf.Tensor2D {
  return tf.tensor2d(tokens, [tokens.length / rowLength, rowLength], 'int32')
}
