// Int8 products in a model that trains all its weights: their accuracy, its check, and when a machine uses them.

import assert from 'node:assert/strict'
import { cosineSimilarity } from '../../../src/base/statistics.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { viewOf } from '../../../src/protocol/vectors/layout.js'
import { syntheticTokens } from '../../../src/training/engine/checks/self-check.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { CHECKS } from '../../../src/training/engine/int8/checked-gradient.js'
import { int8Checks } from '../../../src/training/engine/int8/choice.js'
import { withInt8Products } from '../../../src/training/engine/int8/trained-products.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { peakBytes } from '../../../src/training/engine/onnx/liveness.js'
import { lowerForCpu } from '../../../src/training/engine/onnx/lower-cpu.js'
import { traceGradient } from '../../../src/training/engine/onnx/programs.js'
import { openPlanned, type Work } from '../../../src/training/engine/open-engine.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import type { Model } from '../../../src/training/model/model.js'
import { smallLlama } from '../model/with-adapters.js'

const options = innerSchema.parse({})
const sizes = { width: 128, heads: 2, layers: 1, context: 64 }
const rows = 4
const llama = smallLlama({ ...sizes, keyHeads: 2, hidden: 256 }, 256)

/** The last of some gradients of the same batch. */
async function gradientOf(model: Model, theta: Float32Array, count = 1) {
  const warnings: string[] = []
  const engine = await hostEngine(model, options, 1)
  engine.listen!((warning) => warnings.push(warning))
  const session = engine.train(theta, freshInner(theta.length))
  // Most of the vocabulary does not occur.
  const tokens = syntheticTokens(model, rows).map((token) => token % 32)
  for (let before = 1; before < count; before++) await session.gradient(tokens)
  return { values: (await session.gradient(tokens)).gradient.slice(), warnings }
}

describe('Int8 products with trained weights', () => {
  before(registerGradients)

  it('need no more memory than the plan has for float32', async () => {
    const graph = await traceGradient({ ...llama, recomputes: false }, 16)
    const [exact, rounded] = [graph, withInt8Products(graph)].map((one) => peakBytes(lowerForCpu(one).graph))
    assert.ok(rounded <= 1.05 * exact, `${rounded} against ${exact}`)
  })

  it('are used only for a large step, where they are exact and faster', async () => {
    const wide = smallLlama({ ...sizes, width: 256 })
    const isUsed = async (work: Partial<Work>, checks: Partial<typeof int8Checks> = {}) => {
      const { remarks } = await openPlanned(
        { engine: 'onnx-cpu', device: null, threads: 1 },
        { model: wide, options, batch: 16, int8: true, ...work },
        undefined,
        null,
        undefined,
        { ...int8Checks, exactRange: async () => 'full', measureSpeedup: async () => 2, ...checks },
      )
      return remarks!.includes('int8 products')
    }
    assert.ok(await isUsed({}))
    for (const work of [{ model: llama }, { batch: 8 }, { int8: false }, { onlyReads: true }])
      assert.ok(!(await isUsed(work)), Object.keys(work)[0])
    assert.ok(!(await isUsed({}, { exactRange: async () => 'reduced' })))
    assert.ok(!(await isUsed({}, { measureSpeedup: async () => 1.2 })))
  })

  describe('on this processor', () => {
    let isExact = false
    before(async () => {
      isExact = (await int8Checks.exactRange()) === 'full'
    })

    const models = { Llama: llama, GPT: gpt(resolveModel({ preset: 'nano', ...sizes }, 256)) }
    for (const [name, model] of Object.entries(models))
      it(`give nearly the gradient of a ${name}, also for tokens that do not occur`, async () => {
        const theta = model.initial(1)
        const exact = await gradientOf(model, theta)
        const { values, warnings } = await gradientOf(
          { ...model, trainsInInt8: true },
          theta,
          CHECKS.first + 2,
        )
        // A processor whose sums saturate is never given such a model. If it were, it would fall back.
        if (!isExact && warnings.length > 0) return assert.deepEqual(values, exact.values)
        assert.deepEqual(warnings, [])
        assert.notDeepEqual(values, exact.values)
        const [embedding] = model.layout.tensors
        const unseen = {
          ...embedding,
          offset: embedding.offset + 32 * sizes.width,
          size: embedding.size - 32 * sizes.width,
        }
        for (const part of [...model.layout.tensors.filter(({ shape }) => shape.length === 2), unseen]) {
          const similarity = cosineSimilarity(viewOf(values, part), viewOf(exact.values, part))
          assert.ok(similarity > (isExact ? 0.995 : 0.9), `${similarity} at ${part.offset}`)
        }
      })

    it('give way to float32, with a warning, if a channel has outliers', async () => {
      const theta = llama.initial(1)
      for (const tensor of llama.layout.tensors) {
        const values = viewOf(theta, tensor)
        // The same function, with one channel of each norm a thousand times as large.
        if (/^block.*gain$/.test(tensor.name)) values[0] *= 1000
        if (/\.in\.weight$/.test(tensor.name)) for (let at = 0; at < tensor.shape[1]; at++) values[at] /= 1000
      }
      const { values, warnings } = await gradientOf({ ...llama, trainsInInt8: true }, theta, CHECKS.first + 1)
      assert.match(warnings.join(), /goes on in float32/)
      assert.deepEqual(values, (await gradientOf(llama, theta)).values)
    })
  })
})
