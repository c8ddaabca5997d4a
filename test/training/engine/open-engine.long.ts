// Choosing an engine, and the reasons given for the choice.
import assert from 'node:assert/strict'
import { setTimeout as after } from 'node:timers/promises'
import { UserError } from '../../../src/base/user-error.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import type { MakeEngine } from '../../../src/training/engine/checks/self-check.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { int8Checks } from '../../../src/training/engine/int8/choice.js'
import { checkDevice, engineNames } from '../../../src/training/engine/names.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { productSpeed } from '../../../src/training/engine/onnx/providers.js'
import {
  type LoadEngine,
  type Loaders,
  loaders,
  openEngine,
  openPlanned,
} from '../../../src/training/engine/open-engine.js'
import { UnusableEngine } from '../../../src/training/engine/unusable.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { withThreeGpus } from './three-gpus.js'

const model = gpt(resolveModel({ preset: 'nano', context: 16 }, 64))
const options = innerSchema.parse({ batch: 4 })
const work = { model, options, batch: 4 }

const isUserError = (message: RegExp, remedy: RegExp) => (error: unknown) =>
  error instanceof UserError && message.test(error.message) && remedy.test(error.remedy)

const missing =
  (why: string): LoadEngine =>
  () =>
    Promise.reject(new UserError('engine', why, 'install it'))

/** The compiled CPU engine, under the name of another engine. */
const fast =
  (name: string): LoadEngine =>
  async () =>
  async (model, adamw) => ({
    ...(await hostEngine(model, adamw, 1)),
    name,
  })

/** An engine that changes the results of another one's steps, or delays them. */
const distorted =
  (load: LoadEngine, distort: (loss: number) => number | Promise<number>): LoadEngine =>
  async (choice) => {
    const make = await load(choice)
    return async (...model: Parameters<MakeEngine>): Promise<Engine> => {
      const engine = await make(...model)
      return {
        ...engine,
        train: (theta, inner) => {
          const session = engine.train(theta, inner)
          return {
            step: async (tokens, learningRate) => {
              const metrics = await session.step(tokens, learningRate)
              return { ...metrics, loss: await distort(metrics.loss) }
            },
            gradient: (tokens) => session.gradient(tokens),
            update: (gradient, learningRate) => session.update(gradient, learningRate),
            pull: (anchor, share) => session.pull(anchor, share),
            read: () => session.read(),
            dispose: () => session.dispose(),
          }
        },
      }
    }
  }

/** Makes each step take many times as long. */
const slow = (name: string): LoadEngine => distorted(fast(name), (loss) => after(100, loss))

const having =
  (load: LoadEngine, traits: Partial<MakeEngine>): LoadEngine =>
  async (choice) =>
    Object.assign(await load(choice), traits)

const onMachine = (changes: Partial<Loaders>): Loaders => ({
  'onnx-cuda': missing('no CUDA here'),
  'onnx-webgpu': missing('no GPU here'),
  tensorflow: missing('no TensorFlow here'),
  torch: missing('no PyTorch here'),
  'onnx-cpu': fast('onnx-cpu'),
  wasm: loaders.wasm,
  cpu: loaders.cpu,
  ...changes,
})

const open = (
  machine: Partial<Loaders>,
  engine = 'auto',
  device: number | null = null,
  gpu: 'cuda' | 'webgpu' | null = null,
) => openEngine({ engine, device, threads: 1 }, work, onMachine(machine), gpu)

describe('The engine auto', () => {
  it('is onnx-cpu if nothing faster works, and lists the engines that were ruled out', async () => {
    const { name, reason } = await open({})
    assert.equal(name, 'onnx-cpu')
    assert.equal(
      reason,
      'passed its self-check; ruled out: onnx-cuda (no CUDA here), onnx-webgpu (no GPU here), ' +
        'torch (no PyTorch here), tensorflow (found no GPU)',
    )
  })

  it('is the fastest in a trial step if several pass their self-check', async () => {
    const first = await open({ 'onnx-cuda': fast('onnx-cuda'), 'onnx-cpu': slow('onnx-cpu') })
    assert.equal(first.name, 'onnx-cuda')
    assert.match(first.reason, /^the fastest in a trial step \(onnx-cuda [\d.]+ ms, onnx-cpu [\d.]+ ms\);/)
    const last = await open({ 'onnx-cuda': slow('onnx-cuda') })
    assert.equal(last.name, 'onnx-cpu')
  })

  it('loads TensorFlow, which never frees its GPU memory, only if nothing else uses the GPU', async () => {
    const others: string[] = []
    const noted = (name: string, load: LoadEngine): LoadEngine => {
      return (choice) => {
        others.push(name)
        return load(choice)
      }
    }
    const tensorflow: LoadEngine = (choice) => {
      assert.deepEqual(others.splice(0), ['onnx-webgpu', 'torch', 'onnx-cpu'])
      return fast('tensorflow')(choice)
    }
    const machine = {
      'onnx-webgpu': noted('onnx-webgpu', missing('no GPU here')),
      torch: noted('torch', missing('no PyTorch here')),
      'onnx-cpu': noted('onnx-cpu', slow('onnx-cpu')),
      tensorflow,
    }
    assert.equal((await open(machine, 'auto', null, 'cuda')).name, 'tensorflow')
    const never = { tensorflow: () => assert.fail('it is loaded') }
    assert.match((await open(never)).reason, /tensorflow \(found no GPU\)/)
    const beside = { ...never, torch: fast('torch'), 'onnx-cpu': slow('onnx-cpu') }
    assert.match((await open(beside, 'auto', null, 'cuda')).reason, /tensorflow \(not needed\)/)
  })

  it('says even in brief output why it fell back to wasm', async () => {
    const { name, remarks } = await open({ 'onnx-cpu': missing('no binary') })
    assert.equal(name, 'wasm')
    assert.match(String(remarks), /ruled out: .*onnx-cpu \(no binary\)/)
  })

  it('is TensorFlow even without a GPU if no compiled engine works', async () => {
    const machine = { 'onnx-cpu': missing('no binary'), tensorflow: fast('tensorflow') }
    assert.equal((await open(machine)).name, 'tensorflow')
  })

  it('rules out an engine with wrong results, and says how wrong they are', async () => {
    const wrong = distorted(fast('onnx-webgpu'), (loss) => loss * 1.001)
    const { name, reason, remarks } = await open({ 'onnx-webgpu': wrong })
    assert.equal(name, 'onnx-cpu')
    assert.match(String(remarks), /ruled out: .*onnx-webgpu \(failed/)
    assert.doesNotMatch(String((await open({})).remarks), /ruled out/)
    assert.match(reason, /onnx-webgpu \(failed its self-check: loss [\d.]+ instead of [\d.]+\)/)
  })

  it('rules out an engine whose first step is right but whose update is wrong', async () => {
    let steps = 0
    const wrong = distorted(fast('onnx-webgpu'), (loss) => (++steps === 2 ? loss * 1.001 : loss))
    assert.match((await open({ 'onnx-webgpu': wrong })).reason, /onnx-webgpu \(failed its self-check/)
  })

  it('fails if the trial step shows that the model itself is wrong', async () => {
    const wrong = new UserError('config', 'the model of model.mjs fails', 'mend it')
    const failing = {
      ...model,
      loss: () => {
        throw wrong
      },
      shallow: () => failing,
    }
    const machine = onMachine({ 'onnx-cuda': fast('onnx-cuda') })
    const choice = { engine: 'auto', device: null, threads: 1 }
    await assert.rejects(openEngine(choice, { ...work, model: failing }, machine), wrong)
  })

  it('rules out an engine that fails in the trial', async () => {
    const load = fast('onnx-cuda')
    const small: LoadEngine = async (choice) => {
      const make = await load(choice)
      return (given, adamw) => {
        if (given.rowLength === model.rowLength) throw new Error('out of memory')
        return make(given, adamw)
      }
    }
    const { name, reason } = await open({ 'onnx-cuda': small })
    assert.equal(name, 'onnx-cpu')
    assert.match(reason, /ruled out: .*onnx-cuda \(failed a trial step: out of memory\)/)
  })

  it('is wasm if no compiled engine works', async () => {
    const { name, reason } = await open({ 'onnx-cpu': missing('no binary') })
    assert.equal(name, 'wasm')
    assert.match(
      reason,
      /^works everywhere; with.* SIMD.*; ruled out: .*onnx-cpu \(no binary\), tensorflow \(no .*\)$/,
    )
  })

  it('gives its reasons in one line', async () => {
    const { reason } = await open({ 'onnx-cuda': missing('first line\nsecond line') })
    assert.doesNotMatch(reason, /\n|second/)
  })

  it('gives short reasons; requesting the engine by name gives the full message', async () => {
    const message = "ONNX Runtime's CUDA libraries are not installed"
    const machine = {
      'onnx-cuda': () => Promise.reject(new UnusableEngine('not installed', message, 'install them')),
    }
    assert.match((await open(machine)).reason, /ruled out: onnx-cuda \(not installed\), /)
    await assert.rejects(open(machine, 'onnx-cuda'), isUserError(/^ONNX Runtime's CUDA libraries/, /install/))
  })

  it('says why a GPU is idle, and what to do about it', async () => {
    const machine = {
      'onnx-cuda': () => Promise.reject(new UnusableEngine('not installed', 'long words', 'install it')),
    }
    const on = async (gpu: 'cuda' | 'webgpu' | null, loaders: Partial<Loaders>) =>
      (await openEngine({ engine: 'auto', device: null, threads: 1 }, work, onMachine(loaders), gpu)).idleGpu
    const idle = { engine: 'onnx-cuda', why: 'not installed', remedy: 'install it' }
    assert.deepEqual(await on('cuda', machine), idle)
    assert.equal(await on(null, machine), undefined)
    assert.deepEqual(await on('cuda', { ...machine, torch: distorted(fast('torch'), (loss) => -loss) }), idle)
    // No hint if another engine uses the GPU, or if the GPU works but is slower than the CPU.
    assert.equal(
      await on('cuda', { ...machine, 'onnx-webgpu': fast('onnx-webgpu'), 'onnx-cpu': slow('onnx-cpu') }),
      undefined,
    )
    assert.equal(await on('webgpu', { 'onnx-webgpu': slow('onnx-webgpu') }), undefined)
    const torch = () => Promise.reject(new UnusableEngine('not installed', 'Python has no PyTorch', 'get it'))
    assert.match(
      (await on('cuda', { ...machine, torch }))!.remedy,
      /^install it; or, to use PyTorch, get it$/,
    )
    const onCpu: LoadEngine = async (choice) => Object.assign(await fast('torch')(choice), { isOnCpu: true })
    assert.match(
      (await on('cuda', { ...machine, torch: onCpu, 'onnx-cpu': missing('absent') }))!.remedy,
      /^install it; or, to use PyTorch, install the build of PyTorch for this GPU/,
    )
  })

  it('takes a GPU for a large model without a trial, and recommends PyTorch', async () => {
    const large = { ...model, shallow: () => ({ ...model, operations: 1e12 }) }
    const torch = () => Promise.reject(new UnusableEngine('not installed', 'Python has no PyTorch', 'get it'))
    const machine = onMachine({ torch, 'onnx-webgpu': slow('onnx-webgpu') })
    const { name, advice } = await openEngine(
      { engine: 'auto', device: null, threads: 1 },
      { ...work, model: large },
      machine,
      'webgpu',
    )
    assert.equal(name, 'onnx-webgpu')
    assert.match(advice ?? '', /^PyTorch .* To use it, get it\.$/)
  })

  it('leaves a large model to the CPU if that multiplies faster than the GPU, in int8 if it may', async () => {
    const large = { ...model, shallow: () => ({ ...model, operations: 1e12 }) }
    const checks = {
      ...int8Checks,
      isLargeEnough: () => true,
      exactRange: async () => 'full' as const,
      productSpeeds: async () => ({ float32: 100e9, int8: 300e9 }),
    }
    const chosen = (speed: number, int8: boolean, given: typeof work.model = large) =>
      openPlanned(
        { engine: 'auto', device: null, threads: 1 },
        { ...work, model: given, int8, onlyReads: true },
        onMachine({ 'onnx-webgpu': having(fast('onnx-webgpu'), { productSpeed: async () => speed }) }),
        'webgpu',
        undefined,
        checks,
      )
    assert.equal((await chosen(200e9, false)).name, 'onnx-webgpu')
    assert.equal((await chosen(400e9, true)).name, 'onnx-webgpu')
    assert.equal((await chosen(50e9, false)).name, 'onnx-cpu')
    for (const given of [large, model]) {
      const { name, reason, idleGpu } = await chosen(200e9, true, given)
      assert.deepEqual([name, idleGpu], ['onnx-cpu', undefined])
      assert.match(reason, /onnx-webgpu \(slower than the CPU: 200 GFLOP\/s against 300 GFLOP\/s\)/)
    }
    assert.ok((await productSpeed('cpu', 0, 64, 1)) > 0)
  })

  it('finds an engine on this very machine', async () => {
    const { name } = await openEngine({ engine: 'auto', device: null, threads: 1 }, work)
    assert.ok(engineNames.some((known) => known === name && known !== 'auto' && known !== 'cpu'))
  })

  it('considers only engines that can select a GPU if one was requested, and fails if there are none', async () => {
    assert.equal((await open({ 'onnx-cuda': fast('onnx-cuda') }, 'auto', 1)).name, 'onnx-cuda')
    await assert.rejects(
      open({}, 'auto', 1),
      isUserError(
        /no engine can use GPU 1: onnx-cuda \(no CUDA here\).*onnx-cpu \(cannot select/,
        /--device/,
      ),
    )
  })
})

describe('An engine requested by name', () => {
  it('is opened, and says that it was requested', async () => {
    const { name, reason, threads } = await open({}, 'onnx-cpu')
    assert.deepEqual([name, reason, threads], ['onnx-cpu', 'requested', 1])
    assert.match((await open({}, 'wasm')).reason, /^requested; with/)
  })

  it('is refused with a list of names if it is unknown', async () => {
    const opening = open({}, 'abacus')
    await assert.rejects(
      opening,
      isUserError(/no engine abacus/, /auto, onnx-cpu, onnx-webgpu, onnx-cuda, tensorflow/),
    )
  })

  it('is refused with installation instructions if it is missing', async () => {
    await assert.rejects(open({}, 'onnx-cuda'), isUserError(/no CUDA here/, /install it/))
  })

  it('is refused if its results are wrong', async () => {
    const wrong = distorted(fast('onnx-cpu'), (loss) => -loss)
    await assert.rejects(
      open({ 'onnx-cpu': wrong }, 'onnx-cpu'),
      isUserError(/failed its self-check/, /--engine/),
    )
  })
})

describe('All GPUs', () => {
  const withAll = (machine: Partial<Loaders>, engine = 'auto') =>
    openEngine({ engine, device: null, devices: 'all', threads: 1 }, work, onMachine(machine), null)
  const torchOn = (visible: number, used: number) => having(fast('torch'), { gpus: { visible, used } })

  it('are whatever a machine has, even if that is neither a GPU nor PyTorch', async () => {
    const { name, advice, idleGpu } = await withAll({})
    assert.deepEqual([name, advice, idleGpu], ['onnx-cpu', undefined, undefined])
    assert.equal((await withAll({}, 'wasm')).name, 'wasm')
  })

  it('go to PyTorch without a trial if it finds several', async () => {
    const { name, reason, advice } = await withAll({ torch: torchOn(4, 4) })
    assert.deepEqual([name, advice], ['torch', undefined])
    assert.match(reason, /^passed its self-check on all GPUs/)
  })

  it('are all taken for large steps, unless the user has chosen or other peers share the machine', async () => {
    const devicesFor = async (changes: object, device: number | null = null) => {
      let asked: unknown
      const torch: LoadEngine = (choice) => {
        asked = choice.devices
        return torchOn(4, 4)(choice)
      }
      const large = { ...work, model: { ...model, operations: 1e13 }, ...changes }
      await openEngine({ engine: 'torch', device, threads: 1 }, large, onMachine({ torch }), null)
      return asked
    }
    assert.equal(await devicesFor({}), 'idle')
    assert.equal(await devicesFor({}, 1), undefined)
    for (const changes of [{ model }, { localPeers: 2 }, { onlyReads: true }])
      assert.equal(await devicesFor(changes), undefined)
  })

  it('are suggested if PyTorch takes one of several that the user did not choose', async () => {
    assert.match((await open({ torch: torchOn(4, 1) }, 'torch')).advice!, /one of .* 4 GPUs.*--device all/)
    assert.equal((await open({ torch: torchOn(4, 1) }, 'torch', 2)).advice, undefined)
    assert.equal((await open({ torch: torchOn(1, 1) }, 'torch')).advice, undefined)
  })

  if (process.platform !== 'win32')
    it('are said to need PyTorch if another engine takes one of them', () =>
      withThreeGpus(async () => {
        const torch = () => Promise.reject(new UnusableEngine('not installed', 'no PyTorch', 'get it'))
        const { advice } = await withAll({
          torch,
          'onnx-cuda': fast('onnx-cuda'),
          'onnx-cpu': missing('absent'),
        })
        assert.match(advice!, /one of .* 3 GPUs\. To use them all, get it; then /)
      }))
})

describe('A requested GPU', () => {
  for (const engine of ['onnx-cpu', 'onnx-webgpu', 'wasm', 'cpu'])
    it(`is refused for the engine ${engine}, which cannot select one`, () => {
      assert.throws(
        () => checkDevice(engine, 1),
        isUserError(new RegExp(`--device 1 has no effect on ${engine}`), /onnx-cuda, tensorflow/),
      )
    })

  for (const engine of ['auto', 'onnx-cuda', 'tensorflow'])
    it(`is accepted by the engine ${engine}`, () => checkDevice(engine, 1))
})
