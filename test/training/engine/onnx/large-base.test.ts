// What a step costs on a GPU with adapters for Qwen3-1.7B and 8 x 512 tokens. Nothing runs, so the base needs no file.
import assert from 'node:assert/strict'
import { sum } from '../../../../src/base/statistics.js'
import { adapterSchema, type BaseBits } from '../../../../src/protocol/swarmfile/adapter-schema.js'
import { registerGradients } from '../../../../src/training/engine/gradients.js'
import { footprintOf } from '../../../../src/training/engine/memory/footprints.js'
import { peakBytes, peakInBuckets } from '../../../../src/training/engine/onnx/liveness.js'
import { lowerForCuda, lowerForWebgpu } from '../../../../src/training/engine/onnx/lower-gpu.js'
import {
  traceBatchReading,
  traceEvaluation,
  traceFlatGradient,
  traceSquares,
  traceUpdate,
} from '../../../../src/training/engine/onnx/programs.js'
import { lowerFor, modelFor } from '../../../../src/training/engine/onnx/targets.js'
import { bytesOf, type Graph } from '../../../../src/training/engine/trace/graph.js'
import { storedOf } from '../../../../src/training/engine/trace/stored.js'
import { adapted } from '../../../../src/training/model/adapters/adapted.js'
import { smallLlama } from '../../model/with-adapters.js'
import { options } from './on-device.js'

const sizes = {
  variant: 'qwen3',
  width: 2048,
  heads: 16,
  keyHeads: 8,
  headSize: 128,
  hidden: 6144,
  context: 512,
} as const
const qwen = (layers: number, baseBits: BaseBits = 16) =>
  adapted(smallLlama({ ...sizes, layers }, 151_936), {
    adapter: adapterSchema.parse({ rank: 16, baseBits }),
    base: 'none',
  })

const storedBytes = (graph: Graph) => sum(Array.from(storedOf(graph).values(), bytesOf))

describe('A large base on a GPU', () => {
  const [model, shallow] = [28, 1].map((layers) => modelFor('webgpu', qwen(layers)))
  let step: Graph[]
  before(async () => {
    registerGradients()
    step = [
      await traceFlatGradient(model, 8),
      await traceSquares(model.layout.size),
      await traceUpdate(model, options),
    ]
  })

  for (const hasHalves of [true, false])
    it(`takes few operators and bytes for a step on WebGPU, ${hasHalves ? 'with' : 'without'} 16-bit floats`, () => {
      const graphs = step.map((graph) => lowerForWebgpu(graph, hasHalves))
      const nodes = graphs.flatMap((graph) => graph.nodes)
      const written = sum(
        nodes.flatMap(({ operator, outputs }) => (operator === 'Reshape' ? [] : outputs.map(bytesOf))),
      )
      assert.ok(nodes.length <= 10_200, `${nodes.length} operators`)
      assert.ok(written <= 250e9, `${written} bytes`)
      const values = nodes.flatMap(({ inputs, outputs }) => [...inputs, ...outputs])
      assert.ok(
        values.every((value) => bytesOf(value) <= 2 ** 27),
        'every device can bind each tensor',
      )
      assert.equal(
        values.some(({ type }) => type === 'float16'),
        hasHalves,
      )
      assert.equal(storedBytes(graphs[0]), model.base!.bytes, 'the tied table is there once')
    })

  it('never has the logits of all tokens at once', async () => {
    for (const graph of [await traceFlatGradient(shallow, 8), await traceEvaluation(shallow, 8)]) {
      const peak = peakBytes(lowerForWebgpu(graph, true))
      assert.ok(peak < 8 * 512 * 151_936 * 4, `${peak} bytes`)
    }
  })

  it('writes replay with no more outputs of an operator than WebGPU can bind', async () => {
    const { memory, context } = shallow.text!
    const { nodes } = lowerForWebgpu(
      await traceBatchReading(
        shallow,
        { rows: 32, predictions: 32, memory, columns: context + 32 },
        shallow.base,
      ),
    )
    assert.ok(nodes.every(({ outputs }) => outputs.length < 8))
  })

  it('is planned by the graph that runs, with the rounding of its buffers', async () => {
    const planned = await footprintOf('onnx-webgpu', { model: qwen(1), options }).activations(8)
    const rounding = planned - peakInBuckets(lowerFor.webgpu(await traceFlatGradient(shallow, 8)))
    // Three matrices of 24 MiB and the table's last 17.5 take 25 each.
    assert.equal((rounding / 2 ** 20).toFixed(1), '10.5')
  })

  it('leaves only blocks of 4 bits to the DequantizeLinear of CUDA, and has its table once', async () => {
    for (const bits of [8, 4] as const) {
      const one = modelFor('cuda', qwen(1, bits))
      const graph = lowerForCuda(await traceFlatGradient(one, 1))
      assert.equal(
        graph.nodes.some(({ operator }) => operator === 'DequantizeLinear'),
        bits === 4,
      )
      assert.equal(storedBytes(graph), one.base!.bytes)
    }
  })
})
