// LoRA (arXiv 2106.09685) over a frozen base, against the same model with all of its weights.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { baseTensors } from '../../../src/peer/pretrained/base-file.js'
import { maxRowUse, packedRow, paddedRow, type RowSize } from '../../../src/protocol/inner/packed-row.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { viewOf } from '../../../src/protocol/vectors/layout.js'
import { syntheticTokens } from '../../../src/training/engine/checks/self-check.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { peakBytes } from '../../../src/training/engine/onnx/liveness.js'
import { lowerForCpu } from '../../../src/training/engine/onnx/lower-cpu.js'
import { lowerForWebgpu } from '../../../src/training/engine/onnx/lower-gpu.js'
import { traceFlatGradient, traceGradient } from '../../../src/training/engine/onnx/programs.js'
import { traceTrimmedGradient } from '../../../src/training/engine/onnx/trimmed-gradient.js'
import { openEngine, openPlanned } from '../../../src/training/engine/open-engine.js'
import { productsOf } from '../../../src/training/engine/trace/resizable.js'
import { adapted } from '../../../src/training/model/adapters/adapted.js'
import { BLOCK } from '../../../src/training/model/adapters/base-layout.js'
import { targetsOf } from '../../../src/training/model/adapters/lora.js'
import { dequantize, quantize } from '../../../src/training/model/adapters/quantize.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import type { Model } from '../../../src/training/model/model.js'
import { dequantizedAtOnce } from '../../../src/training/model/operations/frozen.js'
import { toPretrained, transposed } from '../../../src/training/model/pretrained/tensors.js'
import { withOwnCache } from '../../support/own-cache.js'
import { conversationsOf, flatOf } from '../engine/packed-rows.js'
import { relativeDifference } from './backend.js'
import { shaken, smallDecoders, smallLlama, withAdapters } from './with-adapters.js'

const options = innerSchema.parse({})

async function gradientOf(model: Model, theta: Float32Array) {
  const session = (await hostEngine(model, options, 1)).train(theta, freshInner(theta.length))
  const { loss, gradient } = await session.gradient(syntheticTokens(model, 2))
  const copy = gradient.slice()
  session.dispose()
  return { loss, gradient: copy }
}

async function logitsOf(model: Model, theta: Float32Array): Promise<Float32Array> {
  return (await hostEngine(model, options, 1)).infer(theta).nextLogits([3, 1, 4, 1, 5])
}

/** scale X Y, for X [m, k] and Y [k, n]. */
function product(x: Float32Array, y: Float32Array, k: number, scale: number): Float32Array {
  const n = y.length / k
  return Float32Array.from({ length: (x.length / k) * n }, (_, at) => {
    let sum = 0
    for (let i = 0; i < k; i++) sum += x[Math.floor(at / n) * k + i] * y[i * n + (at % n)]
    return scale * sum
  })
}

function assertClose(own: ArrayLike<number>, expected: ArrayLike<number>, what = ''): void {
  const difference = relativeDifference(own, expected)
  assert.ok(difference < 2e-5, `${what} differs by ${difference}`)
}

describe('A model with adapters', () => {
  withOwnCache()
  before(registerGradients)

  for (const [i, [name, whole]] of Object.entries(smallDecoders).entries()) {
    const baseBits = ([4, 8, 16] as const)[i % 3]
    it(`Eq. 3: computes with W + (alpha / r) B A, and has its gradients, for ${name} in ${baseBits} bits`, async () => {
      const { model, adapter, theta, merged } = await withAdapters(whole, { baseBits })
      assertClose(await logitsOf(model, theta), await logitsOf(whole, merged))
      const [own, full] = [await gradientOf(model, theta), await gradientOf(whole, merged)]
      assertClose([own.loss], [full.loss])
      const ofWeights = toPretrained(full.gradient, whole.decoder)
      const placed = new Map(model.layout.tensors.map((tensor) => [tensor.name, tensor]))
      for (const { weight, a, b } of targetsOf(whole.decoder, adapter)) {
        const [A, B] = [placed.get(a)!, placed.get(b)!]
        const [inputs, outputs] = [A.shape[1], B.shape[0]]
        const { data } = ofWeights.find((tensor) => tensor.name.endsWith(weight.name))!
        const dW = weight.transposed ? data : transposed(data, outputs)
        assertClose(viewOf(own.gradient, A), product(transposed(viewOf(theta, B), 3), dW, outputs, 5 / 3), a)
        assertClose(
          viewOf(own.gradient, B),
          product(dW, transposed(viewOf(theta, A), inputs), inputs, 5 / 3),
          b,
        )
      }
    })
  }

  it('starts as its base, and changes only the layers that are named', async () => {
    const whole = smallLlama()
    const { model, frozen, merged } = await withAdapters(whole, { targets: ['v_proj'] })
    assertClose(await logitsOf(model, model.initial(1)), await logitsOf(whole, frozen))
    const before = toPretrained(frozen, whole.decoder)
    const changed = toPretrained(merged, whole.decoder).filter(
      ({ data }, i) => String(data) !== String(before[i].data),
    )
    assert.deepEqual(
      changed.map(({ name }) => name),
      [0, 1].map((layer) => `model.layers.${layer}.self_attn.v_proj.weight`),
    )
  })

  it('has the same gradient if its layers are widened in parts, in any number of bits', async () => {
    const { layer } = dequantizedAtOnce
    for (const [i, whole] of [smallLlama(), smallDecoders['a GPT-2'], smallLlama()].entries()) {
      const { model, theta } = await withAdapters(whole, { baseBits: ([4, 8, 16] as const)[i] })
      const { gradient } = await gradientOf(model, theta)
      dequantizedAtOnce.layer = 700
      const inParts = await gradientOf(model, theta).finally(() =>
        Object.assign(dequantizedAtOnce, { layer }),
      )
      assertClose(inParts.gradient, gradient)
    }
  })

  it('has the right head if its table is widened in parts', async () => {
    const whole = smallLlama({ layers: 1 }, 70_001)
    const { model, theta, merged } = await withAdapters(whole)
    assertClose(await logitsOf(model, theta), await logitsOf(whole, merged))
    const { loss, gradient } = await gradientOf(model, theta)
    const step = 1e-2 / Math.hypot(...gradient)
    const [up, down] = [step, -step].map((by) => theta.map((value, i) => value + by * gradient[i]))
    const slope = ((await gradientOf(model, up)).loss - (await gradientOf(model, down)).loss) / (2 * step)
    assert.ok(loss > 0 && Math.abs(slope / Math.hypot(...gradient) ** 2 - 1) < 0.01, `slope ${slope}`)
  })

  it('is refused for a layer that the model lacks, and by an eager engine', async () => {
    await assert.rejects(withAdapters(smallLlama(), { targets: ['c_attn'] }), {
      message: /names c_attn, but the model has no such layer/,
      remedy: 'choose among q_proj, k_proj, v_proj, o_proj, gate_proj, up_proj, down_proj',
    })
    const { model } = await withAdapters(smallLlama())
    await assert.rejects(
      openEngine({ engine: 'cpu', device: null, threads: 1 }, { model, options, batch: 1 }),
      {
        message: 'the engine cpu does not support adapters',
      },
    )
  })
})

describe('Activations that are recomputed', () => {
  withOwnCache()
  before(registerGradients)

  it('give the same bits, with adapters and with all weights', async () => {
    const { model, theta } = await withAdapters(smallDecoders['a Qwen3'])
    const whole = smallDecoders['a GPT-2']
    for (const [one, values] of [
      [model, theta],
      [whole, shaken(whole)],
    ] as const)
      assert.deepEqual(await gradientOf({ ...one, recomputes: true }, values), await gradientOf(one, values))
  })

  /** Nothing runs, so it needs no file. */
  const deep = (layers: number): Model => {
    const sizes = {
      preset: 'nano',
      width: 256,
      heads: 4,
      keyHeads: 2,
      hidden: 1024,
      context: 32,
      layers,
    } as const
    return adapted(llama(resolveLlama(sizes, 64)), {
      adapter: adapterSchema.parse({ rank: 1, baseBits: 4 }),
      base: 'none',
    })
  }

  it('leave little more than its input to a further block, and never a widened matrix', async () => {
    const [input, matrix] = [32 * 256 * 4, 256 * 1024 * 4]
    const lowered = [
      async (model: Model) => lowerForCpu(await traceGradient(model, 1)).graph,
      async (model: Model) => lowerForWebgpu(await traceFlatGradient(model, 1)),
    ]
    for (const lower of lowered) {
      const perBlock = async (recomputes: boolean) =>
        (peakBytes(await lower({ ...deep(5), recomputes })) -
          peakBytes(await lower({ ...deep(3), recomputes }))) /
        2
      const [kept, twice] = [await perBlock(false), await perBlock(true)]
      assert.ok(kept > 10 * input && kept < matrix, `${kept} bytes`)
      assert.ok(twice < 3 * input, `${twice} bytes`)
    }
  })

  it('are chosen if the limit allows nothing else', async () => {
    const choice = { engine: 'onnx-cpu', device: null, threads: 1 }
    const work = { model: deep(3), options, batch: 1 }
    const free = (await openPlanned(choice, work)).memory!
    const tight = (
      await openPlanned(choice, { ...work, maxMemory: free.total + 1e6 - 1, beside: { program: 1e6 } })
    ).memory!
    assert.deepEqual(
      [free.recomputes, tight.recomputes, tight.base],
      [undefined, true, work.model.base?.bytes],
    )
    assert.ok(tight.total < free.total)
  })
})

describe('The rounding of a base', () => {
  withOwnCache()
  const blocks = fc.float32Array({ minLength: 2 * BLOCK, maxLength: 2 * BLOCK, min: -8, max: 8, noNaN: true })

  for (const bits of [8, 4] as const)
    it(`in ${bits} bits errs by at most one level of each block, and half of one except at the top`, async () => {
      const law = fc.property(blocks, (values) => {
        const back = dequantize(quantize(values, bits), values.length, bits)
        for (const [i, value] of values.entries()) {
          const block = values.subarray(i - (i % BLOCK)).subarray(0, BLOCK)
          const largest = Math.max(...block.map(Math.abs))
          const level = largest / 2 ** (bits - 1)
          // Scales have 11 bits, and none is finer than 2^-24.
          const slack = largest * 2 ** -10 + 2 ** (bits - 24)
          assert.ok(
            Math.abs(back[i] - value) <= (Math.abs(value) > largest - level ? level : level / 2) + slack,
          )
        }
      })
      await fc.assert(law, { numRuns: 50 })
    })

  for (const baseBits of [16, 8, 4] as const)
    it(`in ${baseBits} bits is read back in any part`, async () => {
      const { model } = await withAdapters(smallLlama(), { baseBits })
      const tensors = baseTensors(model.base!.path, model.decoder!, baseBits)
      const matrix = tensors.find(({ name }) => name.includes('up_proj'))!
      const all = await matrix.read(0, 48 * 32)
      for (const [begin, end] of [
        [0, 1],
        [33, 95],
        [64, 128],
        [1_501, 1_536],
      ])
        assert.deepEqual(await matrix.read(begin, end), all.slice(begin, end))
    })

  it('in 16 bits keeps the values of bfloat16, except for a trace of the smallest', () => {
    const values = new Float32Array(Uint32Array.from({ length: 0x4700 }, (_, bits) => bits << 16).buffer)
    const back = dequantize(quantize(values, 16), values.length, 16)
    assert.ok(values.every((value, i) => Math.abs(back[i] - value) <= (value < 2 ** -17 ? 2 ** -25 : 0)))
  })
})

describe('Adapters on packed rows', () => {
  withOwnCache()

  const rows = conversationsOf(3, 64)
  const batchOf = (size: RowSize, some = rows) => flatOf(some.map((row) => packedRow(row, size)))

  for (const [name, whole] of Object.entries(smallDecoders))
    it(`give ${name} the gradient of each conversation alone, however much of a row is padding`, async () => {
      const { decoder } = whole
      const { model: plain, theta } = await withAdapters(whole)
      const open = async (model: Model) =>
        (await hostEngine(model, options, 1)).train(theta, freshInner(theta.length))
      const alone = await open(plain)
      // The first has an odd number of slots, the second several blocks of targets.
      for (const size of [
        { slots: 15, targets: 9 },
        { slots: 300, targets: 70_000 },
      ]) {
        const packed = decoder.kind === 'gpt' ? gpt(decoder.config, size) : llama(decoder.config, size)
        const together = await open({ ...(await withAdapters(packed)).model, recomputes: size.slots > 15 })
        for (const some of [rows, rows.map((row) => row.slice(-1))]) {
          const expected = await alone.gradient(flatOf(some.flat().map((one) => paddedRow(one, 12))))
          const { loss, gradient } = await together.gradient(batchOf(size, some))
          assert.ok(Math.abs(loss / expected.loss - 1) < 1e-5)
          assert.ok(relativeDifference(gradient, expected.gradient) < 1e-4)
        }
      }
    })

  it('compute only as many slots and targets as the fullest row uses', async () => {
    const size = { slots: 200, targets: 80 }
    const { model } = await withAdapters(llama(resolveLlama({ preset: 'nano', context: 12 }, 64), size))
    const { sizesFor } = await traceTrimmedGradient(model, size, 2)
    assert.deepEqual(maxRowUse(batchOf(size), size), { slots: 14, targets: 9, replayed: 0 })
    assert.deepEqual(sizesFor(batchOf(size)), productsOf([14 / 2, 9, 1, 9 + 1]))
  })
})
