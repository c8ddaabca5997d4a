// Complete decoders: their initial loss, what they can see, and their gradients.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import { viewOf } from '../../../src/protocol/vectors/layout.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { headOf } from '../../../src/training/model/decoder-model.js'
import { gpt } from '../../../src/training/model/gpt.js'
import * as llamas from '../../../src/training/model/llama.js'
import { type LlamaChoice, resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { type Model, type Parameters, unpack } from '../../../src/training/model/model.js'
import { initialParameters, layoutOf } from '../../../src/training/model/parameters.js'
import { lossAndGradients } from '../../../src/training/model/step.js'
import { made, onBackend, relativeDifference } from './backend.js'

const V = 23

interface Decoder {
  readonly model: Model
  /** Logits of one sequence of ids, [T, 1]. */
  readonly logits: (p: Parameters, ids: tf.Tensor2D) => tf.Tensor2D
}

function likeLlama(choice: Partial<LlamaChoice>): Decoder {
  const config = resolveLlama({ preset: 'nano', width: 16, context: 8, ...choice }, V)
  return {
    model: llamas.llama(config),
    logits: (p, ids) => tf.matMul(llamas.llama(config).decode(p, ids), headOf(p) as tf.Tensor2D, false, true),
  }
}

const config = resolveModel({ preset: 'nano', width: 16, context: 8, headSize: 12 }, V)
const decoders: Readonly<Record<string, Decoder>> = {
  'A GPT': {
    model: gpt(config),
    logits: (p, ids) => tf.matMul(gpt(config).decode(p, ids), headOf(p) as tf.Tensor2D, false, true),
  },
  'A Llama with a head of its own and stretched positions': likeLlama({
    ownHead: true,
    headSize: 12,
    rope: { theta: 50, scaling: { factor: 4, lowFrequency: 1, highFrequency: 2, earlierContext: 8 } },
  }),
  'A Qwen2': likeLlama({ variant: 'qwen2' }),
  'A Qwen3': likeLlama({ variant: 'qwen3', heads: 4, keyHeads: 2 }),
}

/** Parameters far from their small initial values, so that every part of the model matters. */
function livelyParameters({ layout, initial }: Model): Float32Array {
  const noise = made(layout.size, 5)
  return initial(1).map((value, i) => value + 0.3 * noise[i])
}

function tokens(rows: number, length: number, seed = 1): tf.Tensor2D {
  const ids = Int32Array.from(made(rows * length, seed), (x) => Math.floor(((x + 1) / 2) * V))
  return tf.tensor2d(ids, [rows, length], 'int32')
}

for (const [what, { model, logits }] of Object.entries(decoders))
  describe(what, () => {
    onBackend('cpu')
    const { layout } = model
    const lively = () => unpack(tf.tensor1d(livelyParameters(model)), layout)
    const lossOf = (theta: Float32Array, batch: tf.Tensor2D) =>
      tf.tidy(() => model.loss(unpack(tf.tensor1d(theta), layout), batch)).dataSync()[0]

    it('starts with a loss near ln(vocabulary)', () => {
      const loss = lossOf(model.initial(3), tokens(4, 9))
      assert.ok(Math.abs(loss - Math.log(V)) < 0.05, `${loss}`)
    })

    it('gives logits that depend on past tokens but not on future ones', () => {
      const p = lively()
      const ids = tokens(1, 8).dataSync()
      const changed = ids.map((id, t) => (t === 5 ? (id + 1) % V : id))
      const run = (row: ArrayLike<number>) =>
        logits(p, tf.tensor2d([...(row as Int32Array)], [8, 1], 'int32'))
      const [one, other] = [run(ids).dataSync(), run(changed).dataSync()]
      const at = (values: ArrayLike<number>, t: number) =>
        Array.from({ length: V }, (_, v) => values[t * V + v])
      for (let t = 0; t < 5; t++) assert.deepEqual(at(one, t), at(other, t))
      for (let t = 5; t < 8; t++)
        assert.ok(relativeDifference(at(one, t), at(other, t)) > 1e-3, `position ${t}`)
    })

    it('gives the same logits for a short sequence as for the start of a long one', () => {
      const p = lively()
      const ids = tokens(8, 1)
      const long = logits(p, ids)
        .dataSync()
        .slice(0, 3 * V)
      const short = logits(p, tf.slice(ids, [0, 0], [3, 1])).dataSync()
      assert.ok(relativeDifference(short, long) < 1e-5)
    })

    it('has gradients equal to finite differences, for every tensor', () => {
      const theta = livelyParameters(model)
      const batch = tokens(2, 9)
      const { gradients } = lossAndGradients(unpack(tf.tensor1d(theta), layout), batch, model)
      for (const [i, tensor] of layout.tensors.entries()) {
        // Along its gradient g, the loss changes by |g| per unit of distance.
        const g = gradients[i].dataSync<'float32'>()
        const norm = Math.sqrt(g.reduce((sum, x) => sum + x * x, 0))
        const moved = (distance: number) => {
          const values = theta.slice()
          const view = viewOf(values, tensor)
          for (let j = 0; j < view.length; j++) view[j] += (distance * g[j]) / norm
          return lossOf(values, batch)
        }
        const distance = 5e-3
        const slope = (moved(distance) - moved(-distance)) / (2 * distance)
        assert.ok(Math.abs(slope - norm) < 0.01 * norm + 2e-4, `${tensor.name}: ${slope} against ${norm}`)
      }
    })
  })

describe('A GPT with a large hidden layer', () => {
  onBackend('wasm')

  it('computes its MLP a few rows at a time, with the same result', () => {
    const wide = resolveModel({ preset: 'nano', width: 64, layers: 1, context: 8 }, V)
    const wideLayout = layoutOf(wide)
    const p = unpack(tf.tensor1d(initialParameters(wide, 1)), wideLayout)
    // 9000 rows of 256 hidden values take 9.2 MB, which makes two parts; the rows of a single sequence fit in
    // one.
    const rows = 1125
    const batch = tokens(rows, 9)
    const whole = gpt(wide).loss(p, batch).dataSync()[0]
    const halves = [0, 1].map((half) => {
      const size = half === 0 ? 563 : 562
      return (
        gpt(wide)
          .loss(p, tf.slice(batch, [half * 563, 0], [size, 9]))
          .dataSync()[0] * size
      )
    })
    assert.ok(Math.abs(whole - (halves[0] + halves[1]) / rows) < 1e-5)
  })
})
