// One training step as a pure function of tensors with static shapes: nothing is read back, counted or drawn
// inside, so that it runs eagerly and can equally be recorded and compiled.

import { adamw, clippedTo, globalNorm, type InnerTensors, type StepScalars } from './adamw.js'
import { runBackward, unusedIn } from './custom/errors.js'
import { type Model, type Parameters, unpack } from './model.js'
import { type InnerOptions, muon, muonPart } from './muon.js'
import { tf } from './tensorflow.js'

export interface StepInputs extends InnerTensors, StepScalars {
  /** A batch: [B, rowLength] integers. */
  readonly tokens: tf.Tensor2D
}

export interface StepOutputs extends InnerTensors {
  /** The loss before the update, in nats per prediction. */
  readonly loss: tf.Scalar
  /** Norm of the gradient, before clipping. */
  readonly norm: tf.Scalar
}

/**
 * Forward, backward, clip and update. If the loss or gradient is not finite, theta, m and v come out
 * unchanged, and the loss or the norm shows it.
 */
export function trainingStep(inputs: StepInputs, model: Model, options: InnerOptions): StepOutputs {
  const parameters = unpack(inputs.theta, model.layout)
  return advance(inputs, lossAndGradients(parameters, inputs.tokens, model), model, options)
}

/** The part of a step after the loss and gradients are known, however many batches they come from. */
export function advance(
  inputs: InnerTensors & StepScalars,
  { loss, gradients }: LossAndGradients,
  model: Model,
  options: InnerOptions,
): StepOutputs {
  const norm = globalNorm(gradients)
  const next = update(inputs, flat(gradients), norm, model, options)
  const finite = tf.logicalAnd(tf.isFinite(loss), tf.isFinite(norm))
  return {
    theta: tf.where(finite, next.theta, inputs.theta),
    m: tf.where(finite, next.m, inputs.m),
    v: tf.where(finite, next.v, inputs.v),
    loss,
    norm,
  }
}

/** One update by the gradient `g` of the given norm: by AdamW, except for Muon's part if there is one. */
export function update(
  inputs: InnerTensors & StepScalars,
  g: tf.Tensor1D,
  norm: tf.Scalar,
  model: Model,
  options: InnerOptions,
): InnerTensors {
  const { size, decayed } = model.layout
  const part = muonPart(model, options)
  if (part === null) return adamw(inputs, g, norm, inputs, decayed, options)
  const { first, end } = part
  if (end - first === size) return muon(inputs, clippedTo(options.clip, g, norm), inputs, part, options)
  const inside = (x: tf.Tensor1D) => tf.slice(x, first, end - first)
  const outside = (x: tf.Tensor1D) => tf.concat([tf.slice(x, 0, first), tf.slice(x, end, size - end)])
  const joined = (outer: tf.Tensor1D, inner: tf.Tensor1D) =>
    tf.concat([tf.slice(outer, 0, first), inner, tf.slice(outer, first, size - end)])

  const { theta, m, v } = inputs
  const others = { theta: outside(theta), m: outside(m), v: outside(v) }
  const rest = tf.tidy(() => ({
    ...adamw(others, outside(g), norm, inputs, decayed - (end - first), options),
  }))
  const blocks = tf.tidy(() => {
    const clipped = clippedTo(options.clip, inside(g), norm)
    return { ...muon({ theta: inside(theta), m: inside(m), v: inside(v) }, clipped, inputs, part, options) }
  })
  return {
    theta: joined(rest.theta, blocks.theta),
    m: joined(rest.m, blocks.m),
    v: joined(rest.v, blocks.v),
  }
}

/** Joins tensors into one vector, in order. */
export function flat(tensors: readonly tf.Tensor[]): tf.Tensor1D {
  return tf.concat(tensors.map((tensor) => tf.reshape(tensor, [-1]))) as tf.Tensor1D
}

/** The loss, nats per prediction, and its gradients by tensor, in the order of the layout. */
export interface LossAndGradients {
  readonly loss: tf.Scalar
  readonly gradients: tf.Tensor[]
}

export function lossAndGradients(
  parameters: Parameters,
  tokens: tf.Tensor2D,
  model: Model,
): LossAndGradients {
  const { file, layout } = model
  const names = layout.tensors.map(({ name }) => name)
  const leaves = names.map((name) => parameters[name])
  const loss = () => model.loss(Object.fromEntries(names.map((name, i) => [name, leaves[i]])), tokens)
  // The errors of tf.valueAndGrads would name neither the parameter nor the file.
  const differentiated = () => tf.engine().gradients(loss, leaves, undefined, true)
  const { value, grads } = file === undefined ? differentiated() : runBackward(file, differentiated)
  const unused = names.filter((_, i) => grads[i] == null)
  if (unused.length === 0) return { loss: value, gradients: grads }
  throw file === undefined
    ? new Error(`the loss does not depend on ${unused.join(', ')}`)
    : unusedIn(file, unused)
}
