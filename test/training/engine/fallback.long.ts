// Engines that fail in the middle of a round: another engine replaces them once, and the round restarts.

import assert from 'node:assert/strict'
import { UserError } from '../../../src/base/user-error.js'
import { RoundAborted, type Trainer } from '../../../src/protocol/ports/trainer.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { eagerEngine } from '../../../src/training/engine/eager/eager.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { LocalTrainer, type RoundControl } from '../../../src/training/engine/local-trainer.js'
import { footprintsOf } from '../../../src/training/engine/memory/footprints.js'
import { planned } from '../../../src/training/engine/memory/planned-engine.js'
import { openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { failingAt } from './failing-engine.js'
import { copyOf } from './sessions.js'
import { tinySetup } from './setup.js'

const setup = tinySetup()
const model = gpt(resolveModel(setup.model, setup.tokens.vocabulary))

const wasm = async (): Promise<Engine> => eagerEngine(await openBackend('wasm', 1), model, setup.inner)

const quiet: RoundControl = { isAborted: () => false, sleep: () => {}, onStep: () => {} }

/** A trainer whose engine fails at the given step, and its warnings. */
async function failing(step: number, replace: () => Promise<Engine> = wasm) {
  const warnings: string[] = []
  const engine = failingAt(step, await wasm())
  const inUse = new EngineInUse(engine, replace, (warning, now) => warnings.push(`${warning} [${now.name}]`))
  return { trainer: new LocalTrainer(inUse, model, setup), warnings }
}

async function undisturbed(): Promise<LocalTrainer> {
  const inUse = new EngineInUse(await wasm(), wasm, () => assert.fail('nothing failed'))
  return new LocalTrainer(inUse, model, setup)
}

describe('A round on an engine that fails', () => {
  const round = { theta: new Float32Array(), shard: 1, position: 2, steps: 5 }

  it('restarts on another engine, with bitwise the same result as if it had begun there', async () => {
    const { trainer, warnings } = await failing(4)
    const theta = trainer.initial()
    const steps: number[] = []
    const onStep = ({ step }: { step: number }) => steps.push(step)
    const result = await trainer.train({ ...round, theta }, { ...quiet, onStep })
    const expected = await (await undisturbed()).train({ ...round, theta }, quiet)
    assert.deepEqual(result.gradient, expected.gradient)
    assert.deepEqual(result.inner, expected.inner)
    assert.equal(result.meanLoss, expected.meanLoss)
    assert.deepEqual(steps, [1, 2, 3, 1, 2, 3, 4, 5])
    assert.deepEqual(warnings, [
      'the engine wasm failed: the device was lost; switched to wasm, restarting the round [wasm]',
    ])
  })

  it('keeps the inner state of earlier rounds', async () => {
    const { trainer } = await failing(7)
    const other = await undisturbed()
    const theta = trainer.initial()
    for (const each of [trainer, other]) await each.train({ ...round, theta }, quiet)
    const next = { ...round, theta, position: 7 }
    assert.deepEqual((await trainer.train(next, quiet)).inner, (await other.train(next, quiet)).inner)
  })

  it('fails with both reasons if the second engine fails too, now or in a later round', async () => {
    const { trainer, warnings } = await failing(4, async () => failingAt(8, await wasm()))
    const theta = trainer.initial()
    const before = copyOf((await trainer.train({ ...round, theta }, quiet)).inner)
    await assert.rejects(trainer.train({ ...round, theta }, quiet), (error: unknown) => {
      return (
        error instanceof UserError && error.kind === 'engine' && error.message.split('was lost').length === 3
      )
    })
    assert.equal(warnings.length, 1)
    assert.deepEqual(trainer.inner, before)
  })

  it('fails with both reasons if no other engine opens', async () => {
    const { trainer } = await failing(1, () => Promise.reject(new Error('no other')))
    const opening = trainer.train({ ...round, theta: trainer.initial() }, quiet)
    await assert.rejects(opening, /the device was lost; no other engine could replace it: no other/)
  })

  it('also restarts if the engine throws a plain value instead of an error', async () => {
    const thrower: Engine = {
      ...(await wasm()),
      train: () => {
        throw 'abort(7)'
      },
    }
    const warnings: string[] = []
    const inUse = new EngineInUse(thrower, wasm, (warning) => warnings.push(warning))
    const trainer = new LocalTrainer(inUse, model, setup)
    const { steps } = await trainer.train({ ...round, theta: trainer.initial() }, quiet)
    assert.equal(steps, 5)
    assert.match(warnings[0], /wasm failed: abort\(7\); switched to wasm/)
  })

  it('does not restart after an abort or a loss that is not finite', async () => {
    const { trainer, warnings } = await failing(100)
    const theta = trainer.initial()
    const aborted = trainer.train({ ...round, theta }, { ...quiet, isAborted: () => true })
    await assert.rejects(aborted, RoundAborted)
    const broken = trainer.train({ ...round, theta: theta.map(() => Number.NaN) }, quiet)
    await assert.rejects(broken, (error: unknown) => error instanceof UserError && error.kind === 'training')
    assert.deepEqual(warnings, [])
  })

  it('stops after an abort that arrived while the other engine was opening', async () => {
    let isAborted = false
    const { trainer } = await failing(3, () => {
      isAborted = true
      return wasm()
    })
    const aborted = trainer.train(
      { ...round, theta: trainer.initial() },
      { ...quiet, isAborted: () => isAborted },
    )
    await assert.rejects(aborted, /aborted before step 1/)
  })
})

describe('A calibration on an engine that fails', () => {
  it('restarts on another engine', async () => {
    const { trainer, warnings } = await failing(2)
    assert.ok((await trainer.calibrate(trainer.initial())) > 0)
    assert.match(warnings[0], /restarting the calibration/)
  })
})

describe('A training thread whose engine fails', () => {
  let trainer: Trainer
  afterEach(() => trainer.close())

  for (const [engine, other] of [
    ['wasm', 'onnx-cpu'],
    ['onnx-cpu', 'wasm'],
  ])
    it(`switches from ${engine} to ${other}, warns once, and finishes the round`, async () => {
      const warnings: string[] = []
      const warn = (message: string) => warnings.push(message)
      const entry = new URL('./failing-thread.js', import.meta.url)
      trainer = await openTrainer(tinySetup({ engine }), warn, entry)
      assert.equal(trainer.info.name, `${engine}`)
      const theta = await trainer.initial()
      const steps: number[] = []
      const round = { theta, shard: 0, position: 0, steps: 5 }
      const { inner } = await trainer.train(round, ({ step }) => steps.push(step))
      assert.equal(inner.updates, 5)
      assert.deepEqual(steps, [1, 2, 3, 1, 2, 3, 4, 5])
      assert.equal(trainer.info.name, other)
      assert.equal(warnings.length, 1)
      assert.match(
        warnings[0],
        new RegExp(`${engine} failed: .*; switched to ${other}, restarting the round`),
      )
    })
})

describe('An engine on a GPU that runs out of memory', () => {
  it('halves its micro-batch, then computes activations twice, and only then falls to the CPU, prominently', async () => {
    const make = async (): Promise<Engine> => ({
      ...(await wasm()),
      isOnGpu: true,
      free: 8e9,
      footprints: async () => footprintsOf('onnx-cpu', { model, options: setup.inner }),
      train: () => assert.fail('WebGPU validation failed. [Invalid Buffer (unlabeled)] is invalid'),
    })
    const warnings: string[] = []
    const inUse = new EngineInUse(await planned(make, { model, batch: 4, device: null }), wasm, (one) =>
      warnings.push(one),
    )
    assert.ok((await new LocalTrainer(inUse, model, setup).calibrate()) > 0)
    assert.match(
      warnings.join('|'),
      /^[^|]*size is now 2[^|]*\|[^|]*now 1[^|]*\|[^|]*activation checkpointing[^|]*\|THE GPU IS NOT USED.*\n/,
    )
  })
})

describe('The engine of a paused trainer', () => {
  it('is released once, and again after a validation', async () => {
    let releases = 0
    const engine = { ...(await wasm()), release: async () => void releases++ }
    const trainer = new LocalTrainer(new EngineInUse(engine, wasm, assert.fail), model, setup)
    await trainer.releaseGpu()
    await trainer.releaseGpu()
    assert.equal(releases, 1)
    await trainer.evaluate(trainer.initial(), 1)
    await trainer.releaseGpu()
    assert.equal(releases, 2)
  })
})
