// TensorFlow.js backends: finding native TensorFlow, and the errors if it is missing.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import util from 'node:util'
import * as tf from '@tensorflow/tfjs-core'
import { UserError } from '../../../src/base/user-error.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { tensorflowInstallation } from '../../../src/training/engine/tensorflow/native.js'
import { UnusableEngine } from '../../../src/training/engine/unusable.js'

function notFound(name: string): Promise<never> {
  const error = new Error(`Cannot find package '${name}' imported from here`)
  return Promise.reject(Object.assign(error, { code: 'ERR_MODULE_NOT_FOUND' }))
}

const isUserError = (message: RegExp, remedy: RegExp) => (error: unknown) =>
  error instanceof UserError && message.test(error.message) && remedy.test(error.remedy)

const isUnusable = (why: string) => (error: unknown) => error instanceof UnusableEngine && error.why === why

/** Stands in for the binding, which registers a backend when it is loaded. */
function standIn(isUsingGpuDevice: boolean): void {
  const backend = Object.assign(new tf.KernelBackend(), {
    isUsingGpuDevice,
    binding: { TF_Version: '2.0' },
    dispose: () => {},
  })
  removeStandIn()
  tf.registerBackend('tensorflow', () => backend)
}

function removeStandIn(): void {
  if (tf.findBackendFactory('tensorflow') != null) tf.removeBackend('tensorflow')
}

describe('Native TensorFlow', () => {
  const before = { ...process.env }
  afterEach(() => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name]
    Object.assign(process.env, before)
    removeStandIn()
  })

  it('is refused with an installation command if it is missing', async () => {
    const opening = openBackend('tensorflow', 1, null, notFound)
    const { remedy } = await opening.then(
      () => assert.fail('it was opened'),
      (error: UnusableEngine) => error,
    )
    await assert.rejects(opening, isUserError(/not installed/, /SKEIN_TENSORFLOW/))
    const script = /`sh (\S+install\.sh) tensorflow && /.exec(remedy)?.[1]
    if (process.platform === 'linux') assert.ok(existsSync(script ?? ''), remedy)
  })

  it('is installed by its own install step on other systems, with a command that npm 12 does not skip', () => {
    for (const system of ['darwin', 'win32'] as const) {
      const command = tensorflowInstallation(system)
      assert.match(command, /npm install .*--ignore-scripts @tensorflow\/tfjs-node@4\.22\.0/)
      assert.match(command, /npm run install --prefix \S+tfjs-node\b.*SKEIN_TENSORFLOW/)
    }
  })

  it('is refused with the cause if it is installed but fails to load', async () => {
    const opening = openBackend('tensorflow', 1, null, () => {
      return Promise.reject(new Error('libtensorflow.so.2: no such file'))
    })
    await assert.rejects(opening, isUserError(/libtensorflow\.so\.2: no such file/, /--engine auto/))
  })

  it('is refused if the package loads but registers no backend', async () => {
    const opening = openBackend('tensorflow', 1, null, () => Promise.resolve({}))
    await assert.rejects(opening, isUserError(/tensorflow failed to start/, /--engine/))
  })

  it('has short reasons for being missing, failing to load and failing to start', async () => {
    const broken = () => Promise.reject(new Error('libtensorflow.so.2: no such file'))
    await assert.rejects(openBackend('tensorflow', 1, null, notFound), isUnusable('not installed'))
    await assert.rejects(openBackend('tensorflow', 1, null, broken), isUnusable('failed to load'))
    const empty = () => Promise.resolve({})
    await assert.rejects(openBackend('tensorflow', 1, null, empty), isUnusable('failed to start'))
  })

  const triedWith = async (device: number | null) => {
    const tried: string[] = []
    let seen: string | undefined
    const opening = openBackend('tensorflow', 1, device, (name) => {
      tried.push(name)
      seen = process.env.CUDA_VISIBLE_DEVICES
      return notFound(name)
    })
    await assert.rejects(opening, UserError)
    return { tried, seen }
  }

  it('is loaded from the GPU package first', async () => {
    assert.deepEqual((await triedWith(null)).tried, ['@tensorflow/tfjs-node-gpu', '@tensorflow/tfjs-node'])
  })

  it('is loaded only from the GPU package, and sees only that GPU, if a GPU was requested', async () => {
    assert.deepEqual(await triedWith(1), { tried: ['@tensorflow/tfjs-node-gpu'], seen: '1' })
  })

  it('sees only one GPU while it loads, and leaves the others to other engines', async () => {
    // An engine that was opened before in this process has noted which GPUs it saw.
    delete process.env.SKEIN_VISIBLE_GPUS
    process.env.CUDA_VISIBLE_DEVICES = '2,3'
    assert.deepEqual([(await triedWith(1)).seen, (await triedWith(null)).seen], ['3', '2'])
    assert.equal(process.env.CUDA_VISIBLE_DEVICES, '2,3')
  })

  it('allocates only the GPU memory that it needs, unless the user sets it otherwise', async () => {
    const variable = 'TF_FORCE_GPU_ALLOW_GROWTH'
    delete process.env[variable]
    await triedWith(null)
    assert.equal(process.env[variable], 'true')
    process.env[variable] = 'false'
    await triedWith(null)
    assert.equal(process.env[variable], 'false')
  })

  it('is refused if it does not find the requested GPU', async () => {
    const opening = openBackend('tensorflow', 1, 1, async () => standIn(false))
    await assert.rejects(opening, isUserError(/found no GPU 1/, /--device/))
  })

  it('reports what it runs on, and the free memory of a GPU', async () => {
    const open = (isOnGpu: boolean) => openBackend('tensorflow', 2, null, async () => standIn(isOnGpu))
    assert.deepEqual(await open(false), {
      name: 'tensorflow',
      reason: 'TensorFlow 2.0 on the CPU',
      threads: 2,
    })
    const { reason, threads, free } = await open(true)
    assert.deepEqual([reason, threads], ['TensorFlow 2.0 on a GPU', 1])
    assert.notEqual(free, undefined)
  })

  it('does not change the gradients and kernels of other engines', async () => {
    await openBackend('cpu', 1)
    const registered = () => [tf.getKernel('Add', 'cpu').kernelFunc, gradientOfSum()]
    const gradientOfSum = () => tf.getGradient('Sum').gradFunc.toString()
    const before = registered()
    await openBackend('tensorflow', 1, null, async () => {
      standIn(false)
      const kernelFunc = () => assert.fail('the kernel of another copy')
      tf.unregisterKernel('Add', 'cpu')
      tf.registerKernel({ kernelName: 'Add', backendName: 'cpu', kernelFunc })
      tf.unregisterGradient('Sum')
      tf.registerGradient({ kernelName: 'Sum', gradFunc: () => assert.fail('the gradient of another') })
    })
    assert.deepEqual(registered(), before)
  })

  it('finds the helpers that newer Node versions lack', async () => {
    await assert.rejects(openBackend('tensorflow', 1, null, notFound), UserError)
    const { isNullOrUndefined } = util as unknown as { isNullOrUndefined(value: unknown): boolean }
    assert.deepEqual([null, undefined, 0, ''].map(isNullOrUndefined), [true, true, false, false])
  })
})

describe('The wasm backend', () => {
  it('leaves the handling of uncaught errors to the process', async () => {
    await openBackend('wasm', 1)
    for (const listener of process.listeners('uncaughtException'))
      assert.doesNotMatch(`${listener}`, /ExitStatus/)
  })
})
