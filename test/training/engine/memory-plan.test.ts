// The memory plan: how much memory training needs, and the error if that is more than is available.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { UserError } from '../../../src/base/user-error.js'
import { microBatchLimit } from '../../../src/peer/setup.js'
import { minParametersOnDisk, stateBytes } from '../../../src/protocol/outer/memory.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { eagerPeakBytes } from '../../../src/training/engine/eager/eager-memory.js'
import type { Engine, Footprint } from '../../../src/training/engine/engine.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { LocalTrainer } from '../../../src/training/engine/local-trainer.js'
import { footprintOf } from '../../../src/training/engine/memory/footprints.js'
import { bestPlan, planMemory, shortageOf } from '../../../src/training/engine/memory/memory-plan.js'
import { microBatchSizes } from '../../../src/training/engine/memory/micro-batches.js'
import { planned } from '../../../src/training/engine/memory/planned-engine.js'
import { openPlanned } from '../../../src/training/engine/open-engine.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { layoutOf } from '../../../src/training/model/parameters.js'
import { tinySetup } from './setup.js'

const nano = resolveModel({ preset: 'nano' }, 64)
const options = innerSchema.parse({})

before(registerGradients)

describe('Planned activations', () => {
  for (const engine of ['onnx-cpu', 'onnx-webgpu', 'wasm'])
    it(`on ${engine} grow with the number of sequences at a time, and with the model`, async () => {
      if (engine === 'wasm') await openBackend('wasm', 1)
      const of = (layers: number, rows: number) => {
        const config = { ...nano, layers }
        return footprintOf(engine, { model: gpt(config), options }).activations(rows)
      }
      const [small, batch, deep] = [await of(1, 1), await of(1, 8), await of(6, 8)]
      assert.ok(small < batch && batch < deep, `${small}, ${batch}, ${deep}`)
    })

  it('of an eager step include every tensor: at least a gradient, and the new state next to the old one', async () => {
    await openBackend('wasm', 1)
    const layout = layoutOf(nano)
    const bytes = await eagerPeakBytes({ model: gpt(nano), options }, 1)
    assert.ok(bytes > 4 * layout.size * Float32Array.BYTES_PER_ELEMENT, `${bytes}`)
  })
})

describe('The memory plan for Muon', () => {
  it('includes the products that orthogonalize', async () => {
    await openBackend('wasm', 1)
    const model = gpt({ ...nano, layers: 1, context: 4 })
    const total = async (engine: string, method: 'adamw' | 'muon') =>
      (await planMemory(footprintOf(engine, { model, options: { ...options, method } }), 1, 1)).total
    assert.ok((await total('onnx-cpu', 'muon')) > (await total('onnx-cpu', 'adamw')))
    assert.notEqual(await total('wasm', 'muon'), await total('wasm', 'adamw'))
  })
})

describe('The memory plan for TensorFlow', () => {
  it('includes its library on the CPU, and nothing that stays in main memory on a GPU', async () => {
    await openBackend('wasm', 1)
    const model = gpt(nano)
    const of = (isOnGpu: boolean) => planMemory(footprintOf('tensorflow', { model, options }, isOnGpu), 8, 8)
    const [processor, gpu] = [await of(false), await of(true)]
    assert.ok(processor.runtime > 300e6 && gpu.runtime < 100e6, `${processor.runtime}, ${gpu.runtime}`)
    const state = 3 * model.layout.size * Float32Array.BYTES_PER_ELEMENT
    assert.equal(gpu.parameters + gpu.optimizer + gpu.gradient, state)
  })
})

/** An engine with round numbers: 10 MB, plus 2 MB of activations for each sequence. */
const footprint = (changes: Partial<Footprint> = {}): Footprint => ({
  buffer: 1e6,
  buffers: { parameters: 2, optimizer: 4, gradient: 1 },
  runtime: 3e6,
  keepsEachSize: false,
  activations: (rows) => Promise.resolve(rows * 2e6),
  ...changes,
})

describe('A memory plan', () => {
  it('adds up all parts', async () => {
    const { total, ...parts } = await planMemory(footprint(), 8, Number.POSITIVE_INFINITY)
    assert.deepEqual(parts, {
      parameters: 2e6,
      optimizer: 4e6,
      gradient: 1e6,
      activations: 16e6,
      runtime: 3e6,
      rows: 8,
      microBatch: 8,
    })
    assert.equal(total, 26e6)
  })

  it('has a second gradient and fewer activations if the batch is processed in parts', async () => {
    const plan = await planMemory(footprint(), 8, 3)
    assert.equal(plan.gradient, 2e6)
    assert.equal(plan.activations, 6e6)
  })

  it('has activations for both sizes if the parts are uneven and the engine keeps both', async () => {
    assert.equal((await planMemory(footprint({ keepsEachSize: true }), 8, 3)).activations, (3 + 2) * 2e6)
  })
})

describe('The plan for too little memory', () => {
  const batch = { rows: 8, microBatch: Number.POSITIVE_INFINITY }
  const twice = footprint({ recomputes: true, activations: (rows) => Promise.resolve(rows * 0.25e6) })

  it('takes the whole batch, then parts of it, and computes activations twice only if one row is too much', async () => {
    const chosen = async (available: number) => {
      const { microBatch, recomputes = false, total } = await bestPlan([footprint(), twice], batch, available)
      return [microBatch, recomputes, total]
    }
    assert.deepEqual(await chosen(26e6), [8, false, 26e6])
    assert.deepEqual(await chosen(17e6), [3, false, 17e6])
    assert.deepEqual(await chosen(13e6), [1, false, 13e6])
    assert.deepEqual(await chosen(12e6), [8, true, 12e6])
    assert.deepEqual(await chosen(11.5e6), [2, true, 11.5e6])
    assert.deepEqual(await chosen(1e6), [1, true, 11.25e6])
  })

  it('never takes more rows at once than the user allows', async () => {
    assert.equal((await bestPlan([footprint()], { rows: 8, microBatch: 4 }, 1e9)).microBatch, 4)
  })

  it('keeps to the default micro-batch size only on a CPU, and to that of the user on a GPU too', async () => {
    const model = { ...gpt(resolveModel({ preset: 'nano', context: 256 }, 64)), frozen: 1 }
    const sizeOn = async (isOnGpu: boolean, asked: number | null) => {
      const engine = { name: 'torch', isOnGpu, footprints: async () => [footprint()] } as unknown as Engine
      const needs = { model, batch: 8, device: null, ...microBatchLimit(model, asked) }
      const machine = { platform: 'linux', main: () => 1e10, total: () => 1e10, ofGpu: () => null } as const
      return (await planned(async () => engine, needs, machine)).memory?.microBatch
    }
    assert.deepEqual([await sizeOn(false, null), await sizeOn(true, null), await sizeOn(true, 4)], [2, 8, 4])
  })

  it('fits if any does, with the largest micro-batch if uneven parts need no extra memory', async () => {
    const batches = fc.integer({ min: 2, max: 40 })
    const needs = fc.array(fc.integer({ min: 0, max: 40 }), { minLength: 41, maxLength: 41 })
    const law = fc.property(
      batches,
      needs,
      fc.integer({ min: 11, max: 60 }),
      fc.boolean(),
      async (rows, figures, available, keepsEachSize) => {
        // More sequences never need less memory.
        const needs = figures.toSorted((a, b) => a - b)
        const of = footprint({ keepsEachSize, activations: (size) => Promise.resolve(needs[size] * 1e6) })
        const fits = async (most: number) => (await planMemory(of, rows, most)).total <= available * 1e6
        fc.pre(!(await fits(rows)))
        const { total, microBatch } = await bestPlan([of], { rows, microBatch: rows }, available * 1e6)
        assert.equal(total <= available * 1e6, await fits(1))
        for (let larger = microBatch + 1; larger < rows && !keepsEachSize; larger++) {
          const isSame = microBatchSizes(rows, larger)[0] === microBatch
          assert.ok(isSame || !(await fits(larger)), `${larger} fits, not only ${microBatch}`)
        }
      },
    )
    await fc.assert(law, { numRuns: 50 })
  })

  it('ends in an error that lists what is needed and available, and what would fit', async () => {
    const plan = await bestPlan([footprint()], batch, 12e6)
    const { kind, message, remedy } = shortageOf(plan, 12e6, { model: {} })
    assert.equal(kind, 'engine')
    assert.equal(
      message,
      'training needs at least 13 MB of memory (parameters 2 MB, optimizer 4 MB, gradient 2 MB, ' +
        'activations 2 MB, runtime 3 MB), but only 12 MB is available',
    )
    assert.match(remedy, /^free some memory, or start a run with adapters .*skein up finetune/)
    assert.match(
      shortageOf(plan, 12e6, { model: {} }, { reserved: 300e6 }).remedy,
      /^allow --max-memory 0\.4,/,
    )
    assert.equal(
      shortageOf(plan, 12e6, { model: {}, hasJoined: true }).remedy,
      'free some memory, or join from a machine with more memory',
    )
  })

  it('stops training before the first step, but not evaluation', async () => {
    const setup = tinySetup()
    const model = gpt(resolveModel(setup.model, setup.tokens.vocabulary))
    const work = {
      model,
      options: setup.inner,
      batch: setup.inner.batch,
      maxMemory: 3e6,
      beside: { program: 2e6 },
    }
    const planned = await openPlanned({ engine: 'wasm', device: null, threads: 1 }, work)
    const inUse = new EngineInUse(planned, () => assert.fail('it is replaced'), assert.fail)
    const trainer = new LocalTrainer(inUse, model, setup)
    const theta = trainer.initial()
    await assert.rejects(
      trainer.calibrate(theta),
      /at least \d+ MB of memory .* but --max-memory leaves it 1 MB/,
    )
    const round = trainer.train(
      { theta, shard: 0, position: 0, steps: 1 },
      { isAborted: () => false, sleep: () => {}, onStep: () => assert.fail('a step') },
    )
    await assert.rejects(round, UserError)
    assert.ok((await trainer.evaluate(theta, 1)).loss > 0)
  })
})

describe('The memory for the state of a run', () => {
  it('stays below 0.35 GB up to the size at which it moves to a file, and is smaller there', () => {
    assert.ok(
      stateBytes(minParametersOnDisk, { method: 'delayed-nesterov' }) <
        stateBytes(minParametersOnDisk / 2, { method: 'sgd' }),
    )
    assert.ok(stateBytes(minParametersOnDisk - 1, { method: 'delayed-nesterov' }) < 0.35e9)
  })
})
