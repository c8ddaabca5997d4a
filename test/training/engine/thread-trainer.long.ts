// The trainer in its thread, as used by a peer.
import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { UserError } from '../../../src/base/user-error.js'
import { RoundAborted, type Trainer, type TrainerSetup } from '../../../src/protocol/ports/trainer.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { run, script } from '../../cli/processes.js'
import { copyOf } from './sessions.js'
import { tinySetup } from './setup.js'

const ignore = () => {}
const warn = (message: string) => assert.fail(message)

describe('A trainer in its thread', () => {
  const open: Trainer[] = []
  async function opened(setup: TrainerSetup, program?: URL): Promise<Trainer> {
    const trainer = await openTrainer(setup, warn, program)
    open.push(trainer)
    return trainer
  }
  // Started once for all tests. Each test resets the inner state.
  let [trainer, other, slow]: readonly Trainer[] = []
  before(async () => {
    const setups = [tinySetup(), tinySetup(), tinySetup({ slowdown: 1e6 })]
    ;[trainer, other, slow] = await Promise.all(setups.map((setup) => opened(setup)))
  })
  beforeEach(async () => {
    const { parameters } = trainer.info
    const inner = { m: new Float32Array(parameters), v: new Float32Array(parameters), updates: 0 }
    await Promise.all([trainer.restore(inner), other.restore(inner)])
  })
  after(() => Promise.all(open.map((one) => one.close())))

  it('reports its engine, the reason for it, and the number of parameters', () => {
    const { info } = trainer
    assert.equal(info.name, 'wasm')
    assert.match(info.reason, /requested/)
    assert.ok(info.parameters > 1000)
  })

  it('gives bitwise the same result as another trainer with the same seed', async () => {
    const theta = await trainer.initial()
    assert.deepEqual(await other.initial(), theta)
    const round = { theta, shard: 0, position: 4, steps: 5 }
    const [first, second] = await Promise.all([trainer, other].map((one) => one.train(round, ignore)))
    assert.deepEqual(second.gradient, first.gradient)
    assert.deepEqual(second.inner, first.inner)
    assert.deepEqual(await other.evaluate(theta, 2), await trainer.evaluate(theta, 2))
  })

  it('continues after a restart with the restored inner state, with bitwise the same result', async () => {
    const theta = await trainer.initial()
    const first = await trainer.train({ theta, shard: 0, position: 0, steps: 3 }, ignore)
    const inner = copyOf(first.inner)
    const expected = await trainer.train({ theta, shard: 0, position: 3, steps: 3 }, ignore)
    await other.restore(inner)
    const actual = await other.train({ theta, shard: 0, position: 3, steps: 3 }, ignore)
    assert.deepEqual(actual.gradient, expected.gradient)
    assert.deepEqual(actual.inner, expected.inner)
  })

  it('reports each step while the round runs', async () => {
    const theta = await trainer.initial()
    let done = false
    const seen: [number, boolean][] = []
    await trainer.train({ theta, shard: 0, position: 0, steps: 4 }, ({ step }) => seen.push([step, done]))
    done = true
    assert.deepEqual(
      seen,
      [1, 2, 3, 4].map((step) => [step, false]),
    )
  })

  it('aborts a round within a step, without changing the inner state', async () => {
    const theta = await trainer.initial()
    await trainer.train({ theta, shard: 0, position: 0, steps: 2 }, ignore)
    let lastStep = 0
    const round = trainer.train({ theta, shard: 0, position: 2, steps: 100_000 }, ({ step }) => {
      lastStep = step
      trainer.abort()
    })
    await assert.rejects(round, RoundAborted)
    assert.equal(lastStep, 1)

    await other.train({ theta, shard: 0, position: 0, steps: 2 }, ignore)
    const next = { theta, shard: 0, position: 2, steps: 2 }
    assert.deepEqual((await trainer.train(next, ignore)).inner, (await other.train(next, ignore)).inner)
  })

  it('cuts a round short with the result of its steps so far, and takes the next one whole', async () => {
    const start = { theta: await trainer.initial(), shard: 0, position: 0 }
    const { steps, gradient } = await trainer.train({ ...start, steps: 100_000 }, () => trainer.cutShort?.())
    assert.deepEqual(gradient, (await other.train({ ...start, steps }, ignore)).gradient)
    assert.ok(steps < 100_000)
    assert.equal((await trainer.train({ ...start, steps: 3 }, ignore)).steps, 3)
  })

  it('rejects a round that finished before it noticed the abort, and begins the next round afterwards', async () => {
    const deaf = await opened(tinySetup(), new URL('./deaf-thread.js', import.meta.url))
    // Large enough to be passed in shared memory.
    const from = (value: number) => {
      const theta = new Float32Array(2 ** 18 + 1).fill(value)
      return deaf.train({ theta, shard: 0, position: 0, steps: 1 }, ignore)
    }
    const first = from(1)
    deaf.abort()
    const second = from(2)
    await assert.rejects(first, RoundAborted)
    // The thread reports the memory content at the end of each round.
    assert.deepEqual((await second).gradient, Float32Array.of(1, 2))
  })

  it('can be closed during native code: it rejects this and all later calls, and the process survives', async () => {
    const model = modelSchema.parse({ preset: 'micro', layers: 1 })
    const computing = await opened(tinySetup({ engine: 'onnx-cpu', model }))
    const theta = await computing.initial()
    const round = { theta, shard: 0, position: 0, steps: 1000 }
    let rejected = Promise.resolve()
    await new Promise<void>((began) => {
      rejected = assert.rejects(
        computing.train(round, () => began()),
        RoundAborted,
      )
    })
    await computing.close()
    await rejected
    await assert.rejects(computing.evaluate(theta, 1), RoundAborted)
    await assert.rejects(computing.initial(), RoundAborted)
  })

  for (const [how, code] of [
    ['exit', 7],
    ['throw', 1],
  ] as const)
    it(`lets its process ${how} during native code, with the usual status`, async () => {
      const ended = await run(script('../training/engine/exiting-process.js'), [how], tmpdir())
      assert.equal(ended.code, code, ended.stderr)
    })

  it('interrupts the sleep of an emulated slowdown', async () => {
    const theta = await slow.initial()
    const round = slow.train({ theta, shard: 0, position: 0, steps: 2 }, ignore)
    const evaluation = slow.evaluate(theta, 1)
    setTimeout(() => slow.abort(), 100)
    await assert.rejects(round, RoundAborted)
    assert.ok((await evaluation).loss > 0)
  })

  it('includes the emulated slowdown in its measured speed', async () => {
    assert.ok((await slow.calibrate(await slow.initial())) < 0.1)
  })

  it('continues a text, and reports every token', async () => {
    const told: number[] = []
    const order = { prompt: [1, 2, 3], length: 5, temperature: 0.8, seed: 1 }
    const text = await trainer.generate(await trainer.initial(), order, (token) => told.push(token))
    assert.equal(text.length, 5)
    assert.deepEqual(told, text)
  })

  it('accepts only one round at a time', async () => {
    const round = { theta: await trainer.initial(), shard: 0, position: 0, steps: 2 }
    const first = trainer.train(round, ignore)
    await assert.rejects(trainer.train(round, ignore), /a round is already running/)
    assert.equal((await first).steps, 2)
  })

  it('passes on errors with their remedies, and continues to work', async () => {
    const theta = await trainer.initial()
    const broken = theta.map(() => Number.NaN)
    const round = trainer.train({ theta: broken, shard: 0, position: 0, steps: 2 }, ignore)
    await assert.rejects(round, (error: unknown) => {
      return error instanceof UserError && error.kind === 'training' && /learningRate/.test(error.remedy)
    })
    assert.equal((await trainer.train({ theta, shard: 0, position: 0, steps: 1 }, ignore)).inner.updates, 1)
  })

  it('does not open with an unknown engine', async () => {
    await assert.rejects(openTrainer(tinySetup({ engine: 'abacus' }), warn), (error: unknown) => {
      return (
        error instanceof UserError &&
        error.kind === 'usage' &&
        /auto, onnx-cpu, .* wasm, cpu/.test(error.remedy)
      )
    })
  })

  it('does not open with a model whose sizes do not fit', async () => {
    await assert.rejects(
      openTrainer(tinySetup({ model: { kind: 'gpt', preset: 'nano', heads: 3 } }), warn),
      /3 heads do not divide/,
    )
  })

  for (const how of ['throws', 'exits']) {
    it(`rejects pending and later calls if the thread ${how}`, async () => {
      const dying = await opened(tinySetup({ engine: how }), new URL('./dying-thread.js', import.meta.url))
      const dead = (error: unknown) =>
        error instanceof UserError && /training thread died: .*7/.test(error.message)
      await assert.rejects(dying.initial(), dead)
      await assert.rejects(dying.calibrate(new Float32Array(1)), dead)
    })
  }
})
