// Checks whether ONNX Runtime's GPU providers work on this machine, and says how to install a missing one.
import { existsSync, readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { tf } from '../../model/tensorflow.js'
import { pathFromHere } from '../path-from-here.js'
import { torchInstallation } from '../torch/installation.js'
import { trace } from '../trace/trace.js'
import { broken, UnusableEngine } from '../unusable.js'
import { compile, loadRuntime, type Provider } from './runtime.js'

type GpuProvider = Exclude<Provider, 'cpu'>

export const NO_GPU = 'found no GPU'

const withCuda = 'install both and add their folders to LD_LIBRARY_PATH; or use --engine auto'

/** How to install a provider. */
const remedyFor = (provider: GpuProvider): string =>
  provider === 'cuda'
    ? `on Linux with an NVIDIA GPU, CUDA 13 and cuDNN 9, run \`${cudaInstallation()}\`; or use --engine auto`
    : 'install a driver for the GPU (on Debian and Ubuntu `sudo apt install mesa-vulkan-drivers libvulkan1`), or use --engine auto'

/** The command that downloads ONNX Runtime's part. Its flag says 12, but what it fetches is built for CUDA 13. */
function cudaInstallation(): string {
  const runtime = dirname(dirname(createRequire(import.meta.url).resolve('onnxruntime-node')))
  return `ONNXRUNTIME_NODE_INSTALL=cuda12 node ${pathFromHere(join(runtime, 'script', 'install.js'))}`
}

/**
 * @throws UnusableEngine if ONNX Runtime lacks the provider
 *   on this platform, which no driver or library can fix
 */
export function requireSupport(
  provider: GpuProvider,
  supported: readonly string[],
  platform = `${process.platform} on ${process.arch}`,
): void {
  if (supported.includes(provider)) return
  const message = `ONNX Runtime does not support ${provider} for ${platform}`
  const remedy = `PyTorch may support it: run ${torchInstallation} and use --engine torch; or use --engine auto`
  throw new UnusableEngine(`not available for ${platform}`, message, remedy)
}

/** @throws UnusableEngine if the provider is missing, or finds no GPU with this index */
export async function requireProvider(provider: GpuProvider, device: number): Promise<void> {
  const { listSupportedBackends } = await loadRuntime()
  requireSupport(
    provider,
    listSupportedBackends().map(({ name }) => name),
  )
  try {
    await productSpeed(provider, device, ROWS, 1)
  } catch (error) {
    const { why, message, remedy = remedyFor(provider) } = simplified(error as Error)
    throw new UnusableEngine(why, message, remedy)
  }
}

/** Rows and columns of the matrices that are multiplied to test a provider. */
const ROWS = 384

/**
 * Below this number of operations per second, a GPU is either emulated by the CPU or too slow to be useful.
 */
const SLOWEST_GPU = 10e9

/**
 * Refuses WebGPU if it is emulated on the CPU. It does not
 * report that, but the time of a matrix product reveals it.
 * @throws UnusableEngine with the speed
 */
export async function refuseEmulation(): Promise<void> {
  const speed = await productSpeed('webgpu', 0, ROWS, 5)
  if (speed >= SLOWEST_GPU) return
  const why = `emulated or very slow: ${gigaflops(speed)}`
  throw new UnusableEngine(why, `WebGPU is ${why}`, remedyFor('webgpu'))
}

export const gigaflops = (speed: number): string => `${Number((speed / 1e9).toPrecision(2))} GFLOP/s`

/** Operations per second in the fastest of several products of square matrices. */
export async function productSpeed(
  provider: Provider,
  device: number,
  size: number,
  runs: number,
): Promise<number> {
  const graph = await trace({ x: { shape: [], dtype: 'float32' } }, ({ x }) => {
    const matrix = tf.mul(x, tf.ones([size, size])) as tf.Tensor2D
    return { corner: tf.slice(tf.matMul(matrix, matrix), [0, 0], [1, 1]) }
  })
  const program = await compile(graph, { provider, device, threads: 1, onDevice: false })
  const { Tensor } = await loadRuntime()
  const x = new Tensor('float32', Float32Array.of(1), [])
  try {
    let fastest = Number.POSITIVE_INFINITY
    for (let run = 0; run < runs; run++) {
      const start = performance.now()
      await program.run({ x }, { corner: null })
      fastest = Math.min(fastest, performance.now() - start)
    }
    return (2 * size ** 3) / (fastest / 1000)
  } finally {
    await program.dispose()
  }
}

/** Shortens ONNX Runtime's errors, which are long and start with a location in its source. */
export function simplified({
  message,
}: Error): Pick<UnusableEngine, 'why' | 'message'> & { remedy?: string } {
  // The provider itself is there, but not a library that it needs.
  const [, missing] = /\b(lib(?!onnxruntime)[\w+-]+\.so[\d.]*): cannot open/.exec(message) ?? []
  if (missing !== undefined) {
    return {
      why: `lacks ${missing}`,
      message: `ONNX Runtime needs CUDA 13 and cuDNN 9, but finds no ${missing}`,
      remedy: withCuda,
    }
  }
  if (/Failed to load (shared )?library/.test(message)) {
    return { why: 'not installed', message: "ONNX Runtime's CUDA libraries are not installed" }
  }
  if (/Failed to get a WebGPU adapter/.test(message)) {
    return { why: NO_GPU, message: `WebGPU ${NO_GPU}` }
  }
  return { why: broken.start, message: message.split('\n')[0].slice(0, 200) }
}

/**
 * The best provider for the GPU that the system reports; null if it reports none. WebGPU could then only be
 * emulated on the CPU, and probing it would make the graphics library print warnings.
 */
export function providerForGpu(
  { platform, arch }: Pick<NodeJS.Process, 'platform' | 'arch'> = process,
  devices = '/dev',
): GpuProvider | null {
  if (platform !== 'linux') return 'webgpu'
  const has = (folder: string, name: RegExp) =>
    existsSync(folder) && readdirSync(folder).some((one) => name.test(one))
  // In a container, a GPU keeps the number that it has on the host.
  if (has(devices, /^nvidia\d+$/)) return arch === 'x64' ? 'cuda' : 'webgpu'
  return has(`${devices}/dri`, /^renderD/) || has(devices, /^dxg$/) ? 'webgpu' : null
}
