// The compiled CPU engine: bitwise the same results in every
// run and on any number of threads, and programs compiled once.

import assert from 'node:assert/strict'
import { innerSchema } from '../../../../src/protocol/swarmfile/inner-schema.js'
import type { Engine } from '../../../../src/training/engine/engine.js'
import { registerGradients } from '../../../../src/training/engine/gradients.js'
import { FlatBuffers } from '../../../../src/training/engine/onnx/flat-buffers.js'
import { hostEngine } from '../../../../src/training/engine/onnx/host-engine.js'
import { HostPrograms } from '../../../../src/training/engine/onnx/host-programs.js'
import { HostTraining } from '../../../../src/training/engine/onnx/host-training.js'
import { loadRuntime } from '../../../../src/training/engine/onnx/runtime.js'
import { type ModelConfig, resolveModel } from '../../../../src/training/model/config.js'
import { gpt } from '../../../../src/training/model/gpt.js'
import { muonPart } from '../../../../src/training/model/muon.js'
import { initialParameters } from '../../../../src/training/model/parameters.js'
import { batchOf, bitsOf, freshState, stateOf } from '../sessions.js'

const options = innerSchema.parse({})
const nano = resolveModel({ preset: 'nano' }, 64)

async function open(config: ModelConfig, threads: number, microBatch?: number): Promise<Engine> {
  registerGradients()
  return hostEngine(gpt(config), options, threads, microBatch)
}

/** Initial parameters, created once for each model. */
const starts = new Map<ModelConfig, Float32Array>()
function startOf(config: ModelConfig): Float32Array {
  const start = starts.get(config) ?? initialParameters(config, 3)
  starts.set(config, start)
  return start
}

/** Loss, norm and the whole state after some steps, for bitwise comparison. */
async function trained(engine: Engine, config: ModelConfig, rows: number, steps: number): Promise<string> {
  const session = engine.train(startOf(config), freshState(config))
  try {
    const metrics: number[] = []
    for (let step = 0; step < steps; step++) {
      const { loss, norm } = await session.step(batchOf(config, rows, step), 1e-3)
      metrics.push(loss, norm)
    }
    return `${metrics} ${bitsOf(await stateOf(session))}`
  } finally {
    session.dispose()
  }
}

describe('Compiled training on the CPU', () => {
  const wide = { preset: 'micro', layers: 1 } as const
  const sizes = [
    { what: 'of nano', config: nano, rows: 4 },
    { what: 'of 1024 tokens at width 128', config: resolveModel(wide, 256), rows: 8 },
    { what: 'with a vocabulary larger than its 1024 tokens', config: resolveModel(wide, 2048), rows: 8 },
    { what: 'in micro-batches', config: nano, rows: 5, microBatch: 2 },
  ]
  for (const { what, config, rows, microBatch } of sizes) {
    it(`${what} gives the same bits in every run, and on 1 and 2 threads`, async () => {
      const results = new Set<string>()
      for (const threads of [1, 2]) {
        const engine = await open(config, threads, microBatch)
        for (let run = 0; run < 2; run++) results.add(await trained(engine, config, rows, 3))
      }
      assert.equal(results.size, 1)
    })
  }
})

describe('Compiled training in several memories', () => {
  for (const method of ['adamw', 'muon'] as const)
    it(`with ${method}, micro-batches and a pull gives the same bits as in one`, async () => {
      registerGradients()
      const model = gpt(nano)
      // Unclipped, because the squares of the gradient are summed in another order.
      const inner = { ...options, method, clip: 1e9 }
      const muon = muonPart(model, inner)
      const programs = new HostPrograms(await loadRuntime(), model, 1, 2, muon)
      const cuts = muon === null ? [] : [muon.first, muon.end]
      const trainedIn = async (maxBytes?: number) => {
        const buffers = new FlatBuffers(model.layout, 5, cuts, maxBytes)
        const session = new HostTraining(programs, inner, buffers, () => {}, startOf(nano), freshState(nano))
        await session.step(batchOf(nano, 3, 0), 1e-3)
        await session.pull(startOf(nano), 0.5)
        const { norm } = await session.step(batchOf(nano, 3, 1), 1e-3)
        return { parts: buffers.parts.length, norm, bits: bitsOf(await stateOf(session)) }
      }
      const largest = Math.max(...model.layout.tensors.map(({ size }) => size))
      const [one, several] = [await trainedIn(), await trainedIn(5 * 4 * largest)]
      assert.ok(one.parts === 1 && several.parts > 3)
      assert.ok(Math.abs(several.norm / one.norm - 1) < 1e-12)
      assert.ok(several.bits === one.bits)
    })
})

describe('The sessions of the compiled engine', () => {
  it('do not affect each other or their inputs', async () => {
    const engine = await open(nano, 1)
    const alone = await trained(engine, nano, 2, 2)
    const theta = initialParameters(nano, 3)
    const untouched = theta.slice()
    const [one, other] = [engine.train(theta, freshState(nano)), engine.train(theta, freshState(nano))]
    const metrics: number[] = []
    for (let step = 0; step < 2; step++) {
      const { loss, norm } = await one.step(batchOf(nano, 2, step), 1e-3)
      metrics.push(loss, norm)
      await other.step(batchOf(nano, 2, step + 7), 1e-2)
    }
    assert.equal(`${metrics} ${bitsOf(await stateOf(one))}`, alone)
    assert.notEqual(bitsOf(await stateOf(other)), bitsOf(await stateOf(one)))
    assert.deepEqual(theta, untouched)
    one.dispose()
    other.dispose()
  })

  it('do not share memory after one of them was disposed of twice', async () => {
    const engine = await open(nano, 1)
    const ended = engine.train(initialParameters(nano, 3), freshState(nano))
    ended.dispose()
    const one = engine.train(initialParameters(nano, 1), freshState(nano))
    ended.dispose()
    const other = engine.train(initialParameters(nano, 2), freshState(nano))
    assert.deepEqual((await stateOf(one)).theta, initialParameters(nano, 1))
    one.dispose()
    other.dispose()
  })
})

describe('Programs of the compiled engine', () => {
  /** Counts the programs that ONNX Runtime compiles during `work`. */
  async function compilations(work: () => Promise<unknown>): Promise<number> {
    const { InferenceSession } = await loadRuntime()
    const { create } = InferenceSession
    let count = 0
    InferenceSession.create = ((...given: Parameters<typeof create>) => {
      count += 1
      return create.apply(InferenceSession, given)
    }) as typeof create
    try {
      await work()
    } finally {
      InferenceSession.create = create
    }
    return count
  }

  it('are compiled once for each size of batch, whatever the number of steps', async () => {
    const engine = await open(nano, 1)
    const first = await compilations(() => trained(engine, nano, 2, 1))
    assert.ok(first > 0)
    assert.equal(await compilations(() => trained(engine, nano, 2, 5)), 0)
    assert.equal(await compilations(() => trained(engine, nano, 3, 1)), 1)
    assert.equal(await compilations(() => trained(engine, nano, 3, 3)), 0)
    assert.equal(await compilations(() => trained(engine, nano, 2, 2)), 0)
  })

  it('are compiled once even if two sessions need the same program at the same time', async () => {
    const engine = await open(nano, 1)
    const one = await compilations(() => trained(engine, nano, 2, 1))
    const both = await open(nano, 1)
    const together = () => Promise.all([trained(both, nano, 2, 2), trained(both, nano, 2, 2)])
    assert.equal(await compilations(together), one)
  })

  it('are compiled for the sizes of micro-batches, whatever the size of the batch', async () => {
    const engine = await open(nano, 1, 2)
    const first = await compilations(() => trained(engine, nano, 4, 1))
    assert.equal(await compilations(() => trained(engine, nano, 8, 2)), 0)
    // Five rows are split into two, two and one.
    assert.equal(await compilations(() => trained(engine, nano, 5, 2)), 1)
    assert.ok(first > 0)
  })

  it('for evaluation and generation are also compiled only once, whatever the prompt', async () => {
    const engine = await open(nano, 1)
    const session = engine.infer(initialParameters(nano, 3))
    assert.equal(await compilations(() => session.evaluate(batchOf(nano, 2, 0))), 1)
    assert.equal(await compilations(() => session.evaluate(batchOf(nano, 2, 1))), 0)
    assert.equal(await compilations(() => session.nextLogits([1])), 1)
    // Reading several tokens at once needs a separate program.
    assert.equal(await compilations(() => session.nextLogits([1, 2, 3])), 1)
    assert.equal(await compilations(() => session.nextLogits([4, 5, 6, 7])), 0)
    session.dispose()
  })
})
