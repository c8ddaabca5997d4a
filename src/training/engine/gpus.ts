// Selects NVIDIA GPUs by index, among those visible to this process. The indexes are those of `nvidia-smi`.
import { execFileSync } from 'node:child_process'

/**
 * Keeps the original value of CUDA_VISIBLE_DEVICES. Threads share the environment, so a thread that narrows
 * it must not change which GPU an index means in other threads.
 */
const SEEN = 'SKEIN_VISIBLE_GPUS'
const ALL = 'all'

/** The visible GPUs as CUDA names them; null if all are visible. */
function visibleGpus(env: NodeJS.ProcessEnv): readonly string[] | null {
  env[SEEN] ??= env.CUDA_VISIBLE_DEVICES ?? ALL
  return env[SEEN] === ALL ? null : env[SEEN].split(',').map((name) => name.trim())
}

/** CUDA's name for the GPU with this index; empty if fewer GPUs are visible. */
export function gpuName(device: number, env = process.env): string {
  const seen = visibleGpus(env)
  return seen === null ? String(device) : (seen[device] ?? '')
}

/**
 * Makes CUDA number GPUs as `nvidia-smi` does; by default
 * the fastest comes first. Call this before loading CUDA.
 */
export function numberLikeDriver(env = process.env): void {
  env.CUDA_DEVICE_ORDER ??= 'PCI_BUS_ID'
}

/**
 * Makes a single GPU visible to CUDA. Call this before loading CUDA.
 * @param device null for the first
 * @returns a function that restores the environment, to be called once CUDA is loaded
 */
export function showOnlyGpu(device: number | null, env = process.env): () => void {
  if (device !== null) numberLikeDriver(env)
  env.CUDA_VISIBLE_DEVICES = gpuName(device ?? 0, env)
  return () => {
    if (env[SEEN] === ALL) delete env.CUDA_VISIBLE_DEVICES
    else env.CUDA_VISIBLE_DEVICES = env[SEEN]
  }
}

/** Time limit for `nvidia-smi`, in milliseconds. */
const TIMEOUT_MS = 5000

export const askDriver = (query: readonly string[]): string =>
  execFileSync('nvidia-smi', query, {
    timeout: TIMEOUT_MS,
    stdio: ['ignore', 'pipe', 'ignore'],
    windowsHide: true,
  }).toString()

/**
 * Free memory of an NVIDIA GPU in bytes. Null if there is
 * none, or if several are visible and none was requested.
 * @param device null if none was requested
 */
export function freeGpuMemory(device: number | null, ask = askDriver, env = process.env): number | null {
  const seen = visibleGpus(env)
  const name = device === null ? (seen?.length === 1 ? seen[0] : null) : gpuName(device, env)
  if (name === '') return null
  try {
    const answer = ask([
      '--query-gpu=memory.free',
      '--format=csv,noheader,nounits',
      ...(name === null ? [] : [`--id=${name}`]),
    ])
    const [mebibytes, ...others] = answer.trim().split('\n').map(Number)
    return others.length > 0 || Number.isNaN(mebibytes) ? null : mebibytes * 2 ** 20
  } catch {
    return null
  }
}

/**
 * The index of the visible NVIDIA GPU with the most free memory, how many are visible, and those that have at least half
 * as much. Null unless there are several that report it.
 */
export function emptiestGpu(
  ask = askDriver,
  env = process.env,
): { index: number; count: number; idle: number[] } | null {
  const seen = visibleGpus(env)
  if (seen?.length === 1) return null
  try {
    const gpus = ask(['--query-gpu=index,uuid,memory.free', '--format=csv,noheader,nounits'])
      .trim()
      .split('\n')
      .map((line) => line.split(', '))
    // CUDA also takes the beginning of a UUID.
    const named = (name: string) =>
      gpus.find(([index, uuid]) => name === index || (name.startsWith('GPU-') && uuid.startsWith(name)))
    const free = (seen?.map(named) ?? gpus).map((gpu) => Number(gpu?.[2]))
    if (free.length < 2 || free.some(Number.isNaN)) return null
    const most = Math.max(...free)
    return {
      index: free.indexOf(most),
      count: free.length,
      idle: [...free.keys()].filter((i) => 2 * free[i] >= most),
    }
  } catch {
    return null
  }
}

/** For a peer that trains on one of several GPUs. @param remedy what PyTorch lacks to use them all, if anything */
export const unusedGpusAdvice = (count: number, remedy: string | null = null): string =>
  `This peer trains on only one of this machine's ${count} GPUs. To use them all, ${remedy === null ? '' : `${remedy}; then `}start it with --engine torch --device all. To choose one, give its number with --device.`

/** Name, memory and driver of each NVIDIA GPU; null if there is none. */
export function listGpus(ask = askDriver): string | null {
  try {
    const lines = ask(['--query-gpu=name,memory.total,driver_version', '--format=csv,noheader'])
    return (
      lines
        .trim()
        .replace(/, ([\d.]+)\r?$/gm, ', driver $1')
        .replaceAll('\n', '; ') || null
    )
  } catch {
    return null
  }
}
