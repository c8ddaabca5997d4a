// Which Python skein uses, and where `skein install torch` puts its own.
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { userCache } from '../../../base/node/user-cache.js'

/** The minor version, as in python/pyproject.toml. */
export const LEAST_PYTHON = 14

export const systemPython = process.platform === 'win32' ? 'python' : 'python3'

/** A virtual environment cannot be moved. So each gets a new folder, and the file `current` names the one in use. */
export function installationPaths(env: NodeJS.ProcessEnv): Record<'root' | 'current' | 'lock', string> {
  const root = resolve(userCache(env), 'skein', 'torch')
  return { root, current: join(root, 'current'), lock: join(root, 'lock') }
}

export const pythonIn = (environment: string): string =>
  join(environment, process.platform === 'win32' ? 'Scripts/python.exe' : 'bin/python')

/** The folder that `skein install torch` has made; null if there is none. */
export function installedEnvironment(env: NodeJS.ProcessEnv): string | null {
  const { root, current } = installationPaths(env)
  return existsSync(current) ? join(root, readFileSync(current, 'utf8').trim()) : null
}

/** The command that starts Python: the user's choice, or else skein's own, or else the system's. */
export function pythonOf(env: NodeJS.ProcessEnv): string {
  if (env.SKEIN_PYTHON) return env.SKEIN_PYTHON
  const installed = installedEnvironment(env)
  return installed === null ? systemPython : pythonIn(installed)
}

export const torchInstallation = '`skein install torch`'

export const pythonInstallation = `install Python 3.${LEAST_PYTHON} or later (https://www.python.org/downloads/)`

/** For a PyTorch that finds no GPU. */
export const otherBuilds = `install the build of PyTorch for this GPU with ${torchInstallation}; if you already have, update the GPU's driver and run that again`
