// The tests that every engine has to pass: its results and its state must match those of TensorFlow.js's cpu backend.

import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import { UserError } from '../../../src/base/user-error.js'
import { inMemory } from '../../../src/lab/simulator/task.js'
import { RoundAborted } from '../../../src/protocol/ports/trainer.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import {
  type MakeEngine,
  selfCheck,
  syntheticTokens,
} from '../../../src/training/engine/checks/self-check.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { eagerEngine } from '../../../src/training/engine/eager/eager.js'
import { type Engine, freshInner, type TrainingSession } from '../../../src/training/engine/engine.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { LocalTrainer, type RoundControl } from '../../../src/training/engine/local-trainer.js'
import type { EngineName } from '../../../src/training/engine/names.js'
import { loaders } from '../../../src/training/engine/open-engine.js'
import { openTorch } from '../../../src/training/engine/torch/torch-engine.js'
import { type ModelConfig, resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { initialParameters, layoutOf } from '../../../src/training/model/parameters.js'
import { distanceFromMuon, muonModels, muonOptions } from '../../protocol/paper/muon-oracle.js'
import { assertWhitens } from '../../protocol/paper/whitening-oracle.js'
import { withOwnCache } from '../../support/own-cache.js'
import { relativeDifference } from '../model/backend.js'
import { smallDecoders, smallLlama } from '../model/with-adapters.js'
import { assertAsAlone, longConversationsOf } from './packed-rows.js'
import { assertReplays } from './replayed.js'
import { batchOf, bitsOf, copyOf, freshState, stateOf } from './sessions.js'
import { tinySetup } from './setup.js'

// Half of the preset's context, because the cpu backend takes a fifth of a second for a step with all of it.
const config = resolveModel({ preset: 'nano', context: 16 }, 64)
const options = innerSchema.parse({})
const ROWS = 3
const STEPS = 20
const theta = initialParameters(config, 7)

/** Starts with a warm-up, like real training. */
const learningRateOf = (step: number): number => 1e-3 * Math.min(1, (step + 1) / 5)

/** Results of the same steps on the cpu backend. */
interface Reference {
  readonly losses: readonly number[]
  readonly norms: readonly number[]
  /** The first moment after one update: the clipped gradient times 1 - beta1. */
  readonly firstMoment: Float32Array
  readonly evaluated: number
  readonly logits: readonly Float32Array[]
}

/** Prompts with one token, several, and a full context. */
const prompts = [1, 5, config.context].map((length) => [...batchOf(config, ROWS, 99).subarray(0, length)])

async function observe(engine: Engine): Promise<Reference> {
  const [losses, norms]: number[][] = [[], []]
  let firstMoment = new Float32Array()
  const session = engine.train(theta, freshState(config))
  try {
    for (let step = 0; step < STEPS; step++) {
      const { loss, norm } = await session.step(batchOf(config, ROWS, step), learningRateOf(step))
      losses.push(loss)
      norms.push(norm)
      if (step === 0) firstMoment = Float32Array.from((await stateOf(session)).inner.m)
    }
    const trained = (await stateOf(session)).theta
    return { losses, norms, firstMoment, ...(await infer(engine, trained)) }
  } finally {
    session.dispose()
  }
}

async function infer(engine: Engine, trained: Float32Array) {
  const inference = engine.infer(trained)
  try {
    const { loss: evaluated } = await inference.evaluate(batchOf(config, ROWS, 50))
    const logits: Float32Array[] = []
    for (const prompt of prompts) logits.push(await inference.nextLogits(prompt))
    return { evaluated, logits }
  } finally {
    inference.dispose()
  }
}

let known: Promise<Reference> | null = null
function reference(): Promise<Reference> {
  known ??= openBackend('cpu', 1).then((backend) => observe(eagerEngine(backend, gpt(config), options)))
  return known
}

/** Norm of the difference, relative to that of `expected`. */
function relativeDistance(actual: Float32Array, expected: Float32Array): number {
  assert.equal(actual.length, expected.length)
  return Math.hypot(...actual.map((value, i) => value - expected[i])) / Math.hypot(...expected)
}

const relative = (actual: number, expected: number): number => Math.abs(actual / expected - 1)

type Loaded = { readonly make: () => Promise<MakeEngine> } | { readonly missing: string }

/** Checks whether the engine is available. Each call of a loader activates its backend. */
async function load(name: Exclude<EngineName, 'auto'>): Promise<Loaded> {
  // Like `auto`, this does not probe the graphics library if the system reports no GPU.
  const make = async () => {
    const usual = await loaders[name]({ engine: 'auto', device: null, threads: 2 })
    return usual.rounding?.exact ?? usual
  }
  try {
    const first = await make()
    // Each call would start a Python of its own.
    return { make: name === 'torch' ? async () => first : make }
  } catch (error) {
    if (error instanceof UserError) return { missing: error.message.split('\n')[0] }
    throw error
  }
}

/**
 * Declares the tests of an engine. If this machine does not have the engine, they count as skipped.
 *
 * @param needsGpu declares no test instead, as most machines cannot run them
 */
export async function describeEngine(name: Exclude<EngineName, 'auto'>, needsGpu = false): Promise<void> {
  const loaded = await load(name)
  if ('missing' in loaded) {
    if (!needsGpu) it.skip(`The engine ${name} is not here: ${loaded.missing}`)
    return
  }
  describe(`The engine ${name}`, () => suite(loaded.make))
  if (/^(onnx|torch)/.test(name))
    describe(`The engine ${name} with adapters`, () => trainingAdapters(loaded.make))
  if (name === 'torch') describe('The engine torch in bf16', inBf16)
  if (name === 'torch') describe('The engine torch with torch.compile', compiled)
  if (name === 'torch') describe('The engine torch with long conversations', () => inSegments(loaded.make))
}

function inSegments(load: () => Promise<MakeEngine>): void {
  it('gives them attention of their own, with the same results', async () => {
    const sizes = resolveLlama({ preset: 'nano', context: 360 }, 64)
    const neo = resolveModel({ preset: 'neo-8m', width: 8, heads: 2, layers: 2, context: 360 }, 16)
    await assertAsAlone(await load(), (packed) => llama(sizes, packed), 90, 3, longConversationsOf)
    await assertAsAlone(await load(), (packed) => gpt(neo, packed), 90, 2, longConversationsOf)
  })
}

function trainingAdapters(load: () => Promise<MakeEngine>): void {
  withOwnCache()
  it('adds the gradient of weight * KL(base || model) on what the base wrote, also in micro-batches', async () => {
    const make = await load()
    await assertReplays(make, smallDecoders['a Llama with a head of its own'])
    await assertReplays(make, smallDecoders['a GPT-2'], 1)
  })

  it('takes the whitened steps of Muon on adapters, also from micro-batches and with rank 1', async () => {
    const make = await load()
    await assertWhitens(make, smallDecoders['a GPT-2'], 4, 1)
    await assertWhitens(make, smallLlama({ layers: 1 }), 1)
  })
}

function compiled(): void {
  const given = process.env
  after(() => {
    process.env = given
  })

  it('takes the same twenty steps', async () => {
    process.env = { ...given, SKEIN_TORCH_COMPILE: '1' }
    const make = await openTorch({ device: null, threads: 1, gpuOnly: false })
    try {
      const model = gpt(config)
      const engine = await make(model, options)
      const trial = engine.train(model.initial(1), freshInner(model.layout.size))
      // With other rows than the steps have, as a team's member may get any share of a batch.
      assert.equal(await trial.compile!(syntheticTokens(model, 3)), null)
      const [actual, expected] = [await observe(engine), await reference()]
      for (const [step, loss] of actual.losses.entries())
        assert.ok(relative(loss, expected.losses[step]) < 1e-4)
    } finally {
      make.discard?.()
    }
  })
}

function inBf16(): void {
  it('takes the steps of Muon with a padded vocabulary, close to those in float32', async () => {
    const model = llama(resolveLlama({ preset: 'nano', context: 8 }, 100))
    const tokens = Int32Array.from({ length: 8 * 9 }, (_, i) => (i * i) % 100)
    const lossesIn = async (precision: string) => {
      const env = { ...process.env, SKEIN_TORCH_PRECISION: precision }
      const make = await openTorch({ device: null, threads: 1, gpuOnly: false }, env)
      const zeros = () => new Float32Array(model.layout.size)
      const engine = await make(model, { ...options, method: 'muon' })
      const session = engine.train(model.initial(1), { m: zeros(), v: zeros(), updates: 0 })
      const losses: number[] = []
      for (let step = 0; step < 20; step++) losses.push((await session.step(tokens, 0.01)).loss)
      make.discard?.()
      return losses
    }
    const [actual, expected] = [await lossesIn('bf16'), await lossesIn('fp32')]
    assert.ok(expected[19] < expected[0] / 2)
    for (const [step, loss] of actual.entries()) assert.ok(relative(loss, expected[step]) < 2e-2, `${loss}`)
  })

  it('passes the self-check, and takes twenty steps close to those in float32, but not the same', async () => {
    const env = { ...process.env, SKEIN_TORCH_PRECISION: 'bf16' }
    const make = await openTorch({ device: null, threads: 1, gpuOnly: false }, env)
    try {
      await selfCheck('torch', make, 'llama')
      const engine = await make(gpt(config), options)
      assert.match(engine.reason ?? '', / in bf16$/)
      const [actual, expected] = [await observe(engine), await reference()]
      const distance = relativeDistance(actual.firstMoment, expected.firstMoment)
      assert.ok(distance > 1e-4 && distance < 2e-2, `the gradients differ by ${distance}`)
      for (const [step, loss] of actual.losses.entries())
        assert.ok(relative(loss, expected.losses[step]) < 5e-3)
    } finally {
      make.discard?.()
    }
  })
}

function suite(load: () => Promise<MakeEngine>): void {
  const open = async (model: ModelConfig = config, microBatch?: number): Promise<Engine> => {
    const make = await load()
    return make(gpt(model), options, microBatch)
  }

  async function inSession<T>(engine: Engine, work: (session: TrainingSession) => Promise<T>): Promise<T> {
    const session = engine.train(theta, freshState(config))
    try {
      return await work(session)
    } finally {
      session.dispose()
    }
  }

  const take = async (session: TrainingSession, from: number, to: number): Promise<void> => {
    for (let step = from; step < to; step++) {
      await session.step(batchOf(config, ROWS, step), learningRateOf(step))
    }
  }

  it('takes twenty steps of nano like the cpu backend', async () => {
    const expected = await reference()
    const actual = await observe(await open())
    for (let step = 0; step < STEPS; step++) {
      assert.ok(relative(actual.losses[step], expected.losses[step]) < 1e-5, `the loss of step ${step}`)
      assert.ok(relative(actual.norms[step], expected.norms[step]) < 1e-4, `the norm of step ${step}`)
    }
    const distance = relativeDistance(actual.firstMoment, expected.firstMoment)
    assert.ok(distance < 1e-4, `the gradients are ${distance} apart`)
    assert.ok(expected.losses[STEPS - 1] < expected.losses[0])
    assert.ok(relative(actual.evaluated, expected.evaluated) < 1e-4)
    for (const [i, logits] of expected.logits.entries()) {
      assert.ok(
        relativeDifference(actual.logits[i], logits) < 1e-3,
        `the logits after ${prompts[i].length} tokens`,
      )
    }
  })

  it('takes the betas and weight decay from a step, where the batch is split', async () => {
    const make = await load()
    const adamw = { beta1: 0.3, beta2: 0.5, weightDecay: 20 }
    const after = async (changes: object, given?: typeof adamw) =>
      inSession(await make(gpt(config), { ...options, ...changes }), async (session) => {
        await session.step(batchOf(config, ROWS, 0), 0.01, given)
        return stateOf(session)
      })
    const [actual, expected] = [await after({ split: true }, adamw), await after(adamw)]
    assert.ok(relativeDistance(actual.theta, expected.theta) < 1e-5)
    assert.ok(relativeDistance(actual.inner.m, expected.inner.m) < 1e-5)
    assert.ok(relativeDistance(actual.inner.v, expected.inner.v) < 1e-5)
  })

  it('computes the gradient of a whole batch from micro-batches', async () => {
    const { losses, firstMoment } = await reference()
    await inSession(await open(config, 2), async (session) => {
      const { loss } = await session.step(batchOf(config, ROWS, 0), learningRateOf(0))
      assert.ok(relative(loss, losses[0]) < 1e-5)
      assert.ok(relativeDistance((await stateOf(session)).inner.m, firstMoment) < 1e-4)
    })
  })

  it('computes for packed conversations what it does for each alone, and passes its self-check with them', async () => {
    const make = await load()
    const sizes = resolveLlama({ preset: 'nano', context: 16 }, 64)
    await assertAsAlone(make, (packed) => llama(sizes, packed), 4)
    await assertAsAlone(make, (packed) => gpt(config, packed), 4, 1)
    // Long enough for GPT-Neo's window, for two blocks of queries, and for weights that are not kept.
    const neo = resolveModel({ preset: 'neo-8m', width: 8, heads: 2, layers: 2, context: 280 }, 16)
    await assertAsAlone(make, (packed) => gpt(neo, packed), 70)
    await selfCheck('this engine', make, 'llama', 'adamw', true)
  })

  it('takes the steps of Muon, also from micro-batches, and leaks no tensors', async () => {
    const make = await load()
    const { numTensors } = tf.memory()
    for (const [i, model] of muonModels.entries()) {
      const distance = await distanceFromMuon(await make(model, muonOptions, i === 0 ? 2 : undefined), model)
      assert.ok(distance < 1e-4, `a ${model.kind} is ${distance} of a step away`)
    }
    assert.equal(tf.memory().numTensors, numTensors)
  })

  it('continues from a saved state with bitwise the same result as the original session', async () => {
    const engine = await open()
    await inSession(engine, async (session) => {
      await take(session, 0, 3)
      const saved = await stateOf(session)
      const again = engine.train(saved.theta, saved.inner)
      try {
        assert.equal(bitsOf(await stateOf(again)), bitsOf(saved))
        await take(session, 3, 6)
        await take(again, 3, 6)
        assert.equal(bitsOf(await stateOf(again)), bitsOf(await stateOf(session)))
      } finally {
        again.dispose()
      }
    })
  })

  it('repeats an aborted round as if it had not been aborted', async () => {
    const setup = tinySetup()
    const model = gpt(resolveModel(setup.model, setup.tokens.vocabulary))
    const make = await load()
    const fail = (error: Error | string): never => assert.fail(error)
    const trainer = async () => {
      const engine = await make(model, setup.inner)
      const inUse = new EngineInUse(engine, async ({ name }) => fail(`${name} failed`), fail)
      return new LocalTrainer(inUse, model, setup)
    }
    const quiet: RoundControl = { isAborted: () => false, sleep: () => {}, onStep: () => {} }
    const rounds = async (abortedAfter: number | null) => {
      const local = await trainer()
      const start = local.initial()
      const first = await local.train({ theta: start, shard: 0, position: 0, steps: 2 }, quiet)
      const middle = start.map((value, i) => value - inMemory(first.gradient)[i])
      const before = copyOf(first.inner)
      const second = { theta: middle, shard: 0, position: 2, steps: 5 }
      if (abortedAfter !== null) {
        let taken = 0
        const control = { ...quiet, isAborted: () => taken === abortedAfter, onStep: () => (taken += 1) }
        await assert.rejects(local.train(second, control), RoundAborted)
        assert.equal(taken, abortedAfter)
        assert.deepEqual(local.inner, before)
      }
      const { gradient, inner, meanLoss } = await local.train(second, quiet)
      return `${bitsOf({ theta: inMemory(gradient), inner: copyOf(inner) })} ${meanLoss}`
    }
    const expected = await rounds(null)
    for (const abortedAfter of [0, 3, 5]) assert.equal(await rounds(abortedAfter), expected)
  })

  it('computes the gradient of a batch without taking a step', async () => {
    const { losses, norms, firstMoment } = await reference()
    await inSession(await open(), async (session) => {
      const { loss, norm, gradient } = await session.gradient(batchOf(config, ROWS, 0))
      assert.ok(relative(loss, losses[0]) < 1e-5)
      assert.ok(relative(norm, norms[0]) < 1e-4)
      const scale = Math.min(1, options.clip / norm) * (1 - options.beta1)
      const moment = gradient.map((value) => value * scale)
      assert.ok(relativeDistance(moment, firstMoment) < 1e-4)
      assert.equal(bitsOf(await stateOf(session)), bitsOf({ theta, inner: freshState(config) }))
    })
  })

  it('moves the parameters towards an anchor, keeps the moments, and continues', async () => {
    await inSession(await open(), async (session) => {
      await take(session, 0, 2)
      const before = await stateOf(session)
      await session.pull(theta, 0.25)
      const after = await stateOf(session)
      const expected = before.theta.map((value, i) => value + 0.25 * (theta[i] - value))
      assert.ok(relativeDistance(after.theta, expected) < 1e-7)
      assert.equal(bitsOf({ ...after, theta }), bitsOf({ ...before, theta }))
      await take(session, 2, 3)
      assert.equal((await stateOf(session)).inner.updates, 3)
    })
  })

  it('takes the same step in two halves, and no update with a gradient that is not finite', async () => {
    const engine = await open()
    const tokens = batchOf(config, ROWS, 0)
    const whole = await inSession(engine, async (session) => {
      await session.step(tokens, 1e-3)
      return stateOf(session)
    })
    await inSession(engine, async (session) => {
      const { gradient, norm } = await session.gradient(tokens)
      const values = gradient.slice()
      assert.ok(Number.isNaN(await session.update(values.with(0, Number.NaN), 1e-3)))
      assert.ok(Math.abs((await session.update(values, 1e-3)) / norm - 1) < 1e-4)
      const halves = await stateOf(session)
      assert.equal(halves.inner.updates, 1)
      assert.ok(relativeDistance(halves.theta, whole.theta) < 1e-5)
      assert.ok(relativeDistance(halves.inner.m, whole.inner.m) < 1e-4)
    })
  })

  it('does not change parameters and moments if a loss is not finite, and continues afterwards', async () => {
    const engine = await open()
    const { tensors } = layoutOf(config)
    const gain = tensors.find((tensor) => tensor.name === 'norm.gain')!
    const trained = await inSession(engine, async (session) => {
      await take(session, 0, 2)
      return stateOf(session)
    })
    for (const [place, value] of [
      [0, Number.NaN],
      [gain.offset, Number.POSITIVE_INFINITY],
      [gain.offset + 1, 3e38],
    ]) {
      const broken = trained.theta.with(place, value)
      const session = engine.train(broken, trained.inner)
      try {
        const { loss, norm } = await session.step(batchOf(config, ROWS, 0), 1e-3)
        assert.ok(
          !(Number.isFinite(loss) && Number.isFinite(norm)),
          `loss ${loss}, norm ${norm} after ${value}`,
        )
        assert.equal(bitsOf(await stateOf(session)), bitsOf({ theta: broken, inner: trained.inner }))
      } finally {
        session.dispose()
      }
    }
    const sound = engine.train(trained.theta, trained.inner)
    await sound.step(batchOf(config, ROWS, 2), 1e-3)
    assert.equal((await stateOf(sound)).inner.updates, 3)
    sound.dispose()
  })

  it('does not modify its inputs', async () => {
    const given = freshState(config)
    const bits = bitsOf({ theta, inner: given })
    const session = (await open()).train(theta, given)
    await take(session, 0, 2)
    session.dispose()
    assert.equal(bitsOf({ theta, inner: given }), bits)
  })

  it('leaks no tensors', async () => {
    const engine = await open()
    const { numTensors } = tf.memory()
    await inSession(engine, (session) => take(session, 0, 2))
    await infer(engine, theta)
    assert.equal(tf.memory().numTensors, numTensors)
  })
}
