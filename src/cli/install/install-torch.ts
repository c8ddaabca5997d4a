// Installs PyTorch, transformers and PEFT into a virtual environment in skein's cache.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { writeFileAtomically } from '../../peer/store/atomic.js'
import { lockFolder } from '../../peer/store/folder-lock.js'
import {
  installationPaths,
  installedEnvironment,
  LEAST_PYTHON,
  pythonIn,
  pythonInstallation,
  systemPython,
} from '../../training/engine/torch/installation.js'
import type { Io } from '../io.js'
import { hasEnded, indexOf, isOutdated, PYPI } from './torch-build.js'

export interface Installation {
  readonly python: string
  /** PyTorch's. */
  readonly version: string
  readonly findsGpu: boolean
}

/**
 * The versions that the tests run with: see test/e2e/reference/requirements.txt and .ci/programs.sh. The trainer
 * replaces parts of transformers' modules, so a later version may break it.
 */
export const tested = {
  torch: { from: '2.14', before: '2.17' },
  others: ['transformers~=5.27.1', 'peft~=0.22.0'],
} as const

const PREFIX = 'env-'
/** Makes Python ignore packages in the current folder and in PYTHONPATH, which other shells would lack. */
const ISOLATED = '-I'

const evaluate = (python: string, code: string, env: NodeJS.ProcessEnv) =>
  spawnSync(python, [ISOLATED, '-c', code], { encoding: 'utf8', env, windowsHide: true })

/** @throws UserError if there is no Python that is recent enough */
export function findPython(given: string | undefined, build: string, env: NodeJS.ProcessEnv): string {
  // macOS and some servers keep an old python3 beside newer ones. On Windows, often only `py` is on the PATH.
  const others = process.platform === 'win32' ? ['py'] : ['python3.15', 'python3.14']
  const usual = [...(hasEnded(build) ? ['python3.14'] : []), systemPython, ...others]
  const found = (given === undefined ? usual : [given]).find(
    (python) =>
      Number(evaluate(python, 'import sys; print(sys.version_info[1])', env).stdout) >= LEAST_PYTHON,
  )
  if (found !== undefined) return found
  throw new UserError(
    'engine',
    `PyTorch needs Python 3.${LEAST_PYTHON} or later, but ${given ?? systemPython} is older or missing`,
    `${pythonInstallation} and try again in a new terminal, or name one with --python`,
  )
}

/**
 * An earlier installation stays in use until the new one has been seen to work.
 *
 * @param base the Python that the environment is made from
 * @throws UserError
 */
export async function installTorch(build: string, base: string, io: Io): Promise<Installation> {
  const { root, current, lock: lockPath } = installationPaths(io.env)
  const lock = await lockFolder(lockPath, ({ pid, where }) => ({
    message: `process ${pid}${where} is already installing PyTorch into ${root}`,
    remedy: 'wait until it has finished',
  }))
  try {
    await removeUnused(root, io)
    const folder = await mkdtemp(join(root, PREFIX))
    await createEnvironment(folder, build, base, io)
    io.stdout.write('Checking the installation.\n')
    const installation = checked(pythonIn(folder), io.env)
    await writeFileAtomically(current, [Buffer.from(`${basename(folder)}\n`)])
    return installation
  } finally {
    await removeUnused(root, io)
    await lock.release()
  }
}

async function createEnvironment(folder: string, build: string, base: string, io: Io): Promise<void> {
  const run = async (python: string, args: readonly string[], failure: string, remedy: string) => {
    // The downloads take gigabytes, and /tmp is often small.
    const env = { TMPDIR: folder, ...io.env }
    // pip shows its progress bars only on a terminal.
    const output = io.stdout.isTTY ? 'inherit' : 'pipe'
    const child = spawn(python, [ISOLATED, '-m', ...args], { env, stdio: ['inherit', output, output] })
    child.stdout?.pipe(io.stdout, { end: false })
    child.stderr?.pipe(io.stderr, { end: false })
    const [code] = await once(child, 'close')
    if (code !== 0) throw new UserError('engine', `${failure}; the lines above say why`, remedy)
  }
  await run(
    base,
    ['venv', folder],
    `${base} could not create a virtual environment`,
    'on Debian and Ubuntu run `sudo apt install python3-venv` and try again, or name another Python with --python',
  )
  const install = ['pip', 'install', '--disable-pip-version-check']
  const retry = 'check the network and the free disk space, and try again'
  const index = indexOf(build)
  const { from, before } = tested.torch
  const torch = `torch${isOutdated(build) ? '' : `>=${from},`}<${before}`
  await run(
    pythonIn(folder),
    [...install, torch, ...(index === null ? [] : ['--index-url', index])],
    `pip could not install ${torch} from ${index ?? 'PyPI'}`,
    [
      retry,
      ...(index === null ? [] : [`if this machine reaches only PyPI, use --build ${PYPI}`]),
      hasEnded(build)
        ? 'this build needs Python 3.14, which you can name with --python'
        : 'if there is no PyTorch for this version of Python, name another with --python',
    ].join('; '),
  )
  // PyTorch's indexes lack these.
  await run(
    pythonIn(folder),
    [...install, ...tested.others],
    'pip could not install transformers and PEFT',
    retry,
  )
}

/** A build also finds GPUs that it has no kernels for, which only shows when it computes. */
const CHECK = `
import torch, transformers, peft
device = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else "cpu"
try:
    ones = torch.ones(256, 256, device=device)
    if not (ones @ ones == 256).all():
        raise RuntimeError("the product is wrong")
except RuntimeError as error:
    raise SystemExit(f"it cannot multiply on {device}: {str(error).splitlines()[0]}")
print(torch.__version__, device != "cpu")`

/** @throws UserError unless this Python has all packages, and multiplies two matrices on its GPU or else its CPU */
export function checked(python: string, env: NodeJS.ProcessEnv): Installation {
  const { status, signal, stdout, stderr } = evaluate(python, CHECK, env)
  if (status !== 0)
    throw new UserError(
      'engine',
      `the new PyTorch does not work, so it is not kept: ${signal ?? lastLine(stderr)}`,
      "update the GPU's driver, or choose another build with --build, such as cpu; https://pytorch.org/get-started/locally/ lists them and what they need",
    )
  const [version, findsGpu] = lastLine(stdout).split(' ')
  return { python, version, findsGpu: findsGpu === 'True' }
}

const lastLine = (text: string): string => text.trim().split('\n').at(-1) ?? ''

/** Removes environments that were replaced, or whose installation failed or was interrupted. */
async function removeUnused(root: string, { env, stderr }: Io): Promise<void> {
  for (const name of await readdir(root)) {
    const folder = join(root, name)
    if (!name.startsWith(PREFIX) || folder === installedEnvironment(env)) continue
    await rm(folder, { recursive: true, force: true }).catch(({ message }: Error) =>
      stderr.write(`warning: ${folder} is no longer needed, but cannot be removed: ${message}\n`),
    )
  }
}
