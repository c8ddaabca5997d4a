// Native TensorFlow: finds its Node binding, sets up the environment that the library reads, and loads it.
import { createRequire } from 'node:module'
import { resolve, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import util from 'node:util'
import { packageRoot } from '../../../base/node/package-root.js'
import { tf } from '../../model/tensorflow.js'
import { activate } from '../activate.js'
import { emptiestGpu, freeGpuMemory, showOnlyGpu } from '../gpus.js'
import { restoreGradients } from '../gradients.js'
import { NO_GPU } from '../onnx/providers.js'
import { pathFromHere } from '../path-from-here.js'
import { broken, UnusableEngine } from '../unusable.js'

const gpuPackage = '@tensorflow/tfjs-node-gpu'
/** Packages that contain the binding, the faster one first. */
const packages = [gpuPackage, '@tensorflow/tfjs-node']

/** Loads a package; a parameter so that tests need none installed. */
export type Load = (name: string) => Promise<unknown>

/** Loads a package from the folder in SKEIN_TENSORFLOW, or else from skein's own dependencies. */
export const loadPackage: Load = async (name) => {
  const { SKEIN_TENSORFLOW: folder } = process.env
  return folder === undefined ? import(name) : createRequire(resolve(folder) + sep)(name)
}

/** The parts of the binding's backend that are used here. */
interface Binding {
  readonly isUsingGpuDevice: boolean
  readonly binding: { readonly TF_Version: string }
}

/**
 * @param device index of the GPU to use; null for the emptiest, or for the CPU if there is none
 * @throws UnusableEngine if TensorFlow is missing, fails to start, or does not find that GPU
 */
export async function openNative(threads: number, device: number | null, load: Load) {
  // The library reads its thread pool sizes and the visible GPUs from the environment, only once.
  process.env.TF_NUM_INTRAOP_THREADS = String(threads)
  process.env.TF_NUM_INTEROP_THREADS = '1'
  // By default it allocates all memory of a GPU and leaves none for other engines and programs.
  process.env.TF_FORCE_GPU_ALLOW_GROWTH ??= 'true'
  // Suppresses its startup messages, but not its errors.
  process.env.TF_CPP_MIN_LOG_LEVEL ??= '2'
  restoreHelpers()
  const shown = device ?? emptiestGpu()?.index ?? null
  // With several GPUs visible, the binding would use the last one, and allocate memory on all of them.
  const showAll = showOnlyGpu(shown)
  try {
    await keepingOurKernels(() => loadFirst(device === null ? packages : [gpuPackage], load))
    await activate('tensorflow')
  } finally {
    showAll()
  }
  const { isUsingGpuDevice: isOnGpu, binding } = tf.backend() as unknown as Binding
  if (device !== null && !isOnGpu) {
    const message = `TensorFlow found no GPU ${device}`
    throw new UnusableEngine(NO_GPU, message, 'choose another with --device, or omit it')
  }
  return {
    reason: `TensorFlow ${binding.TF_Version} on ${isOnGpu ? 'a GPU' : 'the CPU'}`,
    threads: isOnGpu ? 1 : threads,
    ...(isOnGpu && { free: freeGpuMemory(shown) }),
  }
}

/**
 * The binding loads all of TensorFlow.js, which replaces our gradients and our kernels of the cpu backend
 * with its own. This restores ours, because other engines in this thread need them.
 */
async function keepingOurKernels(load: () => Promise<void>): Promise<void> {
  await import('@tensorflow/tfjs-backend-cpu')
  const kernels = tf.getKernelsForBackend('cpu')
  await load()
  for (const kernel of kernels) {
    tf.unregisterKernel(kernel.kernelName, 'cpu')
    tf.registerKernel(kernel)
  }
  restoreGradients()
}

async function loadFirst(names: readonly string[], load: Load): Promise<void> {
  const failures: string[] = []
  for (const name of names) {
    try {
      await load(name)
      return
    } catch (error) {
      if (!isMissing(error, name)) failures.push(`${name}: ${(error as Error).message.split('\n')[0]}`)
    }
  }
  const remedy = `run ${tensorflowInstallation()}, or use --engine auto`
  if (failures.length === 0) {
    throw new UnusableEngine('not installed', 'native TensorFlow is not installed', remedy)
  }
  const message = `native TensorFlow failed to load (${failures.join('; ')})`
  throw new UnusableEngine(broken.load, message, remedy)
}

function isMissing(error: unknown, name: string): boolean {
  const { code = '', message } = error as NodeJS.ErrnoException
  return /^(ERR_)?MODULE_NOT_FOUND$/.test(code) && message.includes(`'${name}'`)
}

/** The binding calls functions that Node no longer has. */
function restoreHelpers(): void {
  const helpers = {
    isNullOrUndefined: (value: unknown) => value === null || value === undefined,
    isArray: Array.isArray,
  }
  Object.assign(util, helpers)
}

/**
 * On Linux, our own script installs it. Elsewhere the binding's install step does, which has to run as a
 * separate command because npm 12 skips it.
 */
export function tensorflowInstallation(platform = process.platform): string {
  if (platform === 'linux') {
    const script = fileURLToPath(new URL('src/training/engine/tensorflow/install.sh', packageRoot))
    return `\`sh ${pathFromHere(script)} tensorflow && export SKEIN_TENSORFLOW=$PWD/tensorflow\``
  }
  const [name, folder] = ['@tensorflow/tfjs-node', 'tensorflow']
  const install = [
    `npm install --prefix ${folder} --ignore-scripts ${name}@4.22.0`,
    `npm run install --prefix ${folder}/node_modules/${name}`,
  ]
  return platform === 'win32'
    ? `\`${install.join('; ')}; $env:SKEIN_TENSORFLOW = "$PWD\\${folder}"\``
    : `\`${install.join(' && ')} && export SKEIN_TENSORFLOW=$PWD/${folder}\``
}
