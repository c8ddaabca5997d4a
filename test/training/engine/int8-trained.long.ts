// Int8 products in a model that trains all its weights: their accuracy, its check, and when a machine uses them.

import assert from 'node:assert/strict'
import { cosineSimilarity, sum } from '../../../src/base/statistics.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { viewOf } from '../../../src/protocol/vectors/layout.js'
import { syntheticTokens } from '../../../src/training/engine/checks/self-check.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { CHECKS } from '../../../src/training/engine/int8/checked-gradient.js'
import { int8Checks } from '../../../src/training/engine/int8/choice.js'
import { ditheredLogits } from '../../../src/training/engine/int8/dithering.js'
import { withInt8Products } from '../../../src/training/engine/int8/trained-products.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { peakBytes } from '../../../src/training/engine/onnx/liveness.js'
import { lowerForCpu } from '../../../src/training/engine/onnx/lower-cpu.js'
import { traceGradient } from '../../../src/training/engine/onnx/programs.js'
import { compile, loadRuntime, onCpu, tensorFor } from '../../../src/training/engine/onnx/runtime.js'
import { openPlanned, type Work } from '../../../src/training/engine/open-engine.js'
import { GraphBuilder, producer } from '../../../src/training/engine/trace/graph.js'
import { Recording } from '../../../src/training/engine/trace/recording.js'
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
    for (const model of [llama, smallLlama({ ...sizes, keyHeads: 2, hidden: 256 }, 32_000)]) {
      const graph = await traceGradient({ ...model, recomputes: false }, 16)
      const [exact, rounded] = [graph, withInt8Products(graph)].map((one) =>
        peakBytes(lowerForCpu(one).graph),
      )
      assert.ok(rounded <= 1.05 * exact, `${rounded} against ${exact}`)
    }
  })

  it('round probabilities so that the errors cancel over the tokens of each column', async () => {
    const [N, V] = [512, 1024]
    const builder = new GraphBuilder()
    const record = new Recording(builder)
    const p = builder.input('p', { type: 'float32', shape: [N, V] })
    // Column 0 has all the targets.
    const targets = Array.from({ length: N }, (_, row) => [row, 0]).flat()
    const replacements = builder.constant(new Float32Array(N).fill(-1), { type: 'float32', shape: [N] })
    const scatter = record.one(
      'ScatterND',
      [p, record.reshape(record.int64(targets), [N, 2]), replacements],
      p.shape,
    )
    const { levels } = ditheredLogits(record, producer(scatter)!)
    const graph = builder.finish([{ name: 'p', value: p }], [{ name: 'levels', value: levels }])
    const values = Float32Array.from({ length: N * V }, (_, at) => (at % V) * 2e-6)
    const feeds = { p: tensorFor(await loadRuntime(), graph, 'p', values) }
    const { data } = (await (await compile(graph, onCpu(1))).run(feeds, { levels: null })).levels
    for (let column = 0; column < V; column++) {
      const total = sum(Array.from({ length: N }, (_, row) => Number(data[row * V + column]) - 128))
      const exact = 128 * N * (column === 0 ? -1 : values[column])
      assert.ok(Math.abs(total - exact) <= 1.01, `${total} against ${exact} in column ${column}`)
    }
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

    it("dither the gradient of a large vocabulary's logits, which is then right on average", async () => {
      const model = smallLlama({ ...sizes, keyHeads: 2, hidden: 256 }, 4096)
      const theta = model.initial(1)
      const [embedding] = model.layout.tensors
      const unseen = { ...embedding, offset: 32 * sizes.width, size: embedding.size - 32 * sizes.width }
      const [exact, rounded] = await Promise.all(
        [model, { ...model, trainsInInt8: true }].map(async (one) =>
          (await hostEngine(one, options, 1)).train(theta, freshInner(theta.length)),
        ),
      )
      const [exactSum, roundedSum] = [new Float64Array(unseen.size), new Float64Array(unseen.size)]
      const tokens = syntheticTokens(model, rows).map((token) => token % 32)
      const addGradient = async (session: typeof exact, total: Float64Array) => {
        for (const [at, value] of viewOf((await session.gradient(tokens)).gradient, unseen).entries())
          total[at] += value
      }
      for (let batch = 0; batch < 64; batch++) {
        // Other last targets give other noise, and the same probabilities.
        tokens[tokens.length - 1] = batch % 32
        tokens[model.rowLength - 1] = Math.floor(batch / 32) * 31
        await addGradient(exact, exactSum)
        await addGradient(rounded, roundedSum)
      }
      const [reference, one] = [await exact.gradient(tokens), await rounded.gradient(tokens)]
      assert.deepEqual(await rounded.gradient(tokens), one)
      for (const part of model.layout.tensors) {
        const similarity = cosineSimilarity(viewOf(one.gradient, part), viewOf(reference.gradient, part))
        assert.ok(similarity > (isExact ? 0.995 : 0.9), `${similarity} in ${part.name}`)
      }
      // Every probability is far below half a level, so rounding to the nearest one would leave nothing.
      assert.ok(cosineSimilarity(exactSum, roundedSum) > 0.98)
      const [exactNorm, roundedNorm] = [exactSum, roundedSum].map((total) =>
        total.reduce((a, b) => Math.hypot(a, b)),
      )
      assert.ok(Math.abs(roundedNorm / exactNorm - 1) < 0.05, `${roundedNorm} against ${exactNorm}`)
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
