// Int8 products with a frozen base: their accuracy, their file, and when a machine uses them.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { pidScope } from '../../../src/base/node/process-identity.js'
import { mean, sum } from '../../../src/base/statistics.js'
import { profileGradient } from '../../../src/lab/bench/finetune/step-profile.js'
import { packedRow } from '../../../src/protocol/inner/packed-row.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { subtract } from '../../../src/protocol/vectors/vector.js'
import { type Engine, freshInner } from '../../../src/training/engine/engine.js'
import { Lanes } from '../../../src/training/engine/generation/lanes.js'
import { generateReplay } from '../../../src/training/engine/generation/replay-writer.js'
import { int8Checks, openWithInt8 } from '../../../src/training/engine/int8/choice.js'
import { ensureWritten, int8FileOf } from '../../../src/training/engine/int8/int8-file.js'
import { int8Layout } from '../../../src/training/engine/int8/layout.js'
import { exactRange, type Multiply } from '../../../src/training/engine/int8/processor-check.js'
import { withOwnTargets } from '../../../src/training/engine/int8/replay-targets.js'
import { runOnce } from '../../../src/training/engine/int8/run-once.js'
import { footprintsOf } from '../../../src/training/engine/memory/footprints.js'
import { bestPlan } from '../../../src/training/engine/memory/memory-plan.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { lowerForCpu } from '../../../src/training/engine/onnx/lower-cpu.js'
import { traceEvaluation } from '../../../src/training/engine/onnx/programs.js'
import { segmentsOf } from '../../../src/training/engine/onnx/segments.js'
import { openPlanned, type Work } from '../../../src/training/engine/open-engine.js'
import type { Graph } from '../../../src/training/engine/trace/graph.js'
import { storedOf } from '../../../src/training/engine/trace/stored.js'
import { trace } from '../../../src/training/engine/trace/trace.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import type { Int8File, Model } from '../../../src/training/model/model.js'
import { stored } from '../../../src/training/model/operations/frozen.js'
import { tf } from '../../../src/training/model/tensorflow.js'
import { withOwnCache } from '../../support/own-cache.js'
import { relativeDifference } from '../model/backend.js'
import { withAdapters } from '../model/with-adapters.js'
import { batchWith, data, row, script } from './replayed.js'

const options = innerSchema.parse({})
const sizes = { preset: 'nano', width: 32, heads: 2, layers: 1, context: 12 } as const
/** The head has two parts, and the second has an odd number of rows. */
const vocabulary = 69
const passing = { ...int8Checks, isLargeEnough: () => true, measureSpeedup: async () => 2 }

async function gradientOn(engine: Engine, theta: Float32Array, batch: Int32Array): Promise<Float32Array> {
  const session = engine.train(theta, freshInner(theta.length))
  const gradient = (await session.gradient(batch)).gradient.slice()
  session.dispose()
  return gradient
}

function assertRounded(actual: Float32Array, exact: Float32Array): void {
  const difference = relativeDifference(actual, exact)
  assert.ok(difference > 1e-4 && difference < 0.05, `they are ${difference} apart`)
}

describe('Int8 products', () => {
  withOwnCache()
  let model: Model
  let theta: Float32Array
  let [exact, fast]: Engine[] = []
  const open = (work: Partial<Work>) =>
    openPlanned(
      { engine: 'onnx-cpu', device: null, threads: 1 },
      { model, options, batch: 2, ...work },
      undefined,
      null,
      undefined,
      passing,
    )

  before(async () => {
    const whole = llama(resolveLlama({ ...sizes, keyHeads: 1, hidden: 40, ownHead: true }, vocabulary), row)
    ;({ model, theta } = await withAdapters(whole))
    exact = await open({})
    fast = await open({ int8: true })
  })

  it('give nearly the gradient of float32, and leave evaluation exact', async () => {
    const batch = batchWith([])
    assertRounded(await gradientOn(fast, theta, batch), await gradientOn(exact, theta, batch))
    assert.deepEqual(await fast.infer(theta).evaluate(batch), await exact.infer(theta).evaluate(batch))
  })

  it('do not round the probabilities that the head is multiplied by', async () => {
    const [{ logits, means }] = await Lanes.with(fast, [], 1, (lanes) => lanes.read([3], 0))
    const { path, tensors } = model.base!
    const head = tensors.find(({ ours }) => ours.name === 'embedding.head')!
    const { expected } = await runOnce(
      await trace({}, () => ({
        expected: tf.matMul(tf.softmax(tf.tensor2d([[...logits]])), stored(path, head)),
      })),
    )
    assert.ok(relativeDifference(means, expected) < 1e-5)
  })

  it('have a profile that tells the kinds of products apart', async () => {
    const int8 = await int8FileOf(model.base!, fast.int8!)
    const profile = await profileGradient({ ...model, int8 }, theta, batchWith([]).slice(0, model.rowLength))
    const parts = profile.map(({ part }) => part)
    for (const part of [
      'int8 products',
      'float32 products of the head',
      'products of adapters',
      'products of attention',
      'Hadamard rotations',
    ])
      assert.ok(parts.includes(part), part)
    assert.equal(sum(profile.map(({ share }) => share)).toFixed(6), '1.000000')
  })

  it('also work with activation checkpointing', async () => {
    const int8 = await int8FileOf(model.base!, fast.int8!)
    const frugal = await hostEngine({ ...model, int8, recomputes: true }, options, 1)
    const batch = batchWith([])
    assertRounded(await gradientOn(frugal, theta, batch), await gradientOn(exact, theta, batch))
  })

  it('evaluate in segments, which leave nothing of the base in memory', async () => {
    const { model, theta } = await withAdapters(gpt(resolveModel(sizes, vocabulary)), { baseBits: 8 })
    const { graph } = lowerForCpu(await traceEvaluation(model, 1))
    const matricesIn = (one: Graph) =>
      [...storedOf(one).values()].filter(({ type }) => type === 'int8').length
    assert.deepEqual([matricesIn(graph), Math.max(...segmentsOf(graph, 1_000).map(matricesIn))], [4, 1])
    const passedOn = segmentsOf(graph, 1).flatMap(({ inputs }) => inputs.map(({ value }) => value.type))
    assert.ok(!passedOn.includes('float16'), 'the binding cannot pass on float16')

    const batch = Int32Array.from({ length: model.rowLength }, (_, i) => i)
    const evaluated = async (one: Model) => (await hostEngine(one, options, 1)).infer(theta).evaluate(batch)
    const inSegments = await evaluated({ ...model, int8: await int8FileOf(model.base!, 'full') })
    if (process.platform === 'linux')
      assert.ok(!readFileSync('/proc/self/maps', 'utf8').includes(model.base!.path))
    assert.deepEqual(inSegments, await evaluated(model))
  })

  it('also work for a GPT-2 with a base in 4 bits', async () => {
    const { model, theta } = await withAdapters(gpt(resolveModel(sizes, vocabulary)), { baseBits: 4 })
    const int8 = await int8FileOf(model.base!, fast.int8!)
    await ensureWritten(model, int8, 1)
    const batch = Int32Array.from({ length: model.rowLength }, (_, i) => vocabulary - 1 - 3 * i)
    const gradientOf = async (one: Model) => gradientOn(await hostEngine(one, options, 1), theta, batch)
    assertRounded(await gradientOf({ ...model, int8 }), await gradientOf(model))
  })

  it('also work for wide layers, which are stored in panels, and in long rows', async () => {
    const long = { slots: 300, targets: 4 }
    const whole = llama(resolveLlama({ ...sizes, hidden: 2048, variant: 'qwen3' }, 64), long)
    const { model, theta } = await withAdapters(whole, {
      targets: ['q_proj', 'v_proj', 'up_proj', 'down_proj'],
    })
    const int8 = await int8FileOf(model.base!, fast.int8!)
    await ensureWritten(model, int8, 1)
    const resultsOf = async (one: Model) => {
      const engine = await hostEngine(one, options, 1)
      const logits = await engine.infer(theta).nextLogits([7])
      const average = mean([...logits])
      return [await gradientOn(engine, theta, packedRow(data, long)), logits.map((logit) => logit - average)]
    }
    const expected = await resultsOf(model)
    for (const [i, actual] of (await resultsOf({ ...model, int8 })).entries())
      assertRounded(actual, expected[i])
  })

  it('give the gradient of replay together with that of the data', async () => {
    const batch = batchWith((await generateReplay(exact, script, () => {})).slice(-1))
    const ofReplay = async (engine: typeof fast) =>
      subtract(await gradientOn(engine, theta, batch), await gradientOn(engine, theta, batchWith([])))
    assertRounded(await ofReplay(fast), await ofReplay(exact))
  })

  it('are not counted as drift when conversations of a peer in float32 are replayed', async () => {
    const theirs = await generateReplay(exact, script, () => {})
    const own = await withOwnTargets(fast, { ...script, count: 1 }, theirs, () => {})
    assert.equal(own.length, theirs.length, 'a joiner keeps more than it would have generated')
    for (const [i, { means }] of theirs.entries()) assertRounded(own[i].means, means)
    assert.deepEqual(await withOwnTargets(fast, script, own, () => assert.fail('computed twice')), own)

    // New adapters do not change the base, so replay should add nothing to their gradient.
    const gradientWith = (replayed: typeof own) =>
      gradientOn(fast, model.initial(1), batchWith(replayed.slice(-1)))
    const plain = await gradientWith([])
    const [left, before] = [await gradientWith(own), await gradientWith(theirs)].map((one) =>
      relativeDifference(one, plain),
    )
    assert.ok(
      left < before / 2,
      `replay changes the gradient by ${left}, and with their targets by ${before}`,
    )
  })

  it('are in the memory plan, which does without them if they do not fit', async () => {
    assert.equal(fast.memory?.int8, int8Layout(model.base!).bytes)
    assert.ok(fast.memory!.base! < exact.memory!.base! / 2)
    const large = { ...(await int8FileOf(model.base!, fast.int8!)), bytes: 1e9 }
    const footprints = footprintsOf('onnx-cpu', { model: { ...model, int8: large }, options })
    const planFor = (available: number) => bestPlan(footprints, { rows: 1, microBatch: 1 }, available)
    const [roomy, tight] = [await planFor(2e9), await planFor(1e9)]
    assert.deepEqual([roomy.int8, tight.int8, tight.recomputes], [1e9, undefined, undefined])
    const { reason } = await openWithInt8({ model, threads: 1, batch: 1 }, async () => exact, passing)
    assert.match(reason, /^no int8: there is no room in memory/)
  })

  it('are refused, with the reason, if a check fails', async () => {
    const reasonWith = async (checks: Partial<typeof int8Checks>) => {
      const make = async (given?: Pick<Model, 'int8'>) => (given?.int8 ? fast : exact)
      const { int8, reason } = await openWithInt8({ model, threads: 1, batch: 1 }, make, {
        ...passing,
        ...checks,
      })
      assert.equal(int8, undefined)
      return reason
    }
    assert.match(await reasonWith({ exactRange: async () => null }), /wrong on this processor/)
    assert.match(await reasonWith({ measureSpeedup: async () => 1 }), /float32 is about as fast/)
    assert.match(await reasonWith({ divergenceOf: async () => Number.NaN }), /predictions too much/)
    assert.match(await reasonWith({ divergenceOf: () => Promise.reject(new Error('EIO')) }), /^no int8: EIO/)
    // A small model is ruled out before anything is measured.
    assert.equal(await reasonWith({ ...int8Checks, exactRange: () => assert.fail() }), exact.reason)
  })

  it("are timed with the run's threads", async () => {
    const make = async (given?: Pick<Model, 'int8'>) => (given?.int8 ? fast : exact)
    const checks = { ...passing, measureSpeedup: async (threads: number) => threads / 2 }
    assert.equal((await openWithInt8({ model, threads: 1, batch: 1 }, make, checks)).int8, undefined)
    assert.equal((await openWithInt8({ model, threads: 4, batch: 1 }, make, checks)).int8, fast.int8)
  })

  it('use the widest range that does not saturate', async () => {
    /** A processor that adds so many products in 16 bits. Ones are quantized to 255, with a zero point of 128. */
    const adding =
      (count: number): Multiply =>
      async (_, weights, size) =>
        Float32Array.from({ length: size }, (_, column) => {
          let total = 0
          for (let first = 0; first < size; first += count) {
            let sum = 0
            for (let k = first; k < first + count; k++) sum += weights[k * size + column]
            total += Math.max(-32768, Math.min(32767, 255 * sum)) - 128 * sum
          }
          return total / 127
        })
    assert.deepEqual(await Promise.all([1, 2, 4].map((count) => exactRange(adding(count)))), [
      'full',
      'reduced',
      null,
    ])

    const largestPair = async (range: Int8File['range']) => {
      const file = await int8FileOf(model.base!, range)
      await ensureWritten(model, file, 1)
      const bytes = new Int8Array(readFileSync(file.path))
      const layers = [...int8Layout(model.base!).groups.values()].flatMap((group) => group.layers)
      let largest = 0
      for (const { inputs, outputs, weightsAt } of layers.flatMap((one) =>
        [one.forward, one.backward ?? []].flat(),
      ))
        for (let k = 0; k + 1 < inputs; k += 2)
          for (let at = weightsAt + k * outputs; at < weightsAt + (k + 1) * outputs; at++)
            largest = Math.max(largest, Math.abs(bytes[at] + bytes[at + outputs]))
      return largest
    }
    assert.ok((await largestPair('reduced')) <= 128)
    assert.ok((await largestPair('full')) > 200)
  })

  it('have one file, which only one of two peers rewrites if it is cut short, and leftovers are removed', async () => {
    const file = await int8FileOf(model.base!, fast.int8!)
    const folder = dirname(file.path)
    const [names, content] = [readdirSync(folder), readFileSync(file.path)]
    truncateSync(file.path, 100)
    writeFileSync(`${file.path}.${pidScope()}-${2 ** 30}-1.tmp`, 'of a killed writer')
    writeFileSync(`${folder}/deleted.bin.full-01234567.int8`, 'of a deleted base')
    const writers = new Set<string>()
    const peer = (name: string): Model => {
      const computedBy: NonNullable<Model['base']>['computedBy'] = (Frozen) => {
        writers.add(name)
        return model.base!.computedBy(Frozen)
      }
      return { ...model, base: { ...model.base!, computedBy } }
    }
    await Promise.all(['ada', 'bob'].map((name) => ensureWritten(peer(name), file, 1)))
    assert.equal(writers.size, 1)
    assert.deepEqual(readdirSync(folder), names)
    assert.ok(content.equals(readFileSync(file.path)))
  })
})
