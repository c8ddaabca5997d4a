// A trainer in another process: its rounds, its failures, and who may connect.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { vectorIn } from '../../../src/base/node/file-vector.js'
import { sliceValues } from '../../../src/base/slices.js'
import { wholeOf } from '../../../src/base/vectors.js'
import { minParametersOnDisk } from '../../../src/protocol/outer/memory.js'
import { RoundAborted } from '../../../src/protocol/ports/trainer.js'
import { causeIn } from '../../../src/training/external/command.js'
import { loopLaunch, requireTransformers, trainerLaunch } from '../../../src/training/external/launches.js'
import { Listener } from '../../../src/training/external/listener.js'
import { LoopTrainer, stepsToGrant } from '../../../src/training/external/loop-trainer.js'
import { TrainerProgram } from '../../../src/training/external/program.js'
import { sizesOfTensors, type Tensors, tensorDifference } from '../../../src/training/model/external.js'
import { until } from '../../network/peers.js'
import { tinySetup } from '../engine/setup.js'
import type { Behaviour } from './fake-loop.js'
import { fakeLoop } from './fakes.js'

describe("A user's loop", () => {
  let folder: string
  let trainer: LoopTrainer | undefined
  let warnings: string[]
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-loop-'))
    warnings = []
  })
  afterEach(async () => {
    await trainer?.close()
    rmSync(folder, { recursive: true, force: true })
  })

  const start = (command: readonly string[], stop?: AbortSignal) =>
    TrainerProgram.start(loopLaunch(command, null, folder), stop)
  async function open(behaviour: Behaviour): Promise<LoopTrainer> {
    trainer = new LoopTrainer(await start(fakeLoop(behaviour)), tinySetup(), (text) => warnings.push(text))
    return trainer
  }
  const round = (steps: number) => ({ theta: new Float32Array(6).fill(-3), shard: 0, position: 0, steps })
  const ignore = () => {}

  it('gives the start of a round minus its end, and leaves no vector behind', async () => {
    const loop = await open({})
    assert.deepEqual([...(await loop.initial())], [0, 0, 0, 0, 0, 0])
    const { gradient, steps, meanLoss } = await loop.train(round(2), ignore)
    assert.deepEqual([[...(await wholeOf(gradient))], steps, meanLoss], [Array(6).fill(-3), 2, 4])
    await loop.close()
    assert.deepEqual(readdirSync(folder), ['output.log'])
  })

  it('takes theta from its place in a file, and gives the pseudo-gradient a place', async () => {
    const [file, length] = [join(folder, 'theta'), sliceValues + 3]
    const stored = Float32Array.from({ length: length + 2 }, (_, i) => i)
    writeFileSync(file, stored)
    const loop = await open({ shape: [length] })
    const theta = vectorIn({ file, position: 4, length })
    const { gradient } = await loop.train({ ...round(1), theta }, ignore)
    assert.ok('place' in gradient && gradient.place !== undefined)
    const expected = stored.subarray(1, -1).map((start) => (start - 1) / 2)
    assert.deepEqual(await wholeOf(vectorIn(gradient.place)), expected)
  })

  it('is told how far the run is, and ends with the parameters that it is given', async () => {
    const result = join(folder, 'result.json')
    const loop = await open({ result })
    const plan = { intervals: [{ position: 0, steps: 2 }], rates: { from: 0, to: 0, warmed: 0 } }
    await loop.train({ ...round(2), plan: { ...plan, progress: [0.5, 1] } }, ignore)
    await loop.finish(new Float32Array(6).fill(7), true)
    assert.deepEqual(JSON.parse(readFileSync(result, 'utf8')), {
      theta: Array(6).fill(7),
      progress: [0.5, 0.75],
    })
  })

  describe('while it waits for a round', () => {
    const planned = (steps: number, start: number) => ({
      ...round(steps),
      theta: new Float32Array(6).fill(start),
      plan: { intervals: [{ position: 0, steps }], rates: { from: 0, to: 0, warmed: 0 } },
    })
    /** Resolves once it has gone from -3 to 0 in a round, and on to 0.5. */
    async function ahead(behaviour: Behaviour): Promise<LoopTrainer> {
      const loop = await open(behaviour)
      loop.patienceMs = 0
      const third = new Promise((resolve) => {
        loop.onValidated = resolve
      })
      const { gradient } = await loop.train(planned(2, -3), ignore)
      await third
      assert.equal((await wholeOf(gradient))[0], -3)
      return loop
    }

    it('takes steps ahead, which count for that round and are added to its start', async () => {
      const loop = await ahead({})
      const told: number[] = []
      const { gradient, steps } = await loop.train(planned(2, 4.5), ({ step }) => told.push(step))
      // From 4.5 + 0.5, one more step leads to 3.
      assert.deepEqual([(await wholeOf(gradient))[0], steps, told], [1.5, 2, [1, 2]])
    })

    it('begins them at once if its model is large', async () => {
      assert.equal((await open({ shape: [minParametersOnDisk] })).patienceMs, 0)
    })

    it('still sends them if its loop has ended', async () => {
      const loop = await ahead({ endsAfter: 3 })
      const { gradient, steps } = await loop.train(planned(5, 4.5), ignore)
      assert.deepEqual([(await wholeOf(gradient))[0], steps], [-0.5, 1])
    })

    it("drops them for the run's final parameters", async () => {
      const result = join(folder, 'result.json')
      await (await ahead({ result })).finish(new Float32Array(6).fill(7), true)
      assert.deepEqual(JSON.parse(readFileSync(result, 'utf8')).theta, Array(6).fill(7))
    })

    it('loses them and the round if it dies', async () => {
      const loop = await open({ diesAt: 6, once: join(folder, 'died') })
      loop.patienceMs = 0
      const first = await loop.train(planned(5, -3), ignore)
      assert.equal(first.steps, 5)
      await until(() => existsSync(join(folder, 'died')))
      await assert.rejects(loop.train(planned(1, -3), ignore), /out of beads/)
      assert.equal((await wholeOf((await loop.train(planned(1, -3), ignore)).gradient))[0], -2)
    })
  })

  it('sends the steps that it took before it ended, and only then leaves', async () => {
    const loop = await open({ endsAfter: 2 })
    assert.equal((await loop.train(round(5), ignore)).steps, 2)
    assert.equal(await Promise.race([loop.ended, 'stays']), 'stays')
    await assert.rejects(loop.train(round(5), ignore), RoundAborted)
    await loop.ended
  })

  it('takes no further step once its round is aborted', async () => {
    const loop = await open({})
    let taken = 0
    const abort = () => {
      taken++
      loop.abort()
    }
    await assert.rejects(loop.train(round(5), abort), RoundAborted)
    assert.equal(taken, 1)
    assert.equal((await loop.train(round(3), ignore)).steps, 3)
  })

  it('loses one round if it dies, and is started again', async () => {
    const loop = await open({ diesAt: 2, once: join(folder, 'died') })
    await assert.rejects(loop.train(round(3), ignore), /failed \(exit code 1: RuntimeError: out of beads\)$/)
    assert.equal((await loop.train(round(3), ignore)).steps, 3)
    assert.match(warnings.join(), /out of beads\)\. It is started again\.$/)
  })

  it('ends its peer if it dies in three rounds in a row', async () => {
    const loop = await open({ diesAt: 1 })
    for (const _ of [1, 2, 3]) await assert.rejects(loop.train(round(3), ignore))
    await assert.rejects(loop.ended, { remedy: /its output is in .*output\.log$/ })
    assert.equal(warnings.length, 2)
  })

  it('gets an error that names the cause if it never joins', async () => {
    const node = (program: string) => start([process.execPath, '-e', program])
    await assert.rejects(start(['no-such-python', 'train.py']), /there is no program no-such-python/)
    await assert.rejects(node('console.log("all done")'), {
      message: /without joining the run\n {2}all done$/,
    })
    await assert.rejects(
      node(`console.error("ModuleNotFoundError: No module named 'skein'"); process.exit(1)`),
      {
        remedy: /^run pip install .*external.python$/,
      },
    )
    await assert.rejects(start(fakeLoop({ protocol: 0 })), {
      message: /another version/,
      remedy: /pip install/,
    })
  })

  it('is ended if its peer is stopped while it starts', async () => {
    const stop = new AbortController()
    const starting = start([process.execPath, '-e', 'setInterval(() => {}, 1000)'], stop.signal)
    setImmediate(() => stop.abort())
    await assert.rejects(starting, { name: 'AbortError' })
  })

  it('is quoted by its own exception, and not by that of torchrun', async () => {
    const output =
      '[rank1]: ValueError: bad row\r\ntorch.distributed.elastic.errors.ChildFailedError: \n====\n'
    assert.equal(causeIn(output), 'ValueError: bad row')
    assert.equal(causeIn('Killed\n====\n'), 'Killed')
    await fc.assert(fc.property(fc.string({ unit: 'binary' }), (text) => !/[\r\n]/.test(causeIn(text))))
  })
})

describe('A grant of steps', () => {
  const round = { shard: 0, position: 0, steps: 100 }

  it('doubles, up to two seconds and the end of the round', () => {
    const cases = [
      [0, 0],
      [4, 0],
      [40, 10_000],
      [97, 97],
      [5, 50_000],
    ]
    assert.deepEqual(
      cases.map(([taken, ms]) => stepsToGrant(round, taken, ms)),
      [1, 4, 8, 3, 1],
    )
  })

  it('takes half of the time that a round has left', () => {
    const plan = { intervals: [round], rates: { from: 0, to: 0, warmed: 0 }, forMs: 500 }
    assert.equal(stepsToGrant({ ...round, plan }, 40, 400), 5)
  })
})

describe('The port of a trainer', () => {
  it('serves only one connection, which begins with the secret', async () => {
    const listener = await Listener.open()
    const [host, port, secret] = listener.address.split(':')
    const dial = () =>
      connect(Number(port), host)
        .on('error', () => {})
        .resume()
    const isRefused = (first: string) => once(dial().end(first), 'close').catch(() => {})
    try {
      assert.equal(host, '127.0.0.1')
      for (const wrong of ['', 'short\n', `${'0'.repeat(secret.length)}\n"intruder"\n`])
        await isRefused(wrong)
      const own = dial()
      own.write(secret.slice(0, 9), () => own.write(`${secret.slice(9)}\n"trainer"\n`))
      const connection = await listener.next
      await isRefused(`${secret}\n"second"\n`)
      assert.equal(await connection.receive(), '"trainer"')
      own.destroy()
      assert.equal(await connection.receive(), null)
    } finally {
      listener.close()
    }
  })
})

describe("A model's tensors", () => {
  const [a, b] = [
    { name: 'a', shape: [2, 3] },
    { name: 'b', shape: [4], frozen: 'beef' },
  ]

  it('make up theta unless they are frozen', () => {
    const { layout, frozen } = sizesOfTensors([a, b])
    assert.deepEqual([layout.size, frozen], [6, 4])
  })

  it('match by either digest, also in a run that has only the first', () => {
    const both = { ...b, frozenFloat16: 'f00d' }
    assert.equal(tensorDifference([both], [b]), null)
    assert.equal(tensorDifference([{ ...both, frozen: 'dead' }], [both]), null)
    assert.match(tensorDifference([{ ...b, frozen: '1', frozenFloat16: '2' }], [both])!, /other values/)
  })

  it('are refused with the first one that differs', () => {
    const cases: [Tensors, string | null][] = [
      [[a, b], null],
      [[b], "it lacks the run's tensor a"],
      [[{ ...a, shape: [3, 2] }], 'a has the shape [3, 2] here and [2, 3] in the run'],
      [[{ ...a, frozen: '1' }, b], 'a is frozen here and trained in the run'],
      [[a, { name: 'b', shape: [4] }], 'b is trained here and frozen in the run'],
      [[a, { ...b, frozen: 'dead' }], 'the frozen tensor b has other values here than in the run'],
      [[a, b, { ...a, name: 'c' }], 'the run has no tensor c'],
      [[b, a], 'b comes earlier here than in the run'],
    ]
    for (const [own, difference] of cases) assert.equal(tensorDifference(own, [a, b]), difference)
  })
})

describe('The trainer for transformers', () => {
  const launch = (devices: readonly number[] | 'all' | null) =>
    trainerLaunch({ folder: 'gemma', seed: 1 }, devices, 2, 'out')

  it('is a group with a rank on each of several GPUs', () => {
    assert.deepEqual(launch(null).command.slice(1), ['-m', 'skein.trainer'])
    const ranksOf = (...devices: Parameters<typeof launch>) =>
      JSON.parse(launch(...devices).env!.SKEIN_SETTINGS).ranks
    assert.deepEqual([ranksOf(null), ranksOf([1]), ranksOf([0, 2]), ranksOf('all')], [1, 1, 2, null])
    assert.equal(launch([0, 2]).env?.CUDA_VISIBLE_DEVICES, '0,2')
  })

  it('names the one command that installs what it needs', () =>
    assert.throws(() => requireTransformers('gemma needs it', { SKEIN_PYTHON: 'no-such-python' }), {
      message: 'gemma needs it, but there is no Python at no-such-python',
      remedy: /skein install torch/,
    }))
})
