// Compares Muon (Jordan et al., with the scale of arXiv 2502.16982) with a reference implementation.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import { stepCost } from '../../../src/protocol/inner/muon-work.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { deviceEngine } from '../../../src/training/engine/onnx/device-engine.js'
import { mlp } from '../../../src/training/model/mlp.js'
import { muonPart } from '../../../src/training/model/muon.js'
import { orthogonalized } from '../../../src/training/model/newton-schulz.js'
import { made, relativeDifference } from '../../training/model/backend.js'
import { distanceFromMuon, muonModels, muonOptions, newtonSchulz } from './muon-oracle.js'

describe('Muon', () => {
  before(() => openBackend('cpu', 1))

  it("orthogonalizes by five steps X <- 3.4445 X - 4.775 (XX')X + 2.0315 (XX')^2 X, times 0.2 sqrt(larger side)", () => {
    // Square, wide and tall; of full rank, and of rank 2 with a trace of noise, where rounding matters most.
    const shapes = [
      [12, 12],
      [12, 40],
      [40, 12],
      [14, 12],
    ]
    const matrices = shapes.flatMap(([rows, columns]) =>
      [1, 1e-3].map((noise) => {
        const values = made(rows * columns, rows).map((value, i) => noise * value + Math.sin(i))
        return tf.tensor2d(values, [rows, columns])
      }),
    )
    for (const [i, actual] of orthogonalized(matrices).entries()) {
      const scale = 0.2 * Math.sqrt(Math.max(...actual.shape))
      const expected = Float32Array.from(
        newtonSchulz(matrices[i].arraySync()).flat(),
        (value) => scale * value,
      )
      const difference = relativeDifference(actual.dataSync<'float32'>(), expected)
      assert.ok(difference < 1e-4, `matrix ${i} is ${difference} away`)
    }
  })

  it('gives a zero update for zero momentum', () => {
    const [direction] = orthogonalized([tf.zeros([4, 9])])
    assert.ok(direction.dataSync().every((value) => value === 0))
  })

  // The conformance suite does the same on each engine that this machine has.
  it('moves q, k, v and the other matrices of blocks by their orthogonalized Nesterov momentum, and the rest by AdamW', async () => {
    for (const [i, model] of muonModels.entries()) {
      const engine = await deviceEngine('cpu', model, muonOptions, 0, i === 0 ? undefined : 2)
      const distance = await distanceFromMuon(engine, model)
      assert.ok(distance < 1e-4, `a ${model.kind} is ${distance} of a step away`)
    }
  })

  it('refuses a model without blocks', () => {
    const model = mlp({ inputs: 4, classes: 2, width: 4 })
    assert.throws(() => muonPart(model, muonOptions), { message: /kind mlp/, remedy: /method: adamw/ })
  })
})

describe('The cost of a step', () => {
  const cost = (model: object, inner: object, vocabulary?: number) =>
    stepCost(
      {
        model: modelSchema.parse({ kind: 'llama', preset: 'mini', ...model }),
        inner: innerSchema.parse(inner),
      },
      vocabulary,
    )

  it('is 1 without Muon, for any model', () => {
    assert.deepEqual([cost({}, {}), cost({ kind: 'mlp' }, { method: 'gradient' })], [1, 1])
  })

  it('with Muon rises with the width, and falls with the tokens of a batch and the vocabulary', () => {
    const muon = { method: 'muon' }
    const usual = cost({}, muon)
    assert.ok(cost({ width: 192 }, muon) > usual)
    for (const less of [cost({}, { ...muon, batch: 16 }), cost({ context: 128 }, muon), cost({}, muon, 4096)])
      assert.ok(less > 1 && less < usual, `${less} and ${usual}`)
  })
})
