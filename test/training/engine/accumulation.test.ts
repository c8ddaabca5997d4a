// Batches processed in parts train exactly like whole batches.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { eagerEngine } from '../../../src/training/engine/eager/eager.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import {
  microBatches,
  microBatchSizes,
  runningMean,
} from '../../../src/training/engine/memory/micro-batches.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { initialParameters, layoutOf } from '../../../src/training/model/parameters.js'
import { stateOf } from './sessions.js'

const model = resolveModel({ preset: 'nano', width: 16, context: 12 }, 32)
const layout = layoutOf(model)
const options = innerSchema.parse({})
const ROWS = 7
const LEARNING_RATE = 0.01

/**
 * Very different rows, so that wrong weights show: each row uses only a few tokens of its own, and has fewer
 * predictions than the previous one.
 */
const tokens = Int32Array.from({ length: ROWS * (model.context + 1) }, (_, i) => {
  const [row, place] = [Math.floor(i / (model.context + 1)), i % (model.context + 1)]
  const id = (row * 4 + ((i * i) % (row + 1))) % model.vocabulary
  return place < row ? -1 - id : id
})

const engines: readonly [name: string, open: (microBatch?: number) => Promise<Engine>][] = [
  ['onnx-cpu', (microBatch) => hostEngine(gpt(model), options, 1, microBatch)],
  ['wasm', async (microBatch) => eagerEngine(await openBackend('wasm', 1), gpt(model), options, microBatch)],
]

before(registerGradients)

async function steps(engine: Engine, count: number) {
  const zeros = () => new Float32Array(layout.size)
  const session = engine.train(initialParameters(model, 3), { m: zeros(), v: zeros(), updates: 0 })
  try {
    const metrics = []
    for (let step = 0; step < count; step++) metrics.push(await session.step(tokens, LEARNING_RATE))
    return { metrics, ...(await stateOf(session)) }
  } finally {
    session.dispose()
  }
}

/** |a - b| / |b|, Euclidean. */
function difference(a: Float32Array, b: Float32Array): number {
  const norm = (values: Float32Array) => Math.sqrt(values.reduce((sum, value) => sum + value * value, 0))
  return norm(a.map((value, i) => value - b[i])) / norm(b)
}

const close = (actual: number, expected: number) =>
  assert.ok(Math.abs(actual / expected - 1) < 1e-5, `${actual} is not ${expected}`)

for (const [name, open] of engines) {
  describe(`Micro-batches on ${name}`, () => {
    let whole: Awaited<ReturnType<typeof steps>>
    before(async () => {
      whole = await steps(await open(), 1)
    })

    for (const microBatch of [1, 2, 3, 4, 6])
      it(`of at most ${microBatch} of ${ROWS} sequences give the loss, norm and gradient of the whole batch`, async () => {
        const parts = await steps(await open(microBatch), 1)
        close(parts.metrics[0].loss, whole.metrics[0].loss)
        close(parts.metrics[0].norm, whole.metrics[0].norm)
        // After one update from zero the first moment is the clipped gradient times 1 - beta1.
        const off = difference(parts.inner.m, whole.inner.m)
        assert.ok(off < 1e-5, `the gradient differs by ${off}`)
      })

    it('make one update together: clipping, moments and parameters match the whole batch over several steps', async () => {
      const all = await steps(await open(), 4)
      const parts = await steps(await open(3), 4)
      assert.equal(parts.inner.updates, 4)
      close(parts.metrics[3].loss, all.metrics[3].loss)
      assert.ok(difference(parts.theta, all.theta) < 1e-4)
    })

    it('give the evaluation of the whole batch', async () => {
      const theta = initialParameters(model, 3)
      const loss = async (microBatch?: number) => {
        const session = (await open(microBatch)).infer(theta)
        try {
          return (await session.evaluate(tokens)).loss
        } finally {
          session.dispose()
        }
      }
      close(await loss(3), await loss())
    })
  })
}

const pairs = { rowLength: 2, predictions: 1 }

describe('A batch split into micro-batches', () => {
  const rows = fc.integer({ min: 1, max: 300 })
  const most = fc.oneof(fc.integer({ min: 1, max: 300 }), fc.constant(Number.POSITIVE_INFINITY))

  it('has every row once, in order, in as few parts as the limit allows', async () => {
    const law = fc.property(rows, most, (batch, limit) => {
      const parts = microBatches(new Int32Array(2 * batch), pairs, limit)
      assert.equal(parts.length, Math.ceil(batch / Math.min(batch, limit)))
      let next = 0
      for (const part of parts) {
        assert.equal(part.first, next)
        assert.ok(part.rows >= 1 && part.rows <= limit)
        next += part.rows
      }
      assert.equal(next, batch)
    })
    await fc.assert(law)
  })

  it('has parts of at most two sizes, and a smaller one is the last', async () => {
    const law = fc.property(rows, most, (batch, limit) => {
      const sizes = microBatchSizes(batch, limit)
      assert.ok(sizes.length <= 2)
      if (sizes.length === 2) assert.ok(sizes[1] < sizes[0])
    })
    await fc.assert(law)
  })

  it('has a running mean that equals the mean over all rows', async () => {
    const law = fc.property(rows, most, (batch, limit) => {
      const parts = microBatches(new Int32Array(2 * batch), pairs, limit)
      const valueAt = (row: number) => Math.sin(row)
      const meanOf = (first: number, count: number) =>
        Array.from({ length: count }, (_, i) => valueAt(first + i)).reduce((sum, value) => sum + value, 0) /
        count
      const mean = parts.reduce(
        (before, part) => runningMean(before, meanOf(part.first, part.rows), part.weight),
        0,
      )
      assert.ok(Math.abs(mean - meanOf(0, batch)) < 1e-12)
    })
    await fc.assert(law)
  })

  it('gives each part its own tokens', () => {
    const flat = Int32Array.from({ length: 10 }, (_, i) => i)
    const [first, second] = microBatches(flat, pairs, 3).map(({ tokens }) => [...tokens])
    assert.deepEqual(first, [0, 1, 2, 3, 4, 5])
    assert.deepEqual(second, [6, 7, 8, 9])
  })
})
