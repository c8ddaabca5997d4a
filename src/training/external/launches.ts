// The commands that start a user's loop, and skein's own trainer.
import { spawnSync } from 'node:child_process'
import { delimiter, resolve } from 'node:path'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import { emptiestGpu, gpuName } from '../engine/gpus.js'
import {
  LEAST_PYTHON,
  pythonInstallation,
  pythonOf,
  torchInstallation,
} from '../engine/torch/installation.js'
import { UnusableEngine } from '../engine/unusable.js'
import type { Launch } from './program.js'
import { packageFolder } from './python.js'
import { temporaryFolder } from './temporary-files.js'

/** GPUs by their indexes; null if none were asked for. `idle` leaves out those that other programs have filled. */
export type Devices = readonly number[] | 'all' | 'idle' | null

const showingOnly = (devices: Devices): Record<string, string> =>
  devices === null || typeof devices === 'string'
    ? {}
    : {
        CUDA_DEVICE_ORDER: process.env.CUDA_DEVICE_ORDER ?? 'PCI_BUS_ID',
        CUDA_VISIBLE_DEVICES: devices.map((device) => gpuName(device)).join(),
      }

const onThreads = (threads: number) => ({
  OMP_NUM_THREADS: String(threads),
  MKL_NUM_THREADS: String(threads),
})

/** Otherwise glibc returns large buffers to the system at every step, which takes up to a third of its time. */
export const keepingMemory = (env = process.env) => ({
  MALLOC_MMAP_MAX_: env.MALLOC_MMAP_MAX_ ?? '0',
  MALLOC_TRIM_THRESHOLD_: env.MALLOC_TRIM_THRESHOLD_ ?? String(2 ** 34),
})

export const loopLaunch = (
  command: readonly string[],
  devices: Devices,
  folder: string,
  threads?: number,
): Launch => ({
  command,
  // The command may hold secrets, and the reason why a round failed goes to the leader.
  name: 'your program',
  env: { ...showingOnly(devices), ...(threads !== undefined && onThreads(threads)) },
  folder,
})

/** What python/skein/trainer/causal_lm.py loads. */
export interface TransformersModel {
  readonly folder: string
  readonly adapter?: AdapterConfig
  readonly seed: number
  /** Set if its base must not be rounded for a GPU. */
  readonly isExact?: boolean
}

/**
 * With several devices, the trainer starts a rank on each. Only PyTorch knows how many `all` are. Without devices, it
 * takes the emptiest GPU.
 *
 * @param model null for skein's own architectures, which are described to it later
 * @param interfaces those on which NCCL may listen
 */
export function trainerLaunch(
  model: TransformersModel | null,
  devices: Devices,
  threads: number,
  folder: string,
  env = process.env,
  interfaces: readonly string[] = ['lo'],
): Launch {
  const emptiest = devices === null || devices === 'idle' ? emptiestGpu() : null
  const settings = {
    needsGpu: Array.isArray(devices),
    ranks: typeof devices === 'string' ? null : (devices?.length ?? 1),
    ...(devices !== null && { folder: temporaryFolder() }),
  }
  const pretrained = model && { ...model, folder: resolve(model.folder) }
  return {
    command: [pythonOf(env), '-m', 'skein.trainer'],
    name: model === null ? 'PyTorch' : 'transformers',
    env: {
      ...showingOnly(emptiest === null ? devices : devices === 'idle' ? emptiest.idle : [emptiest.index]),
      CUDA_DEVICE_ORDER: env.CUDA_DEVICE_ORDER ?? 'PCI_BUS_ID',
      SKEIN_SETTINGS: JSON.stringify({ pretrained, ...settings }),
      PYTHONPATH: [packageFolder, ...(env.PYTHONPATH ? [env.PYTHONPATH] : [])].join(delimiter),
      PYTHONSAFEPATH: '1',
      PYTHONDONTWRITEBYTECODE: '1',
      // A model's configuration can name kernels on the hub, which are code.
      HF_HUB_OFFLINE: '1',
      ...keepingMemory(env),
      NCCL_SOCKET_IFNAME: env.NCCL_SOCKET_IFNAME ?? `=${interfaces.join()}`,
      // Otherwise PyTorch would end the process when a member of its team fails, at once or after some minutes.
      TORCH_NCCL_ASYNC_ERROR_HANDLING: '0',
      TORCH_NCCL_ENABLE_MONITORING: '0',
      TORCH_NCCL_DUMP_ON_TIMEOUT: '0',
      ...onThreads(threads),
    },
    folder,
  }
}

/**
 * Takes no time, as it imports nothing.
 *
 * @param need starts the message
 * @throws UnusableEngine with the command to run, unless Python is recent enough and has PyTorch and these packages
 */
export function requirePython(need: string, others: readonly string[], env = process.env): void {
  const python = pythonOf(env)
  // A folder named torch is found too, but has no origin.
  const look = `import sys, importlib.util as u; print(sys.version_info[1], *(p for p in ${JSON.stringify(['torch', ...others])} if not getattr(u.find_spec(p), "origin", None)))`
  const { status, stdout } = spawnSync(python, ['-c', look], { encoding: 'utf8', env, windowsHide: true })
  const install = `${env.SKEIN_PYTHON ? 'unset SKEIN_PYTHON and ' : ''}run ${torchInstallation}`
  const withPython = `${pythonInstallation} if you have none, then ${install}`
  if (status !== 0)
    throw new UnusableEngine('no Python', `${need}, but there is no Python at ${python}`, withPython)
  const [minor, ...missing] = stdout.trim().split(' ')
  if (Number(minor) < LEAST_PYTHON)
    throw new UnusableEngine(
      'Python is too old',
      `${need}, but ${python} is only Python 3.${minor}`,
      withPython,
    )
  if (missing.length > 0)
    throw new UnusableEngine('not installed', `${need}, but ${python} lacks ${missing.join(', ')}`, install)
}

export const requireTransformers = (need: string, env = process.env): void =>
  requirePython(need, ['transformers', 'peft'], env)
