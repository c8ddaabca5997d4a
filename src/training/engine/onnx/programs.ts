// The programs needed for training, traced from the model's code with fixed shapes.

import { mapValues } from '../../../base/records.js'
import type { Layout } from '../../../protocol/vectors/layout.js'
import type { InnerTensors } from '../../model/adamw.js'
import { textOf } from '../../model/architecture.js'
import { type Base, type Model, type Parameters, unpack } from '../../model/model.js'
import { directions, type InnerOptions, type MuonPart } from '../../model/muon.js'
import { flat, lossAndGradients, type StepInputs, trainingStep, update } from '../../model/step.js'
import { tf } from '../../model/tensorflow.js'
import type { BatchShape } from '../engine.js'
import type { Graph } from '../trace/graph.js'
import { type TensorSpec, trace } from '../trace/trace.js'

const float = (...shape: number[]): TensorSpec => ({ shape, dtype: 'float32' })
const scalar = float()
const integers = (length: number): TensorSpec => ({ shape: [length], dtype: 'int32' })

/** A batch. */
const tokensOf = ({ rowLength }: Model, rows: number): TensorSpec => ({
  shape: [rows, rowLength],
  dtype: 'int32',
})

/** Parameters as separate inputs, by name. */
const leavesOf = ({ layout }: { readonly layout: Pick<Layout, 'tensors'> }): Record<string, TensorSpec> =>
  Object.fromEntries(layout.tensors.map(({ name, shape }) => [name, float(...shape)]))

/** Name of the output with the gradient of a parameter. */
export const gradientName = (parameter: string): string => `gradient.${parameter}`

/** Maps parameters and tokens to the loss in nats per prediction, and to its gradient for each parameter. */
export function traceGradient(model: Model, rows: number): Promise<Graph> {
  return trace(
    { ...leavesOf(model), tokens: tokensOf(model, rows) },
    (inputs) => {
      const tokens = inputs.tokens as tf.Tensor2D
      const { loss, gradients } = lossAndGradients(inputs as Parameters, tokens, model)
      const named = model.layout.tensors.map(({ name }, i) => [gradientName(name), gradients[i]] as const)
      return { loss, ...Object.fromEntries(named) }
    },
    model.recomputes,
  )
}

/** Maps theta [P] and tokens to the loss and its gradient [P]. */
export function traceFlatGradient(model: Model, rows: number): Promise<Graph> {
  const { layout } = model
  return trace(
    { theta: float(layout.size), tokens: tokensOf(model, rows) },
    ({ theta, tokens }) => {
      const parameters = unpack(theta as tf.Tensor1D, layout)
      const { loss, gradients } = lossAndGradients(parameters, tokens as tf.Tensor2D, model)
      return { loss, gradient: flat(gradients) }
    },
    model.recomputes,
  )
}

const stateOf = ({ size }: Layout) => ({ theta: float(size), m: float(size), v: float(size) })

const scalarsOf = ({ split }: InnerOptions): Record<string, TensorSpec> => ({
  learningRate: scalar,
  correction1: scalar,
  correction2: scalar,
  ...(split && { beta1: scalar, beta2: scalar, weightDecay: scalar }),
})

/** One update of flat tensors, given a gradient and its norm. */
export function traceUpdate(model: Model, options: InnerOptions): Promise<Graph> {
  const { layout } = model
  const inputs = { ...stateOf(layout), gradient: float(layout.size), norm: scalar, ...scalarsOf(options) }
  return trace(inputs, (tensors) => {
    const state = tensors as unknown as StepInputs
    return nextState(
      update(state, tensors.gradient as tf.Tensor1D, tensors.norm as tf.Scalar, model, options),
    )
  })
}

/** The inputs and outputs of `traceDirections` are named after a parameter, with one of these prefixes. */
export const muonPrefixes = {
  momentum: 'momentum.',
  sketch: 'sketch.',
  direction: 'direction.',
  nextSketch: 'nextSketch.',
} as const

/** Maps the momenta and sketches of Muon's tensors to their directions and next sketches. */
export function traceDirections(part: MuonPart): Promise<Graph> {
  const { momentum, sketch, direction, nextSketch } = muonPrefixes
  const prefixed = <Value>(
    prefix: string,
    values: Readonly<Record<string, Value>>,
    names = Object.keys(values),
  ) => Object.fromEntries(names.map((name) => [prefix + name, values[name]]))
  const leaves = leavesOf({ layout: part })
  return trace(
    { ...prefixed(momentum, leaves), ...prefixed(sketch, leaves, [...part.whitened]) },
    (inputs) => {
      const given = (prefix: string, names: readonly string[]) =>
        Object.fromEntries(names.map((name) => [name, inputs[prefix + name] as tf.Tensor2D]))
      const next = directions(given(momentum, Object.keys(leaves)), given(sketch, part.whitened), part)
      return { ...prefixed(direction, next.directions), ...prefixed(nextSketch, next.sketches) }
    },
  )
}

/** Renames the state, because outputs cannot have the names of inputs. */
function nextState({ theta, m, v }: InnerTensors) {
  return { nextTheta: theta, nextM: m, nextV: v }
}

/** Maps a gradient [size] to the sum of its squares. */
export function traceSquares(size: number): Promise<Graph> {
  return trace({ gradient: float(size) }, ({ gradient }) => ({ squares: tf.sum(tf.square(gradient)) }))
}

/** Moves theta towards an anchor: theta - strength (theta - anchor), all [size]. */
export function tracePull(size: number): Promise<Graph> {
  const inputs = { theta: float(size), anchor: float(size), strength: scalar }
  return trace(inputs, ({ theta, anchor, strength }) => ({
    nextTheta: tf.sub(theta, tf.mul(tf.sub(theta, anchor), strength)),
  }))
}

/** The whole step on flat tensors: forward, backward, clip and update. */
export function traceStep(model: Model, rows: number, options: InnerOptions): Promise<Graph> {
  return trace(
    { ...stateOf(model.layout), tokens: tokensOf(model, rows), ...scalarsOf(options) },
    (tensors) => {
      const outputs = trainingStep(tensors as unknown as StepInputs, model, options)
      return { ...nextState(outputs), loss: outputs.loss, norm: outputs.norm }
    },
    model.recomputes,
  )
}

/** Maps parameters and tokens to the loss, and to the accuracy or the likeliest tokens. */
export function traceEvaluation(model: Model, rows: number): Promise<Graph> {
  return trace({ ...leavesOf(model), tokens: tokensOf(model, rows) }, (inputs) => {
    return model.evaluate(inputs as Parameters, inputs.tokens as tf.Tensor2D)
  })
}

/** Name of the output with the new content for a memory. */
export const keptName = (memory: string): string => `kept ${memory}`

/**
 * Maps parameters, `rows` tokens of a text and the memory of earlier tokens to the logits of the next token.
 */
export function traceReading(model: Model, rows: number): Promise<Graph> {
  const text = textOf(model)
  const inputs: Record<string, TensorSpec> = {
    ...leavesOf(model),
    ...mapValues(text.memory, (shape) => float(...shape)),
    tokens: integers(rows),
    places: integers(rows),
    last: integers(1),
  }
  return trace(inputs, (tensors) => {
    const { tokens, places, last } = tensors as Record<string, tf.Tensor1D>
    const { logits, kept } = text.forwardWithCache(tensors, { tokens, places, last, memory: tensors })
    return { logits, ...keptOutputs(kept) }
  })
}

const keptOutputs = (kept: Parameters): Parameters =>
  Object.fromEntries(Object.entries(kept).map(([name, tensor]) => [keptName(name), tensor]))

/**
 * Maps the tokens of several texts and the memory of earlier ones to the model's predictions.
 * @param base reads in place of the model, without any parameters
 */
export function traceBatchReading(
  model: Model,
  { rows, predictions, memory, columns }: BatchShape,
  base?: Base,
): Promise<Graph> {
  const inputs: Record<string, TensorSpec> = {
    ...(base === undefined && leavesOf(model)),
    ...mapValues(memory, (shape) => float(...shape)),
    tokens: integers(rows),
    places: integers(rows),
    distances: float(rows, columns),
  }
  return trace(inputs, (tensors) => {
    const { tokens, places } = tensors as Record<string, tf.Tensor1D>
    const [last, distances] = [tf.range(0, predictions, 1, 'int32'), tensors.distances as tf.Tensor2D]
    const piece = { tokens, places, last, distances, memory: tensors }
    const { kept, ...predicted } =
      base?.forwardWithCache(piece) ?? textOf(model).forwardWithCache(tensors, piece)
    return { ...predicted, ...keptOutputs(kept) }
  })
}
