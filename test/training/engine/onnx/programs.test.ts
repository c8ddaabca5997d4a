// The traced training programs. Each gives the same results as the model's code on the cpu backend.

import * as tf from '@tensorflow/tfjs-core'
import { viewOf } from '../../../../src/protocol/vectors/layout.js'
import { registerGradients } from '../../../../src/training/engine/gradients.js'
import {
  keptName,
  traceEvaluation,
  traceFlatGradient,
  tracePull,
  traceReading,
  traceSquares,
  traceStep,
  traceUpdate,
} from '../../../../src/training/engine/onnx/programs.js'
import type { Graph } from '../../../../src/training/engine/trace/graph.js'
import { adamw } from '../../../../src/training/model/adamw.js'
import { textOf } from '../../../../src/training/model/architecture.js'
import { resolveModel } from '../../../../src/training/model/config.js'
import { gpt } from '../../../../src/training/model/gpt.js'
import { type Parameters, unpack } from '../../../../src/training/model/model.js'
import { initialParameters, layoutOf } from '../../../../src/training/model/parameters.js'
import { lossAndGradients, type StepInputs, trainingStep } from '../../../../src/training/model/step.js'
import {
  assertEqualResults,
  execute,
  type Feeds,
  floats,
  type Given,
  integers,
  onCpu,
  type Program,
  plainly,
} from '../trace/programs.js'

const TOLERANCE = 2e-5
const options = { weightDecay: 0.1, beta1: 0.9, beta2: 0.95, epsilon: 1e-8, clip: 0.5 }
const config = resolveModel({ preset: 'nano', width: 16, context: 8 }, 23)
const layout = layoutOf(config)
const model = gpt(config)
const ROWS = 3

const scalar = (data: number): Given => ({ shape: [], dtype: 'float32', data: Float32Array.of(data) })
const flat = (data: Float32Array): Given => ({ shape: [data.length], dtype: 'float32', data })
const positive = (given: Given): Given => ({ ...given, data: (given.data as Float32Array).map(Math.abs) })
const ids = (rows: number, length: number): Given =>
  integers(
    [rows, length],
    Array.from({ length: rows * length }, (_, i) => (i * i + 5) % config.vocabulary),
  )

const theta = initialParameters(config, 1)
const scalars = { learningRate: scalar(0.01), correction1: scalar(0.19), correction2: scalar(0.0975) }
const leaves = Object.fromEntries(
  layout.tensors.map((tensor) => [
    tensor.name,
    { shape: tensor.shape, dtype: 'float32', data: viewOf(theta, tensor).slice() } as Given,
  ]),
)

async function assertEqual(graph: Promise<Graph>, feeds: Feeds, expected: Program): Promise<void> {
  assertEqualResults(await execute(plainly(await graph), feeds), await onCpu(feeds, expected), TOLERANCE)
}

describe('A traced program', () => {
  before(() => registerGradients())

  it('updates parameters and moments like AdamW, with and without weight decay', async () => {
    const feeds = {
      theta: floats([layout.size], 1),
      m: floats([layout.size], 2),
      v: positive(floats([layout.size], 3)),
      gradient: floats([layout.size], 4),
      norm: scalar(2),
      ...scalars,
    }
    await assertEqual(traceUpdate(model, options), feeds, (given) => {
      const state = given as unknown as StepInputs
      const g = given.gradient as tf.Tensor1D
      const next = adamw(state, g, given.norm as tf.Scalar, state, layout.decayed, options)
      return { nextTheta: next.theta, nextM: next.m, nextV: next.v }
    })
  })

  it('sums the squares of a gradient', async () => {
    await assertEqual(traceSquares(300), { gradient: floats([300], 1) }, ({ gradient }) => {
      return { squares: tf.sum(tf.square(gradient)) }
    })
  })

  it('pulls parameters towards an anchor by a given strength', async () => {
    const feeds = { theta: floats([9], 1), anchor: floats([9], 2), strength: scalar(0.25) }
    await assertEqual(tracePull(9), feeds, (given) => {
      return { nextTheta: tf.add(tf.mul(given.theta, 0.75), tf.mul(given.anchor, 0.25)) }
    })
  })

  it('computes the gradient for all parameters at once', async () => {
    const feeds = { theta: flat(theta), tokens: ids(ROWS, config.context + 1) }
    await assertEqual(traceFlatGradient(model, ROWS), feeds, (given) => {
      const parameters = unpack(given.theta as tf.Tensor1D, layout)
      const { loss, gradients } = lossAndGradients(parameters, given.tokens as tf.Tensor2D, model)
      return { loss, gradient: tf.concat(gradients.map((gradient) => tf.reshape(gradient, [-1]))) }
    })
  })

  it('takes a whole step: forward, backward, clip and AdamW', async () => {
    const feeds = {
      theta: flat(theta),
      m: floats([layout.size], 2, 1e-3),
      v: positive(floats([layout.size], 3, 1e-4)),
      tokens: ids(ROWS, config.context + 1),
      ...scalars,
    }
    await assertEqual(traceStep(model, ROWS, options), feeds, (given) => {
      const next = trainingStep(given as unknown as StepInputs, model, options)
      const { loss, norm } = next
      return { nextTheta: next.theta, nextM: next.m, nextV: next.v, loss, norm }
    })
  })

  it('does not change the state if a step is not finite', async () => {
    const broken = theta.slice()
    broken[0] = Number.POSITIVE_INFINITY
    const state = { theta: flat(broken), m: floats([layout.size], 2), v: positive(floats([layout.size], 3)) }
    const feeds = { ...state, tokens: ids(ROWS, config.context + 1), ...scalars }
    const { nextM, nextV } = await execute(plainly(await traceStep(model, ROWS, options)), feeds)
    const unchanged = await onCpu(state, ({ m, v }) => ({ nextM: m, nextV: v }))
    assertEqualResults({ nextM, nextV }, unchanged, 0)
  })

  it('evaluates the loss and the likeliest tokens without a gradient', async () => {
    const feeds = { ...leaves, tokens: ids(ROWS, config.context + 1) }
    await assertEqual(traceEvaluation(model, ROWS), feeds, (given) => {
      const inputs = [given as Parameters, given.tokens as tf.Tensor2D] as const
      return { loss: gpt(config).loss(...inputs), likeliest: gpt(config).evaluate(...inputs).likeliest! }
    })
  })

  for (const rows of [1, 4])
    it(`reads ${rows} more tokens of a text with the memory of earlier ones`, async () => {
      const { memory, forwardWithCache } = textOf(model)
      const past = Object.entries(memory).map(([name, shape], i) => [name, floats([...shape], i + 1)])
      const piece = {
        tokens: integers([rows], [3, 1, 4, 1].slice(0, rows)),
        places: integers([rows], [3, 4, 5, 6].slice(0, rows)),
      }
      const feeds = { ...leaves, ...Object.fromEntries(past), ...piece, last: integers([1], [rows - 1]) }
      await assertEqual(traceReading(model, rows), feeds, (given) => {
        const { tokens, places, last } = given as Record<string, tf.Tensor1D>
        const { logits, kept } = forwardWithCache(given as Parameters, {
          tokens,
          places,
          last,
          memory: given as Parameters,
        })
        const named = Object.entries(kept).map(([name, tensor]) => [keptName(name), tensor])
        return { logits, ...Object.fromEntries(named) }
      })
    })
})
