// The commands that start a user's loop, and skein's own trainer for models of transformers.
import { spawnSync } from 'node:child_process'
import { delimiter, resolve } from 'node:path'
import { UserError } from '../../base/user-error.js'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import { gpuName } from '../engine/gpus.js'
import { pythonOf, torchInstallationWith } from '../engine/torch/installation.js'
import type { Launch } from './program.js'
import { packageFolder } from './python.js'

/** GPUs by their indexes; null if none were asked for. */
export type Devices = readonly number[] | 'all' | null

const showingOnly = (devices: Devices): Record<string, string> =>
  devices === null || devices === 'all'
    ? {}
    : {
        CUDA_DEVICE_ORDER: process.env.CUDA_DEVICE_ORDER ?? 'PCI_BUS_ID',
        CUDA_VISIBLE_DEVICES: devices.map((device) => gpuName(device)).join(),
      }

export const loopLaunch = (command: readonly string[], devices: Devices, folder: string): Launch => ({
  command,
  // The command may hold secrets, and the reason why a round failed goes to the leader.
  name: 'your program',
  env: showingOnly(devices),
  folder,
})

/** What python/skein/causal_lm.py loads. */
export interface TransformersModel {
  readonly folder: string
  readonly adapter?: AdapterConfig
  readonly seed: number
  /** Set if its base must not be rounded for a GPU. */
  readonly isExact?: boolean
}

/** Several devices make it a group, with one rank on each. */
export function transformersLaunch(
  model: TransformersModel,
  devices: Devices,
  threads: number,
  folder: string,
): Launch {
  const ranks = devices === 'all' ? 'gpu' : (devices?.length ?? 1)
  const group = [
    'torch.distributed.run',
    '--standalone',
    '--local-addr=127.0.0.1',
    `--nproc-per-node=${ranks}`,
    '-m',
  ]
  const { env } = process
  return {
    command: [pythonOf(env), '-m', ...(ranks === 1 ? [] : group), 'skein.causal_lm'],
    name: 'transformers',
    env: {
      ...showingOnly(devices),
      SKEIN_MODEL: JSON.stringify({ ...model, folder: resolve(model.folder), needsGpu: devices !== null }),
      PYTHONPATH: [packageFolder, ...(env.PYTHONPATH ? [env.PYTHONPATH] : [])].join(delimiter),
      PYTHONSAFEPATH: '1',
      PYTHONDONTWRITEBYTECODE: '1',
      // A model's configuration can name kernels on the hub, which are code.
      HF_HUB_OFFLINE: '1',
      ...(ranks === 1 && { OMP_NUM_THREADS: String(threads) }),
    },
    folder,
  }
}

const packages = ['torch', 'transformers', 'peft']

/** Takes no time, as it imports nothing. @param why starts the message @throws UserError with the command to run */
export function requireTransformers(why: string, env = process.env): void {
  const python = pythonOf(env)
  const look = `import importlib.util as u; print(*(p for p in ${JSON.stringify(packages)} if not u.find_spec(p)))`
  const { status, stdout } = spawnSync(python, ['-c', look], { encoding: 'utf8', env, windowsHide: true })
  const missing = status === 0 ? stdout.trim().replaceAll(' ', ', ') : null
  if (missing === '') return
  throw new UserError(
    'engine',
    `${why}, but ${missing === null ? `there is no Python at ${python}` : `${python} lacks ${missing}`}`,
    `run ${torchInstallationWith(packages.slice(1))}`,
  )
}
