// Adding rows at given indices must not lose updates on several threads. ONNX Runtime's operator for this,
// ScatterND with a reduction, does lose them.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import { innerSchema } from '../../../../src/protocol/swarmfile/inner-schema.js'
import { openBackend } from '../../../../src/training/engine/eager/backends.js'
import { lowerForCpu } from '../../../../src/training/engine/onnx/lower-cpu.js'
import { lowerForCuda, lowerForWebgpu } from '../../../../src/training/engine/onnx/lower-gpu.js'
import { modelFile } from '../../../../src/training/engine/onnx/model-file.js'
import {
  traceEvaluation,
  traceFlatGradient,
  traceGradient,
  traceReading,
  traceStep,
} from '../../../../src/training/engine/onnx/programs.js'
import { resolveModel } from '../../../../src/training/model/config.js'
import { gpt } from '../../../../src/training/model/gpt.js'
import { relativeDifference } from '../../model/backend.js'
import { executeOften, type Feeds, floats, integers, plainly, record } from '../trace/programs.js'
import { readModel } from './onnx-reader.js'

const UPDATES = 2048
const WIDTH = 256

/** Many updates of a few rows, with `rows` different indices in mixed order. */
function updates(vocabulary: number, rows: number): Feeds {
  const ids = Array.from({ length: UPDATES }, (_, n) => ((n * 7919) % rows) * Math.floor(vocabulary / rows))
  return { rows: floats([UPDATES, WIDTH], 1), ids: integers([UPDATES], ids) }
}

/** The expected sums, computed sequentially in float64. */
function sums({ rows, ids }: Feeds, vocabulary: number): Float64Array {
  const table = new Float64Array(vocabulary * WIDTH)
  for (const [n, id] of ids.data.entries()) {
    for (let i = 0; i < WIDTH; i++) table[id * WIDTH + i] += rows.data[n * WIDTH + i]
  }
  return table
}

describe('Adding 2048 rows of 256 at repeated indices on 2 threads', () => {
  const cases = [
    { vocabulary: 2304, rows: 16, runs: 10, what: 'a few rows of a vocabulary larger than the updates' },
    { vocabulary: 2304, rows: 1024, runs: 10, what: 'many rows of a vocabulary larger than the updates' },
    { vocabulary: 64, rows: 16, runs: 40, what: 'a few rows of a small vocabulary' },
    { vocabulary: 64, rows: 64, runs: 40, what: 'all rows of a small vocabulary' },
  ]
  for (const { vocabulary, rows, runs, what } of cases) {
    it(`loses none in ${what}, and is bitwise reproducible`, async () => {
      const feeds = updates(vocabulary, rows)
      const graph = await record(feeds, (t) => ({
        table: tf.scatterND(tf.reshape(t.ids, [UPDATES, 1]), t.rows, [vocabulary, WIDTH]),
      }))
      const expected = sums(feeds, vocabulary)
      const [first, ...others] = await executeOften(plainly(graph), feeds, 2, runs)
      const difference = relativeDifference(first.table.values, expected)
      assert.ok(difference < 1e-5, `the sums differ by ${difference}`)
      const bits = Buffer.from(first.table.values.buffer)
      for (const { table } of others) assert.ok(bits.equals(Buffer.from(table.values.buffer)))
    })
  }
})

describe('No training program', () => {
  before(() => openBackend('cpu', 1))

  for (const vocabulary of [16, 512]) {
    it(`has a scatter with a reduction, with a vocabulary of ${vocabulary} and 64 tokens`, async () => {
      const config = resolveModel({ preset: 'nano', layers: 1 }, vocabulary)
      const model = gpt(config)
      const recorded = [
        await traceGradient(model, 2),
        await traceFlatGradient(model, 2),
        await traceStep(model, 2, innerSchema.parse({})),
        await traceEvaluation(model, 2),
        await traceReading(model, 3),
      ]
      let scatters = 0
      for (const graph of recorded) {
        for (const lowered of [lowerForCpu(graph).graph, lowerForWebgpu(graph), lowerForCuda(graph)]) {
          for (const { operator, domain, attributes } of readModel(modelFile(lowered)).graph.nodes) {
            assert.notEqual(domain, 'trace', `${operator} is not lowered`)
            if (!operator.startsWith('Scatter')) continue
            scatters += 1
            assert.deepEqual(attributes, {}, operator)
          }
        }
      }
      // The gradient of the cross-entropy contains a scatter, so the check is not empty.
      assert.ok(scatters > 0)
    })
  }
})
